package topics

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

func TestHealthCountsFailuresButNotMoves(t *testing.T) {
	report := &nodeinfo.Report{Led: true, Layout: &nodeinfo.Layout{
		Nodes: []nodeinfo.Node{{ID: 1}, {ID: 2}, {ID: 3, Fenced: true}, {ID: 4}},
	}}
	f := func(p nodeinfo.Partition, replicas int, want health) {
		t.Helper()
		report.Layout.Topics = []nodeinfo.Topic{{MinISR: 2, Partitions: []nodeinfo.Partition{p}}}
		if got := topicsOf(report)[0]; got.Replicas != replicas || *got.Health != want {
			t.Errorf("%d replicas and %+v, want %d and %+v", got.Replicas, *got.Health, replicas, want)
		}
	}
	f(nodeinfo.Partition{Leader: 1, Replicas: []int32{1, 2, 4}, ISR: []int32{1, 2}, Adding: []int32{4}}, 2, health{})
	f(nodeinfo.Partition{Leader: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2, 3}}, 3, health{OutOfSync: 1})
	f(nodeinfo.Partition{Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1}}, 2, health{UnderMinISR: 1, OutOfSync: 1})
	f(nodeinfo.Partition{Leader: -1, Replicas: []int32{3}, ISR: []int32{3}}, 1, health{Offline: 1, OutOfSync: 1})

	report.Led = false
	if topicsOf(report)[0].Health != nil {
		t.Error("the health is known without a controller")
	}
}
