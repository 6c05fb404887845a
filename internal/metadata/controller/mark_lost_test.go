package controller

import (
	"fmt"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

// marks has a node report a replica of topic "a", or all of its replicas if there is no item.
func (st *scenario) marks(node model.NodeID, items ...LostReplica) {
	for i := range items {
		items[i].Topic = st.image.Topics.ByName("a").ID
	}
	st.submit(MarkReplicasLost{Node: node, BrokerEpoch: st.epoch(node), All: len(items) == 0, Replicas: items})
}

func (st *scenario) stateOf(topic string) string {
	p := st.image.Topics.ByName(topic).Partitions[0]
	return fmt.Sprintf("leader %d epoch %d isr %v lost %v", p.Leader, p.LeaderEpoch, p.ISR, p.Lost)
}

func TestReplicasAreMarkedLost(t *testing.T) {
	const unchanged = "leader 0 epoch 0 isr [0 1 2] lost []"
	for name, c := range map[string]struct {
		do   func(*scenario)
		want string
	}{
		"a follower": {func(st *scenario) { st.marks(1, LostReplica{}) }, "leader 0 epoch 1 isr [0 1 2] lost [1]"},
		"the leader": {func(st *scenario) { st.marks(0, LostReplica{}) }, "leader -1 epoch 1 isr [0 1 2] lost [0]"},
		"the leader, by a follower": {
			func(st *scenario) { st.marks(1, LostReplica{OfLeader: true}) }, "leader -1 epoch 1 isr [0 1 2] lost [0]",
		},
		"the leader of another epoch": {func(st *scenario) { st.marks(1, LostReplica{OfLeader: true, LeaderEpoch: 7}) }, unchanged},
		"the leader, by a lost follower": {func(st *scenario) {
			st.marks(1)
			st.marks(1, LostReplica{OfLeader: true})
		}, "leader 0 epoch 0 isr [0 1 2] lost [1]"},
		"a leader that nobody could replace": {func(st *scenario) {
			st.marks(1)
			st.marks(0, LostReplica{IfReplaceable: true})
		}, "leader 0 epoch 0 isr [0 1 2] lost [1]"},
		"a node that is no replica": {func(st *scenario) { st.marks(3, LostReplica{}) }, unchanged},
		"an earlier run of the node": {func(st *scenario) {
			st.submit(MarkReplicasLost{Node: 1, BrokerEpoch: st.epoch(1) - 1, All: true})
		}, unchanged},
	} {
		t.Run(name, func(t *testing.T) {
			st := newScenario(t, 4, "a 0 1 2")
			c.do(st)
			if got := st.stateOf("a"); got != c.want {
				t.Errorf("%s, want %s", got, c.want)
			}
		})
	}
}

func TestAnOnlyReplicaIsNeverMarkedLost(t *testing.T) {
	st := newScenario(t, 2, "a 0")
	st.marks(0, LostReplica{})
	st.marks(0)
	if got, want := st.stateOf("a"), "leader 0 epoch 0 isr [0] lost []"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
