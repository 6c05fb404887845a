package replica

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// leadsWithMinInsync returns the leader of an empty log, whose followers that are up have agreed with it.
func leadsWithMinInsync(t *testing.T, minInsync int, members ...string) *scenario {
	t.Helper()
	s := newScenario(t, newTestLog(), model.NoLeaderEpoch)
	v := view(self, 1, 1, members...)
	v.MinInsync = minInsync
	s.apply(v)
	s.log.starts[1] = 0
	s.saved(1)
	for _, m := range v.Members[1:] {
		s.r.Take()
		if m.InSync && !m.Down {
			s.followsEmpty(m.Node)
		}
	}
	s.r.Take()
	return s
}

// changes applies a new partition epoch with other members.
func (s *scenario) changes(members ...string) {
	v := view(self, 1, s.r.view.PartitionEpoch+1, members...)
	v.MinInsync = s.r.view.MinInsync
	s.apply(v)
}

// writesAlone appends and syncs records with acks=1.
func (s *scenario) writesAlone(count int) {
	s.appends(1, count)
	s.r.RequestAck(s.log.EndOffset(), s.now)
	s.syncs()
}

func (s *scenario) wantAcknowledgeable(end model.Offset, settled bool) {
	s.t.Helper()
	if got := s.r.Acknowledgeable(); got != end || s.r.Settled() != settled {
		s.t.Fatalf("may acknowledge up to %d, settled %t; want %d, %t\n%s", got, s.r.Settled(), end, settled, s.r)
	}
}

func (s *scenario) ticksAfter(d time.Duration) {
	s.t.Helper()
	s.now = s.wantTickIn(d)
	s.r.Tick(s.now)
}

func TestAcksOneWaitsForNoFollowerThatIsUp(t *testing.T) {
	s := leadsWithMinInsync(t, 2, "i", "i", "id")
	s.writesAlone(3)
	s.wantAcknowledgeable(3, true)
}

func TestTheLastFollowerLeavesBeforeAcksOneIsAcknowledged(t *testing.T) {
	s := leadsWithMinInsync(t, 2, "i", "i")
	s.changes("i", "id")
	s.appends(1, 1) // with acks=all, and so never acknowledged
	s.syncs()
	s.wantEffects("")
	s.writesAlone(2)
	s.wantEffects("propose 0")
	s.wantAcknowledgeable(0, true)
	s.changes("i", "d")
	s.wantAcknowledgeable(3, true)
}

func TestTheLastFollowerStaysOnlyWithAllThatIsAcknowledged(t *testing.T) {
	for acked, want := range map[model.Offset]string{2: "propose 0", 3: ""} {
		s := leadsWithMinInsync(t, 2, "i", "i")
		s.writesAlone(3)
		s.replicates(other, acked)
		s.r.Take()
		s.changes("i", "id")
		s.wantEffects(want)
		s.wantAcknowledgeable(3, want == "")
	}
}

// The high watermark stands still below min.insync.replicas, so reaching it shows nothing.
func TestAFollowerJoinsOnceItKeepsUpWithAcksOne(t *testing.T) {
	s := leadsWithMinInsync(t, 2, "i", "-")
	s.writesAlone(10)
	s.r.Receive(other, Message{Kind: Position, Stream: stream(other, 1), Epoch: 1, LastEpoch: model.NoLeaderEpoch}, s.now)
	s.wantEffects("1 agreed at 0")
	s.acks(other, 0, true)
	s.replicates(other, 9)
	s.wantEffects("")
	s.now = s.now.Add(joinLagMax)
	s.writesAlone(5)
	s.replicates(other, 10) // all that the leader had a while ago
	s.wantEffects("")
	s.now = s.now.Add(joinLagMax / 2)
	s.writesAlone(5)
	s.replicates(other, 15) // and a moment ago
	s.wantEffects("propose 0+1")
}

