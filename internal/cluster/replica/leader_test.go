package replica

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// A leader is found in an election by its normal epoch; before that is durable it
// does not count itself.
func TestALeaderCountsNothingBeforeItsNormalEpochIsDurable(t *testing.T) {
	s := newScenario(t, newTestLog(0, 0), 0)
	s.apply(view(self, 1, 1, "i"))
	s.wantEffects("start epoch 1 · save normal 1")
	s.syncs()
	s.wantEffects("")
	s.saved(1)
	s.wantEffects("committed 2")
}

// Two of three hold a record durably: committed. The leader has to be one of them.
func TestAMajorityOfTheISRCommits(t *testing.T) {
	s := newScenario(t, newTestLog(), model.NoLeaderEpoch)
	s.leads("i", "i", "i")
	s.wantEffects("")
	s.followsEmpty(other)
	s.appends(1, 3)
	s.syncs()
	s.wantEffects("")
	s.replicates(other, 2)
	s.wantEffects("committed 2")
	s.appends(1, 1)
	s.replicates(other, 4)
	s.wantEffects("committed 3") // the leader has not synced the fourth
	s.syncs()
	s.wantEffects("committed 4")
}

func TestFollowersThatAreNotNormalDoNotCount(t *testing.T) {
	s := newScenario(t, newTestLog(0, 0), 0)
	s.leads("i", "i", "i")
	s.wantEffects("")
	s.follows(other)
	s.acks(other, 2, false)
	s.wantEffects("")
	s.acks(other, 2, true)
	s.wantEffects("committed 2")
}

func TestMinInsyncRaisesTheQuorum(t *testing.T) {
	s := newScenario(t, newTestLog(0), 0)
	v := view(self, 1, 1, "i", "i", "i")
	v.MinInsync = 3
	s.apply(v)
	s.wantEffects("start epoch 1 · save normal 1")
	s.log.starts[1] = 1
	s.saved(1)
	s.follows(other)
	s.follows(third)
	s.acks(other, 1, true)
	s.wantEffects("")
	s.acks(third, 1, true)
	s.wantEffects("committed 1")
	v.MinInsync, v.PartitionEpoch = 4, 2 // no set of three is enough
	s.apply(v)
	s.appends(1, 1)
	s.syncs()
	s.sends(other)
	s.sends(third)
	s.acks(other, 2, true)
	s.acks(third, 2, true)
	s.wantEffects("")
}

// A set that is proposed may be in force already: both have to hold what is committed.
func TestAProposedISRCountsBesideTheOneInForce(t *testing.T) {
	s := newScenario(t, newTestLog(), model.NoLeaderEpoch)
	s.leads("i", "i", "-")
	s.followsEmpty(other)
	s.wantEffects("")
	s.followsEmpty(third)
	s.wantEffects("propose 0+1+2")
	s.appends(1, 1)
	s.syncs()
	s.replicates(third, 1) // two of {0,1,2}, but not of {0,1}
	s.wantEffects("")
	s.replicates(other, 1)
	s.wantEffects("committed 1")
}

// A proposal ends with a newer version of the partition, and with nothing else.
func TestAProposalIsMadeAgainUntilMetadataAnswersIt(t *testing.T) {
	s := newScenario(t, newTestLog(), model.NoLeaderEpoch)
	s.leads("i", "-")
	s.wantEffects("")
	s.followsEmpty(other)
	s.wantEffects("propose 0+1")
	s.r.Tick(s.now)
	s.wantEffects("")
	at := s.wantTickIn(proposalTimeout)
	s.now = at
	s.r.Tick(s.now)
	s.wantEffects("propose 0+1")
	s.appends(1, 1)
	s.syncs()
	s.wantEffects("") // {0,1} may be in force
	refused := view(self, 1, 2, "i", "d")
	s.apply(refused)
	s.wantEffects("committed 1")
	if _, ok := s.r.NextTick(s.now); ok {
		t.Error("it waits for something")
	}
}

// A follower that joins has to hold what an earlier leader may have committed, not only what
// this one knows to be.
func TestAFollowerJoinsOnceItHasAllThatMayBeCommitted(t *testing.T) {
	s := newScenario(t, newTestLog(0, 0, 0), 0)
	s.leads("i", "-")
	s.wantEffects("committed 3")
	s.r.Receive(other, Message{Kind: Position, Stream: stream(other, 1), Epoch: 1, End: 1, LastEpoch: 0}, s.now)
	s.wantEffects("1 agreed at 1")
	s.acks(other, 1, false)
	s.sends(other)
	s.acks(other, 2, false)
	s.wantEffects("")
	s.acks(other, 3, true)
	s.wantEffects("propose 0+1")
}

