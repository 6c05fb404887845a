package replica

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

// newGuardingFollower returns a follower that was normal in epoch 1, has five records, and knows the first three to be committed.
func newGuardingFollower(t *testing.T, v View) *scenario {
	t.Helper()
	s := newScenario(t, newTestLog(1, 1, 1, 1, 1), 1)
	s.r = New(Options{Node: self, BrokerEpoch: 100, Log: s.log, DurableEnd: 5, NormalEpoch: 1, Committed: 3, LagMax: lag})
	s.apply(v)
	s.wantEffects("position [0,5) last 1 to 1")
	return s
}

func TestAFollowerDropsCommittedRecordsOnlyByADecision(t *testing.T) {
	doubtful := Decisions{Doubtful: 3}
	for name, c := range map[string]struct {
		member    string
		decisions Decisions
		cut       model.LogCut
		leader    Message
		want      string
	}{
		"not committed":            {member: "i", leader: Message{Kind: Agreed, End: 3}, want: "cut to 3"},
		"committed":                {member: "i", leader: Message{Kind: Agreed, End: 2}, want: "report 1 lacks 3"},
		"diverged":                 {member: "i", leader: Message{Kind: Diverged, LastEpoch: 0}, want: "report 1 lacks 3"},
		"the leader is empty":      {member: "i", leader: Message{Kind: Agreed, StartOver: true}, want: "report 1 lacks 3"},
		"outside the ISR":          {member: "-", leader: Message{Kind: Agreed, End: 2}, want: "cut to 2, keep for ever"},
		"lost":                     {member: "l", leader: Message{Kind: Agreed, End: 2}, want: "cut to 2, keep for ever"},
		"a mirror's cut":           {member: "i", cut: model.LogCut{Offset: 2, Epoch: 3}, leader: Message{Kind: Agreed, End: 2}, want: "cut to 2"},
		"an unclean election":      {member: "-", decisions: Decisions{Unclean: 3}, leader: Message{Kind: Agreed, End: 4}, want: "cut to 4, keep a while"},
		"a doubtful election":      {member: "-", decisions: doubtful, leader: Message{Kind: Agreed, End: 4}, want: "cut to 4, keep a while"},
		"doubtful, and committed":  {member: "i", decisions: doubtful, leader: Message{Kind: Agreed, End: 2}, want: "report 1 lacks 3"},
		"an election that it knew": {member: "i", decisions: Decisions{Unclean: 1}, leader: Message{Kind: Agreed, End: 2}, want: "report 1 lacks 3"},
	} {
		t.Run(name, func(t *testing.T) {
			v := view(other, 3, 1, c.member, "i", "i")
			v.Decisions, v.Cut = c.decisions, c.cut
			s := newGuardingFollower(t, v)
			s.fromLeader(c.leader)
			s.wantEffects(c.want)
		})
	}
}

func TestAFollowerCopiesAgainWhatItHasCompactedForLostRecords(t *testing.T) {
	v := view(other, 3, 1, "-", "i", "-")
	v.Decisions.Unclean = 3
	s := newGuardingFollower(t, v)
	s.log.compactedTo = 5
	s.fromLeader(Message{Kind: Agreed, End: 4})
	s.wantEffects("cut to 4, keep a while")
	s.log.truncate(4)
	s.r.Truncated(s.now)
	s.wantEffects("cut to 0")
}

// Once it has left the ISR the leader commits other records at its offsets, so it has to follow.
func TestAFollowerRefusesUntilItLeavesTheISR(t *testing.T) {
	s := newGuardingFollower(t, view(other, 3, 1, "i", "i", "i"))
	s.fromLeader(Message{Kind: Agreed, End: 2})
	s.wantEffects("report 1 lacks 3")
	s.fromLeader(Message{Kind: Data, End: 2, NewestEpoch: 3})
	s.apply(view(other, 3, 2, "i", "i", "-"))
	s.wantEffects("")
	s.apply(view(other, 3, 3, "-", "i", "-"))
	s.wantEffects("position [0,5) last 1 to 1")
}

