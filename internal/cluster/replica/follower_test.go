package replica

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

// fromLeader delivers a message from node 1 on the follower's current stream and epoch.
func (s *scenario) fromLeader(m Message) {
	m.Stream, m.Epoch = s.r.follow.stream, s.r.follow.epoch
	if m.Kind != Data {
		m.NewestEpoch = model.NoLeaderEpoch
	}
	s.r.Receive(other, m, s.now)
}

// One step: the leader's log of the same epoch is shorter.
func TestAFollowerTruncatesWhereTheLogsDiverge(t *testing.T) {
	s := newScenario(t, newTestLog(0, 0, 0), 0)
	s.apply(view(other, 2, 1, "i", "i"))
	s.wantEffects("position [0,3) last 0 to 1")
	s.fromLeader(Message{Kind: Agreed, End: 1, ElectedEnd: 2})
	s.wantEffects("cut to 1")
	s.truncates(1)
	s.wantEffects("ack 1")
}

// Several steps (KIP-279): 0 has epochs 1 and 3, the leader 0 and 2.
func TestAFollowerTruncatesOneEpochAfterAnother(t *testing.T) {
	s := newScenario(t, newTestLog(0, 1, 1, 3), 3)
	s.apply(view(other, 5, 1, "i", "i"))
	s.wantEffects("position [0,4) last 3 to 1")
	s.fromLeader(Message{Kind: Diverged, LastEpoch: 2, End: 9})
	s.wantEffects("cut to 3")
	s.truncates(3)
	s.wantEffects("position [0,3) last 1 to 1")
	s.fromLeader(Message{Kind: Diverged, LastEpoch: 0, End: 1})
	s.wantEffects("cut to 1")
	s.truncates(1)
	s.wantEffects("position [0,1) last 0 to 1")
}

// What the leader answers in those cases, and where nothing is in common.
func TestALeaderTellsWhereTheLogsDiverge(t *testing.T) {
	f := func(start, end model.Offset, last model.LeaderEpoch, want string) {
		t.Helper()
		log := newTestLog(0, 0, 2, 2)
		s := newScenario(t, log, 2)
		s.apply(view(self, 5, 1, "i", "-"))
		s.wantEffects("start epoch 5 · save normal 5")
		s.r.Receive(other, Message{Kind: Position, Stream: stream(other, 1), Epoch: 5, Start: start, End: end, LastEpoch: last}, s.now)
		s.wantEffects(want)
	}
	f(0, 4, 2, "1 agreed at 4")
	f(0, 9, 2, "1 agreed at 4")
	f(0, 3, 2, "1 agreed at 3")
	f(0, 9, 0, "1 agreed at 2")
	f(0, 3, 1, "1 diverged: 0 ends at 2")
	f(0, 5, 3, "1 diverged: 2 ends at 4")
	f(0, 0, -1, "1 agreed at 0")
	f(3, 3, -1, "1 agreed at 3")
	f(7, 7, -1, "1 starts over at 0") // empty, and beyond the leader's end
}

// A follower is normal once it has synced everything that the leader had when it was elected.
func TestAFollowerIsNormalOnceItHasWhatTheLeaderHadWhenElected(t *testing.T) {
	s := newEmptyFollower(t, 4)
	s.fromLeader(Message{Kind: Agreed, End: 0, ElectedEnd: 2})
	s.wantEffects("ack 0")
	s.fromLeader(Message{Kind: Data, End: 0, NewestEpoch: 3, HighWatermark: 2})
	s.wantEffects("append")
	s.appends(3, 2)
	s.wantEffects("committed 2")
	s.r.Synced(1, s.now)
	s.wantEffects("ack 1")
	s.syncs()
	s.wantEffects("save normal 4 · ack 2") // the acknowledgement does not say so yet
	s.saved(4)
	s.wantEffects("ack 2 normal")
}

// Elections rely on this: a replica that has applied the leaderless epoch accepts nothing from older epochs.
func TestNothingIsTakenFromAnOlderEpoch(t *testing.T) {
	s := newEmptyFollower(t, 0)
	s.fromLeader(Message{Kind: Agreed})
	s.wantEffects("save normal 0 · ack 0")
	s.apply(view(model.NoNode, 1, 2, "i", "i"))
	s.r.Ask(1)
	s.wantEffects("answer normal -1 end 0")
	s.fromLeader(Message{Kind: Data, NewestEpoch: 0})
	s.wantEffects("")
}

// A question is answered once its epoch is applied, and once the log stands still.
func TestAnAnswerWaitsForTheEpochAndForTheCut(t *testing.T) {
	s := newScenario(t, newTestLog(0, 0), 0)
	s.apply(view(other, 2, 1, "i", "i"))
	s.wantEffects("position [0,2) last 0 to 1")
	s.r.Ask(3)
	s.wantEffects("")
	s.fromLeader(Message{Kind: Agreed, End: 1, ElectedEnd: 1})
	s.wantEffects("cut to 1")
	s.apply(view(model.NoNode, 3, 2, "i", "i"))
	s.wantEffects("")
	s.truncates(1)
	s.wantEffects("answer normal 0 end 1")
	s.r.Ask(2) // of the past
	s.wantEffects("")
}

