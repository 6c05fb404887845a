package replica

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// newIdleLeader returns a leader whose followers are in sync, and have its empty log.
func newIdleLeader(t *testing.T, replicas, minInsync int) *scenario {
	t.Helper()
	s := newScenario(t, newTestLog(), model.NoLeaderEpoch)
	s.leads(slices.Repeat([]string{"i"}, replicas)...)
	v := *s.r.View()
	v.MinInsync = minInsync
	s.apply(v)
	for node := other; int(node) < replicas; node++ {
		s.followsEmpty(node)
	}
	return s
}

// acceptProposal puts the ISR that the leader has proposed into force, and returns its size; 0 if there is no proposal.
func (s *scenario) acceptProposal() int {
	s.r.Take()
	p := s.r.lead.pending
	if !p.open {
		return 0
	}
	v := *s.r.View()
	v.PartitionEpoch, v.Members = v.PartitionEpoch+1, slices.Clone(v.Members)
	for i := range v.Members {
		v.Members[i].InSync = p.members.has(i)
	}
	s.apply(v)
	return p.members.count()
}

func (s *scenario) wantProposal(members int) {
	s.t.Helper()
	if got := s.acceptProposal(); got != members {
		s.t.Fatalf("proposes an ISR of %d, want %d\n%s", got, members, s.r)
	}
}

// Below min.insync.replicas the high watermark stands still, so a silent follower keeps having all that is committed.
func TestASilentFollowerStaysOutOfTheISR(t *testing.T) {
	for _, replicas := range []int{2, 3, 4, 5, 7} {
		for minInsync := 1; minInsync <= replicas; minInsync++ {
			for _, idle := range []bool{false, true} {
				t.Run(fmt.Sprintf("%d of %d, idle %t", minInsync, replicas, idle), func(t *testing.T) {
					testSilentFollower(newIdleLeader(t, replicas, minInsync), replicas, idle)
				})
			}
		}
	}
}

func testSilentFollower(s *scenario, replicas int, idle bool) {
	s.runFor(time.Hour)
	if idle {
		s.r.Disconnected(other, s.now)
	} else {
		s.appends(1, 1)
		s.syncs()
		for node := third; int(node) < replicas; node++ {
			s.replicates(node, 1)
		}
	}
	s.runFor(lag - 1)
	s.wantProposal(0)
	s.runFor(1)
	s.wantProposal(replicas - 1)
	s.runFor(3 * lag)
	s.wantProposal(0)

	end := s.log.EndOffset()
	s.r.Receive(other, Message{Kind: Position, Stream: stream(other, 2), Epoch: 1, LastEpoch: model.NoLeaderEpoch}, s.now)
	s.r.Receive(other, Message{Kind: Ack, Stream: stream(other, 2), Epoch: 1, End: end, Normal: true}, s.now)
	s.wantProposal(replicas)
}

func TestAFollowerThatReconnectsInTimeStaysInTheISR(t *testing.T) {
	s := newIdleLeader(t, 2, 2)
	s.r.Disconnected(other, s.now)
	s.runFor(lag - 1)
	s.r.Receive(other, Message{Kind: Position, Stream: stream(other, 2), Epoch: 1, LastEpoch: model.NoLeaderEpoch}, s.now)
	s.r.Receive(other, Message{Kind: Ack, Stream: stream(other, 2), Epoch: 1, Normal: true}, s.now)
	s.runFor(time.Hour)
	s.wantProposal(0)
}

// The last follower stays in the ISR while its broker is down. That may be unfenced before its new stream arrives.
func TestTheLastFollowerHasTimeToReconnectWhenItsBrokerReturns(t *testing.T) {
	s := newIdleLeader(t, 2, 1)
	s.r.Disconnected(other, s.now)
	s.apply(view(self, 1, 1, "i", "id"))
	s.runFor(time.Hour)
	s.apply(view(self, 1, 1, "i", "i"))
	s.runFor(returnWait - 1)
	s.wantProposal(0)
	s.runFor(1)
	s.wantProposal(1)
}

func TestAPausedLeaderDropsOnlyFollowersThatStaySilent(t *testing.T) {
	for _, pause := range []time.Duration{lag - 1, lag, time.Hour} {
		s := newIdleLeader(t, 3, 1)
		s.appends(1, 1)
		s.now = s.now.Add(pause)
		s.syncs()
		s.r.Tick(s.now)
		s.wantProposal(0)
		s.replicates(other, 1)
		s.runFor(lag/2 - 1)
		s.wantProposal(0)
		s.runFor(1)
		s.wantProposal(2)
	}
}