func TestAFollowerReportsALateStartThatNothingExplains(t *testing.T) {
	for name, c := range map[string]struct {
		decisions    Decisions
		leadersStart model.Offset
		want         string
	}{
		"lost":                     {Decisions{Start: 1}, 1, "report 0 lacks 2"},
		"the leader lags":          {Decisions{Start: 2}, 1, ""},
		"deleted by an old leader": {Decisions{}, 2, ""},
	} {
		t.Run(name, func(t *testing.T) {
			log := newTestLog()
			log.start = 2
			log.append(1)
			s, v := newScenario(t, log, 1), view(other, 1, 1, "i", "i")
			v.Decisions = c.decisions
			s.apply(v)
			s.fromLeader(Message{Kind: Agreed, End: 3})
			s.r.Take()
			s.fromLeader(Message{Kind: Data, Start: c.leadersStart, End: 3, NewestEpoch: model.NoLeaderEpoch})
			s.wantEffects(c.want)
		})
	}
}

func TestTheLastFollowerStaysInTheISRUntilARecordWaits(t *testing.T) {
	s := newScenario(t, newTestLog(), model.NoLeaderEpoch)
	s.leads("i", "i", "i")
	s.followsEmpty(other)
	s.followsEmpty(third)
	s.apply(view(self, 1, 1, "i", "id", "id"))
	s.wantEffects("propose 0+1")
	s.apply(view(self, 1, 2, "i", "id", "d"))
	s.now = s.now.Add(2 * lag)
	s.r.Tick(s.now)
	s.wantEffects("")
	s.appends(1, 1)
	s.wantEffects("propose 0")
}

func TestALostFollowerIsNotKeptAsTheLast(t *testing.T) {
	s := newScenario(t, newTestLog(), model.NoLeaderEpoch)
	s.leads("i", "l")
	s.apply(view(self, 1, 1, "i", "ld"))
	s.wantEffects("propose 0")
}

// All nodes are stopped at once, under load. Alone in the ISR, the leader's disk would be the only one that can be elected.
func TestTheLastFollowerStaysIfTheLeaderCannotCommitAlone(t *testing.T) {
	f := func(leaderState string, minInsync int) {
		t.Helper()
		s := newScenario(t, newTestLog(), model.NoLeaderEpoch)
		s.leads("i", "i", "i")
		s.followsEmpty(other)
		s.followsEmpty(third)
		s.appends(1, 1)
		s.syncs()
		s.r.Take()
		v := view(self, 1, 1, leaderState, "id", "id")
		v.MinInsync = minInsync
		s.apply(v)
		s.wantEffects("propose 0+1")
	}
	f("i", 2)
	f("id", 1)
}

// The leader does not know whether the record is committed, or which follower has it.
func TestANewLeaderKeepsFollowersThatItCannotDoWithout(t *testing.T) {
	s := newScenario(t, newTestLog(0), 0)
	v := view(self, 1, 1, "i", "id", "id")
	v.MinInsync = 2
	s.apply(v)
	s.saved(1)
	s.wantEffects("start epoch 1 · save normal 1")
	s.appends(1, 1)
	s.syncs()
	s.wantEffects("")
}

func TestAnswersAreUnconfirmedUntilTheReplicaHasCaughtUp(t *testing.T) {
	for committed, want := range map[model.Offset]bool{2: false, 3: true} {
		s := newScenario(t, newTestLog(1, 1), 1)
		s.r = New(Options{Node: self, BrokerEpoch: 100, Log: s.log, DurableEnd: 2, NormalEpoch: 1, Crashed: true, LagMax: lag})
		s.apply(view(other, 1, 1, "i", "i", "i"))
		s.fromLeader(Message{Kind: Agreed, End: 2, HighWatermark: committed})
		s.apply(view(model.NoNode, 2, 2, "i", "i", "i"))
		s.r.Take()
		s.r.Ask(2)
		if got := s.r.Take()[0].Answer.Unconfirmed; got != want {
			t.Errorf("with 2 of %d committed records: unconfirmed is %t", committed, got)
		}
	}
}

func TestALostFollowerThatCannotBeServedLeavesTheISR(t *testing.T) {
	s := newScenario(t, newTestLog(), model.NoLeaderEpoch)
	s.leads("i", "i", "l")
	s.followsEmpty(other)
	s.follows(third)
	s.acks(third, 0, false)
	s.appends(1, 1)
	s.r.Unreadable(third, s.now)
	s.wantEffects("propose 0+1")
	if _, ok := s.sends(third); ok {
		t.Error("the damaged batch is read again")
	}
}