// A follower does not join the ISR on the progress of an earlier broker epoch.
func TestAnEarlierRunDoesNotJoin(t *testing.T) {
	s := newScenario(t, newTestLog(), model.NoLeaderEpoch)
	v := view(self, 1, 1, "i", "-")
	v.Members[1].BrokerEpoch = 200
	s.apply(v)
	s.wantEffects("start epoch 1 · save normal 1")
	s.saved(1)
	s.followsEmpty(other)
	s.wantEffects("")
}

// With {0,1,2} a record may be committed on {0,2}: 2 is not dropped before 1 has it.
func TestAMemberIsDroppedOnlyWhenTheRestHoldsWhatIsCommitted(t *testing.T) {
	s := newScenario(t, newTestLog(), model.NoLeaderEpoch)
	s.leads("i", "i", "i")
	s.follows(other)
	s.follows(third)
	s.acks(other, 0, true)
	s.acks(third, 0, true)
	s.appends(1, 1)
	s.syncs()
	s.replicates(third, 1)
	s.wantEffects("committed 1")
	s.apply(view(self, 1, 2, "i", "i", "id"))
	s.wantEffects("")
	s.replicates(other, 1)
	s.wantEffects("propose 0+1")
}

func TestAMemberThatLagsIsDropped(t *testing.T) {
	s := newScenario(t, newTestLog(), model.NoLeaderEpoch)
	s.leads("i", "i", "i")
	s.follows(other)
	s.follows(third)
	s.acks(other, 0, true)
	s.acks(third, 0, true)
	s.appends(1, 1)
	s.syncs()
	s.replicates(other, 1)
	s.wantEffects("committed 1")
	s.runFor(lag - 1)
	s.wantEffects("")
	s.runFor(1)
	s.wantEffects("propose 0+1")
}

// A follower that is always a little behind, but moves, is not dropped.
func TestAMemberThatKeepsUpWithALoadIsNotDropped(t *testing.T) {
	s := newScenario(t, newTestLog(), model.NoLeaderEpoch)
	s.leads("i", "i")
	s.followsEmpty(other)
	s.wantEffects("")
	s.appends(1, 1)
	for range 40 {
		s.now = s.now.Add(lag / 4)
		behind := s.log.EndOffset()
		s.appends(1, 1)
		s.replicates(other, behind)
		s.r.Tick(s.now)
		s.wantEffects("")
	}
}

// The first record after a long idle time must not find every follower lagging and shrink the
// ISR; nor must a new connection.
func TestAnIdlePartitionKeepsItsMembers(t *testing.T) {
	s := newScenario(t, newTestLog(), model.NoLeaderEpoch)
	s.leads("i", "i")
	s.followsEmpty(other)
	s.wantEffects("")
	s.now = s.now.Add(time.Hour)
	s.appends(1, 1)
	s.wantEffects("")
	s.replicates(other, 1)
	s.syncs()
	s.wantEffects("committed 1")
	s.now = s.now.Add(time.Hour)
	s.r.Receive(other, Message{Kind: Position, Stream: stream(other, 2), Epoch: 1, End: 1, LastEpoch: 1}, s.now)
	s.wantEffects("1 agreed at 1")
	s.r.Tick(s.now)
	s.wantEffects("")
}

// A member that cannot be dropped yet is looked at when something happens, not all
// the time.
func TestNothingIsWaitedForWhereALaggardCannotBeDropped(t *testing.T) {
	s := newScenario(t, newTestLog(0), 0)
	s.leads("i", "i", "i")
	s.now = s.now.Add(2 * lag)
	s.r.Tick(s.now)
	for range 3 {
		if at, ok := s.r.NextTick(s.now); ok && !at.After(s.now) {
			t.Fatalf("next tick %v is over at %v", at, s.now)
		}
		s.r.Take()
	}
}