func TestBatchesOfANewerEpochAreRefused(t *testing.T) {
	s := newEmptyFollower(t, 2)
	s.fromLeader(Message{Kind: Agreed, ElectedEnd: 1})
	s.wantEffects("ack 0")
	s.fromLeader(Message{Kind: Data, NewestEpoch: 3})
	s.wantEffects("")
}

func TestAGapMakesAFollowerAskAgain(t *testing.T) {
	s := newEmptyFollower(t, 2)
	s.fromLeader(Message{Kind: Agreed, ElectedEnd: 9})
	s.wantEffects("ack 0")
	s.fromLeader(Message{Kind: Data, End: 1, NewestEpoch: 2})
	s.wantEffects("position [0,0) last -1 to 1")
}

// A follower may apply a topic's creation before its leader does: its position is lost then,
// and has to be sent again.
func TestAPositionThatIsNotAnsweredIsSentAgain(t *testing.T) {
	s := newEmptyFollower(t, 2)
	at := s.wantTickIn(positionTimeout)
	s.r.Tick(s.now)
	s.wantEffects("")
	s.now = at
	s.r.Tick(s.now)
	s.wantEffects("position [0,0) last -1 to 1")
	s.fromLeader(Message{Kind: Agreed, ElectedEnd: 1})
	s.wantEffects("ack 0")
	if _, ok := s.r.NextTick(s.now); ok {
		t.Error("it waits for something still")
	}
}

func TestALateAnswerGivesTheNextOneMoreTime(t *testing.T) {
	s := newEmptyFollower(t, 2)
	late := Message{Kind: Agreed, Stream: s.r.follow.stream, Epoch: 2}
	s.now = s.wantTickIn(positionTimeout)
	s.r.Tick(s.now)
	s.wantEffects("position [0,0) last -1 to 1")
	s.r.Receive(other, late, s.now)
	s.wantEffects("")
	s.wantTickIn(2 * positionTimeout)
}

// Versions of the metadata may be skipped: from following one leader to leading.
func TestEpochsMayBeSkipped(t *testing.T) {
	s := newScenario(t, newTestLog(0), 0)
	s.apply(view(other, 2, 1, "i", "i"))
	s.wantEffects("position [0,1) last 0 to 1")
	s.fromLeader(Message{Kind: Agreed, End: 1, ElectedEnd: 1})
	s.wantEffects("save normal 2 · ack 1")
	s.saved(2)
	s.wantEffects("ack 1 normal")
	s.apply(view(self, 6, 9, "i", "-"))
	s.wantEffects("start epoch 6 · save normal 6")
	s.saved(6)
	s.wantEffects("committed 1")
	s.apply(view(model.NoNode, 7, 10, "i", "-"))
	s.appends(6, 1)
	s.syncs()
	s.wantEffects("")
}

// A new epoch while the log is being cut: the cut ends first.
func TestATruncationIsFinishedBeforeTheNextEpochBegins(t *testing.T) {
	s := newScenario(t, newTestLog(0, 0), 0)
	s.apply(view(other, 2, 1, "i", "i", "i"))
	s.wantEffects("position [0,2) last 0 to 1")
	s.fromLeader(Message{Kind: Agreed, End: 1, ElectedEnd: 1})
	s.wantEffects("cut to 1")
	s.apply(view(third, 4, 2, "i", "i", "i"))
	s.wantEffects("")
	s.truncates(1)
	s.wantEffects("position [0,1) last 0 to 2")
}

// After an unclean election the leader may lack committed records. A replica outside the ISR then lowers its high
// watermark when it truncates.
func TestAHighWatermarkGoesBackWhereTheLogIsCutBelowIt(t *testing.T) {
	s := newEmptyFollower(t, 2)
	s.fromLeader(Message{Kind: Agreed, ElectedEnd: 0})
	s.r.Take()
	s.fromLeader(Message{Kind: Data, NewestEpoch: 2, HighWatermark: 3})
	s.r.Take()
	s.appends(2, 3)
	s.wantEffects("committed 3")
	s.apply(view(model.NoNode, 3, 2, "i", "i"))
	s.apply(view(other, 4, 3, "-", "i"))
	s.wantEffects("position [0,3) last 2 to 1")
	s.fromLeader(Message{Kind: Agreed, End: 1, ElectedEnd: 1})
	s.wantEffects("cut to 1, keep for ever")
	if err := s.r.Check(); err != nil {
		t.Error(err)
	}
	s.truncates(1)
	if hw := s.r.HighWatermark(); hw != 1 {
		t.Errorf("the high watermark is %d", hw)
	}
	s.r.Take()
	s.fromLeader(Message{Kind: Data, End: 1, NewestEpoch: 4, HighWatermark: 2})
	s.r.Take()
	s.appends(4, 2)
	s.wantEffects("committed 2")
}
