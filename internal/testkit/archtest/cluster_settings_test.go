package archtest

import "testing"

func TestTheControllerDoesNotReadItsOwnFile(t *testing.T) {
	tree := load(t,
		"internal/mirror/a.go", "package a\nfunc f() { image.TopicLayers(t, node, static); image.TopicLayers(t, node, nil) }\n",
		"internal/cluster/partition/b.go", "package b\nfunc f() { image.TopicLayers(t, node, static) }\n",
		"internal/node/broker/c.go", "package c\n"+
			"func f() { c := b.config; mirror.New(mirror.Options{Node: b.config.NodeID, Every: b.config.Storage.Interval}) }\n"+
			"func g() { server.New(server.Options{Limits: b.config.Limits}) }\n")
	finds(t, ClusterSettings(tree), "a.go:2: uses image.TopicLayers", "c.go:2: uses b.config on", "c.go:2: uses b.config.Storage.Interval")
}
