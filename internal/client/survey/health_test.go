package survey

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
)

func TestHealth(t *testing.T) {
	f := func(want Status, reason string, change func(*State, *Partition)) {
		t.Helper()
		s := &State{Leader: 1, Partitions: []Partition{{Leader: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2, 3}, MinISR: 2}}}
		for id := range int32(3) {
			s.Nodes = append(s.Nodes, Node{ID: id + 1, State: Up, Role: client.RoleVoter})
		}
		change(s, &s.Partitions[0])
		if h := s.Health(); h.Status != want || !strings.Contains(strings.Join(h.Reasons, ";"), reason) {
			t.Errorf("got %+v; want %s, %q", h, want, reason)
		}
	}
	f(Healthy, "", func(*State, *Partition) {})
	f(Healthy, "", func(_ *State, p *Partition) { p.ISR, p.Adding = p.ISR[:2], []int32{3} })
	f(Degraded, "stalled", func(_ *State, p *Partition) { p.ISR, p.Adding, p.Stalled = p.ISR[:2], []int32{3}, []int32{3} })
	f(Degraded, "out of sync", func(_ *State, p *Partition) { p.ISR = p.ISR[:2] })
	f(Degraded, "do not answer: 3", func(s *State, _ *Partition) { s.Nodes[2].State = Down })
	f(Unavailable, "min.insync.replicas", func(_ *State, p *Partition) { p.ISR = p.ISR[:1] })
	f(Unavailable, "without a leader", func(_ *State, p *Partition) { p.Leader = -1 })
	f(Unavailable, "without a leader", func(s *State, _ *Partition) { s.Nodes[0].State = Unreachable })
	f(Unavailable, "quorum", func(s *State, _ *Partition) { s.Nodes[1].State, s.Nodes[2].State = Unreachable, Down })
	f(Unknown, "denied", func(s *State, _ *Partition) { s.Leader, s.QuorumErr = -1, errors.New("denied") })
}

func TestNodesThatOnlyVoteAreUpWhileTheyFetch(t *testing.T) {
	var s State
	s.addQuorum(&client.Quorum{LeaderID: 1, CurrentVoters: []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{
		{ReplicaID: 1, LastFetchTimestamp: 60_000}, {ReplicaID: 2, LastFetchTimestamp: 59_000}, {ReplicaID: 3, LastFetchTimestamp: 1_000},
	}})
	if h := s.Health(); h.Status != Degraded || !slices.Equal(h.NodesDown, []int32{3}) {
		t.Errorf("got %+v", h)
	}
}
