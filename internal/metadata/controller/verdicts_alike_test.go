package controller

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs/diskwatch/health"
)

// trouble describes a cluster of the brokers 0, 1 and 2 and some dedicated controllers from 3 on, of which 3 is active.
type trouble struct {
	controllers int
	// hung are the nodes whose disks hang, and behind those that apply no metadata. voting are the brokers that are voters.
	hung, behind, voting []model.NodeID
}

// fencedAfter returns the nodes that are fenced or have a verdict after a minute of a trouble.
func (tr trouble) fencedAfter(t *testing.T) (judged []model.NodeID) {
	t.Helper()
	st := newScenario(t, 3, "a 0 1 2", "b 1 2 0", "c 2 0 1")
	for node := range model.NodeID(tr.controllers) {
		r := register(3+node, 1)
		r.Endpoints, r.ClusterAddress = nil, fmt.Sprintf("c%d:9093", node)
		st.submit(r)
	}
	before := st.image.Index
	st.topic("new", []model.NodeID{0})
	st.s = NewSupervisor(st.image, st.now, Timing{Session: session, Retry: retry}, Local{Node: 3})
	for end := st.now.Add(time.Minute); st.now.Before(end); st.now = st.now.Add(beatInterval) {
		for node := range model.NodeID(3 + tr.controllers) {
			h := Heartbeat{Node: node, BrokerEpoch: st.epoch(node), Applied: st.image.Index, Disk: &fineDisk}
			h.Fitness = &Fitness{Votes: node >= 3 || slices.Contains(tr.voting, node)}
			if slices.Contains(tr.hung, node) {
				h.Disk = &health.Report{State: health.Hung, Stalling: true}
			}
			if slices.Contains(tr.behind, node) {
				h.Applied = before
			}
			st.s.Heartbeat(st.now, st.now, h)
			st.runEffects()
		}
	}
	for _, b := range st.image.Brokers.Sorted() {
		if b.Fenced || st.s.Verdicts().Unfit(b.ID) {
			judged = append(judged, b.ID)
		}
	}
	return judged
}

func TestNodesAreComparedOnlyWithThoseThatCouldDoTheirWork(t *testing.T) {
	type nodes = []model.NodeID
	f := func(name string, tr trouble, want ...model.NodeID) {
		t.Helper()
		if got := tr.fencedAfter(t); !slices.Equal(got, want) {
			t.Errorf("%s: the nodes %v are fenced or unfit, want %v", name, got, want)
		}
	}
	f("all brokers hang", trouble{controllers: 3, hung: nodes{0, 1, 2}})
	f("all brokers are behind", trouble{controllers: 3, behind: nodes{0, 1, 2}})
	f("all brokers hang, and two have got further", trouble{controllers: 3, hung: nodes{0, 1, 2}, behind: nodes{1}})
	f("all controllers hang", trouble{controllers: 3, hung: nodes{3, 4, 5}})
	f("all controllers hang, and one is behind", trouble{controllers: 3, hung: nodes{3, 4, 5}, behind: nodes{5}})
	f("the only controller hangs", trouble{controllers: 1, hung: nodes{3}})

	f("one broker hangs", trouble{controllers: 3, hung: nodes{1}}, 1)
	f("one broker is behind", trouble{controllers: 3, behind: nodes{1}}, 1)
	f("one broker hangs with all controllers", trouble{controllers: 3, hung: nodes{1, 3, 4, 5}}, 1)
	f("one controller hangs", trouble{controllers: 3, hung: nodes{4}}, 4)
	f("a controller hangs beside brokers that vote", trouble{controllers: 1, hung: nodes{3}, voting: nodes{0, 1}}, 3)
}