// A leader may be elected for records that it has not synced. It is normal in its epoch only
// once they are durable: after a loss of power it could win again without them.
func TestALeaderIsNormalOnceWhatItWasElectedForIsDurable(t *testing.T) {
	log := newTestLog(0)
	s := &scenario{t: t, log: log, now: time.Unix(1000, 0)}
	s.r = New(Options{Node: self, BrokerEpoch: 100, Log: log, NormalEpoch: 0, LagMax: lag}) // nothing synced
	s.apply(view(self, 2, 1, "i"))
	s.wantEffects("start epoch 2")
	s.syncs()
	s.wantEffects("save normal 2")
	s.saved(2)
	s.wantEffects("committed 1")
}

// A new log start offset is sent to followers even if there are no new records.
func TestAMovedStartIsTold(t *testing.T) {
	s := newScenario(t, newTestLog(0, 0), 0)
	s.leads("i", "i")
	s.follows(other)
	s.acks(other, 2, true)
	s.wantEffects("committed 2")
	s.sends(other)
	if m, ok := s.r.Next(other); ok {
		t.Fatalf("%+v", m)
	}
	s.log.epochs, s.log.start = s.log.epochs[1:], 1
	if m, ok := s.sends(other); !ok || m.Start != 1 || m.End != 2 {
		t.Fatalf("%+v, %t", m, ok)
	}
}

// Messages may arrive twice (contract 5). A copy of a follower's position must not reset the
// progress that the leader has recorded since.
func TestADuplicatePositionChangesNothing(t *testing.T) {
	s := newScenario(t, newTestLog(0), 0)
	s.leads("i", "i")
	s.follows(other)
	s.acks(other, 1, true)
	s.wantEffects("committed 1")
	s.r.Receive(other, Message{Kind: Position, Stream: stream(other, 1), Epoch: 1, End: 1, LastEpoch: 0}, s.now)
	s.wantEffects("")
	if _, ok := s.sends(other); !ok {
		t.Fatal("it sends nothing any more")
	}
}

// A replica that takes another's place in the assignment, in the same epoch, does not inherit
// the other's progress.
func TestAReplicaThatReplacesAnotherHasNothing(t *testing.T) {
	s := newScenario(t, newTestLog(0), 0)
	s.leads("i", "i")
	s.follows(other)
	s.acks(other, 1, true)
	s.wantEffects("committed 1")
	v := view(self, 1, 2, "i", "-")
	v.Members[1].Node = third
	s.apply(v)
	s.wantEffects("")
	if p := s.r.progressOf(third); p.agreed || p.acked > 0 {
		t.Fatalf("%+v", p)
	}
}

// A lost member is taken back in one step, once it holds everything again.
func TestALostMemberIsReadmittedOnceItHasAllThatMayBeCommitted(t *testing.T) {
	s := newScenario(t, newTestLog(0, 0), 0)
	s.leads("i", "il")
	s.wantEffects("")
	s.r.Receive(other, Message{Kind: Position, Stream: stream(other, 1), Epoch: 1, LastEpoch: model.NoLeaderEpoch}, s.now)
	s.wantEffects("1 agreed at 0")
	s.acks(other, 0, false)
	s.sends(other)
	s.acks(other, 1, false)
	s.wantEffects("")
	s.acks(other, 2, true)
	s.wantEffects("committed 2 · propose 0+1")
}

func TestStaleStreamsAndDuplicateMessagesAreIgnored(t *testing.T) {
	s := newScenario(t, newTestLog(0, 0), 0)
	s.leads("i", "i")
	s.r.Receive(other, Message{Kind: Position, Stream: stream(other, 2), Epoch: 1, LastEpoch: model.NoLeaderEpoch}, s.now)
	s.wantEffects("1 agreed at 0")
	s.acks(other, 2, true) // on the stale stream 1, when it held more
	s.wantEffects("")
	s.r.Receive(other, Message{Kind: Position, Stream: stream(other, 1), Epoch: 1, End: 2, LastEpoch: 0}, s.now) // arrives late
	s.wantEffects("")
	if m, ok := s.r.Next(other); ok {
		t.Fatalf("%+v before the first acknowledgement", m)
	}
}

// The leader sends no data before the follower has cut its log: the follower would drop it,
// and an idle partition would stay out of sync.
func TestDataWaitsUntilTheFollowerHasCut(t *testing.T) {
	s := newScenario(t, newTestLog(0, 0), 0)
	s.leads("i", "i")
	s.r.Receive(other, Message{Kind: Position, Stream: stream(other, 1), Epoch: 1, End: 1, LastEpoch: 0}, s.now)
	s.wantEffects("1 agreed at 1")
	if m, ok := s.r.Next(other); ok {
		t.Fatalf("it sends %+v", m)
	}
	s.acks(other, 1, false)
	if m, ok := s.r.Next(other); !ok || m.End != 1 {
		t.Fatalf("%+v, %t", m, ok)
	}
}