func TestAStoppingLeaderAcknowledgesOnlyWhatAMajorityHas(t *testing.T) {
	s := leadsWithMinInsync(t, 3, "i", "i", "i")
	s.writesAlone(3)
	s.r.Stop(s.now.Add(time.Second), s.now)
	s.writesAlone(2)
	s.wantAcknowledgeable(3, false)
	s.replicates(third, 4)
	s.wantAcknowledgeable(4, true)
	s.ticksAfter(time.Second)
	s.wantEffects("") // the slow follower stays
}

func TestAStoppingLeaderDropsFollowersThatDoNotCatchUp(t *testing.T) {
	for _, follower := range []string{"i", "id"} {
		s := leadsWithMinInsync(t, 2, "i", "i")
		s.writesAlone(3)
		s.r.Stop(s.now.Add(time.Second), s.now)
		s.changes("i", follower)
		s.wantEffects("")
		s.ticksAfter(time.Second)
		s.wantEffects("propose 0")
		s.wantAcknowledgeable(3, false)
		s.changes("id", "-")
		s.wantAcknowledgeable(3, true)
		s.replicates(other, 2)
		s.wantEffects("")
	}
}

func TestAStopWithoutAcksOneWaitsForNothing(t *testing.T) {
	s := leadsWithMinInsync(t, 2, "i", "i")
	s.appends(1, 3)
	s.r.Stop(s.now.Add(time.Second), s.now)
	s.wantAcknowledgeable(0, true)
	s.ticksAfter(time.Second)
	s.wantEffects("")
}

func TestAFollowerThatStopsWithoutAQuorumIsWaitedFor(t *testing.T) {
	s := leadsWithMinInsync(t, 1, "i", "i")
	s.writesAlone(3)
	s.r.FollowerStops(other)
	s.wantAcknowledgeable(3, false)
	s.replicates(other, 3)
	s.writesAlone(1)
	s.wantAcknowledgeable(3, true)
}

func TestACatchUpDelaysAcknowledgementsUntilTheElection(t *testing.T) {
	s := leadsWithMinInsync(t, 1, "i", "i", "i")
	s.writesAlone(3)
	s.r.CatchUp(0, other, s.now) // of an earlier epoch
	s.writesAlone(1)
	s.r.CatchUp(1, other, s.now)
	s.writesAlone(2)
	s.replicates(third, 6)
	s.wantEffects("committed 6")
	s.wantAcknowledgeable(4, true)
	s.replicates(other, 4)
	s.wantEffects("answer normal 1 end 6")
	s.r.CatchUp(1, other, s.now) // the answer was lost
	if out := s.r.Take(); len(out) != 1 || out[0].Answer.Acknowledged != 4 || out[0].Answer.LedEpoch != 1 {
		t.Fatalf("%+v", out)
	}
	s.ticksAfter(electionStartMax) // and no election has begun
	s.wantAcknowledgeable(6, true)
}

func TestAFollowerThatFailsACatchUpLeavesTheISR(t *testing.T) {
	s := leadsWithMinInsync(t, 1, "i", "i")
	s.writesAlone(3)
	s.r.CatchUp(1, other, s.now)
	s.writesAlone(1)
	s.ticksAfter(CatchUpMax)
	s.wantEffects("propose 0")
	s.wantAcknowledgeable(4, true)
}

func TestOnlyTheLastLeaderAnswersWithWhatItHasAcknowledged(t *testing.T) {
	s := leadsWithMinInsync(t, 1, "i", "i")
	s.writesAlone(3)
	s.appends(1, 2)
	wantAnswer := func(epoch model.LeaderEpoch, want model.Offset) {
		t.Helper()
		s.apply(view(model.NoNode, epoch, model.PartitionEpoch(epoch), "i", "i"))
		s.r.Take()
		s.r.Ask(epoch)
		if got := s.r.Take()[0].Answer.Acknowledged; got != want {
			t.Errorf("epoch %d: acknowledged %d, want %d", epoch, got, want)
		}
	}
	wantAnswer(2, 3)
	s.apply(view(other, 3, 3, "i", "i"))
	wantAnswer(4, 0)
}
