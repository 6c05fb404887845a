package client

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

// Our programs use chronik's extensions only with nodes of the previous release or a later one. An older node would ignore
// parts of a request, or leave parts of its answer out. Kafka's own requests work with every release, and need no check.

// MetadataVersion is the name of the feature that versions the cluster's metadata.
const MetadataVersion = "metadata.version"

// Release 0.1 supports the level firstLevel of metadata.version, and each release up to 0.6 one more. Kafka's range begins far lower.
const firstLevel, levelOf06 = 29, 34

// unknownNode stands for the id of a node that has not told it.
const unknownNode = -1

// NeedsChronik is the error for an answer that lacks one of chronik's extensions. Its text is worded for Apache Kafka. CheckRelease
// tells whether an old release is the cause instead.
type NeedsChronik string

func (e NeedsChronik) Error() string { return string(e) }

// OldNodesError refuses to work with nodes that are older than the previous release. It has their releases, by node id.
type OldNodesError map[int32]string

func (e OldNodesError) Error() string {
	ids := make(map[string][]string) // by release
	for _, id := range slices.Sorted(maps.Keys(e)) {
		ids[e[id]] = append(ids[e[id]], strconv.Itoa(int(id)))
	}
	var facts []string
	for _, release := range slices.Sorted(maps.Keys(ids)) {
		who := "node " + ids[release][0] + " runs"
		if e[unknownNode] == release {
			who = "the node runs"
		} else if len(ids[release]) > 1 {
			who = "nodes " + strings.Join(ids[release], ", ") + " run"
		}
		facts = append(facts, who+" chronik "+release)
	}
	return strings.Join(facts, ", ") + ", and this command needs 0.7 or later: " +
		"use the chronik command of the nodes' release, or upgrade the cluster as docs/operate/upgrade.md says"
}

// OrNil returns e, or nil if it names no node.
func (e OldNodesError) OrNil() error {
	if len(e) == 0 {
		return nil
	}
	return e
}

// CheckRelease returns an OldNodesError if a node is too old for chronik's extensions. Apache Kafka passes. It needs no rights.
func CheckRelease(ctx context.Context, node kmsg.Requestor) error {
	versions, err := APIVersions(ctx, node)
	if err != nil {
		return err
	}
	id, release, err := OldRelease(ctx, node, versions)
	if release != "" {
		return OldNodesError{id: release}
	}
	return err
}

// OldRelease returns the release of a node that CheckRelease refuses, such as "0.5", and otherwise "". versions is the node's
// answer to ApiVersions.
func OldRelease(ctx context.Context, node kmsg.Requestor, versions *kmsg.ApiVersionsResponse) (id int32, release string, _ error) {
	i := slices.IndexFunc(versions.SupportedFeatures, func(f kmsg.ApiVersionsResponseSupportedFeature) bool {
		return f.Name == MetadataVersion && f.MinVersion == firstLevel && f.MaxVersion <= levelOf06
	})
	if i < 0 {
		return unknownNode, "", nil
	}
	// Later releases have the level of 0.6 too, but unlike 0.6 they answer this question.
	resp, err := nodeinfo.Request{Rights: new(nodeinfo.RightsQuery)}.Send(ctx, node)
	if err != nil {
		return unknownNode, "", err
	}
	id = unknownNode
	if report := nodeinfo.ParseReport(resp); report != nil && report.Rights != nil {
		return report.Node, "", nil
	} else if report != nil {
		id = report.Node
	}
	return id, fmt.Sprint("0.", versions.SupportedFeatures[i].MaxVersion-firstLevel+1), nil
}