// The leader may delete what a follower needs next. The follower sees that by the log start in
// the data and begins there; the leader sends nothing more on the old stream.
func TestAFollowerBehindTheLeadersStartStartsOver(t *testing.T) {
	s := newScenario(t, newTestLog(0, 0, 0), 0)
	s.leads("i", "-")
	s.wantEffects("committed 3")
	s.r.Receive(other, Message{Kind: Position, Stream: stream(other, 1), Epoch: 1, LastEpoch: model.NoLeaderEpoch}, s.now)
	s.wantEffects("1 agreed at 0")
	s.acks(other, 0, false)
	s.log.epochs, s.log.start = s.log.epochs[2:], 2
	m, ok := s.r.Next(other)
	if !ok || m.End != 0 || m.Start != 2 {
		t.Fatalf("%+v, %t", m, ok)
	}
	s.r.Sent(other, m, m.End) // there was nothing to send
	if m, ok := s.r.Next(other); ok {
		t.Fatalf("it goes on with %+v", m)
	}

	f := newScenario(t, newTestLog(), model.NoLeaderEpoch)
	f.apply(view(other, 1, 1, "-", "i"))
	f.wantEffects("position [0,0) last -1 to 1")
	f.r.Receive(other, Message{Kind: Agreed, Stream: f.r.follow.stream, Epoch: 1, ElectedEnd: 3}, f.now)
	f.wantEffects("ack 0")
	m.Stream = f.r.follow.stream
	f.r.Receive(other, m, f.now)
	f.wantEffects("position [0,0) last -1 to 1")
}

// The position of a follower that has applied the epoch first is kept.
func TestAPositionThatComesBeforeTheEpochIsKept(t *testing.T) {
	s := newScenario(t, newTestLog(0), 0)
	s.apply(view(other, 0, 1, "i", "i"))
	s.wantEffects("position [0,1) last 0 to 1")
	s.r.Receive(other, Message{Kind: Position, Stream: stream(other, 1), Epoch: 2, End: 1, LastEpoch: 0}, s.now)
	s.apply(view(model.NoNode, 1, 2, "i", "i"))
	s.wantEffects("")
	s.apply(view(self, 2, 3, "i", "i"))
	s.wantEffects("start epoch 2 · save normal 2 · 1 agreed at 1")
}

func TestALeaseCountsFromWhenTheHeartbeatWasSent(t *testing.T) {
	now := time.Unix(1000, 0)
	l := NewLease(time.Second)
	if l.Held(now) {
		t.Error("held before the first answer")
	}
	l.Renew(now)
	l.Renew(now.Add(-time.Minute)) // an old answer, late
	if !l.Held(now.Add(999*time.Millisecond)) || l.Held(now.Add(time.Second)) {
		t.Error("not held for a second")
	}
	l.Revoke()
	if l.Held(now) {
		t.Error("held after it was revoked")
	}
}

// A follower that lacks nothing has not caught up while its broker is down: for operators that is
// what counts.
func TestAMemberThatIsDownHasNotCaughtUp(t *testing.T) {
	s := newScenario(t, newTestLog(), model.NoLeaderEpoch)
	s.leads("i", "i", "i")
	s.followsEmpty(other)
	s.wantEffects("")
	s.now = s.now.Add(time.Minute)
	if _, at, ok := s.r.Known(other, s.now); !ok || at != s.now {
		t.Errorf("one that is up had caught up at %v, %t", at, ok)
	}
	down := s.now
	s.apply(view(self, 1, 2, "i", "d", "i"))
	for range 2 {
		s.now = s.now.Add(time.Minute)
		if end, at, ok := s.r.Known(other, s.now); !ok || end != 0 || at != down {
			t.Errorf("one that is down had caught up at %v, %t; it went at %v", at, ok, down)
		}
		s.apply(view(self, 1, 3, "i", "d", "i"))
	}
	s.apply(view(self, 1, 4, "i", "-", "i"))
	if _, at, ok := s.r.Known(other, s.now); !ok || at != s.now {
		t.Errorf("one that is back had caught up at %v, %t", at, ok)
	}
}
