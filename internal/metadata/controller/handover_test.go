package controller

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// answersAsLeader delivers the answer of the former leader of topic "a", which has committed nothing.
func (st *scenario) answersAsLeader(node model.NodeID, led model.LeaderEpoch, acknowledged model.Offset) {
	a := st.answer(node, "a 0 0")
	item := &a.Items[0]
	item.NormalEpoch, item.LogEnd, item.LedEpoch, item.Acknowledged = led, acknowledged+2, led, acknowledged
	st.s.Answer(st.now, a)
}

// newLeavingScenario returns a cluster in which node 0 stops, and the election of its topic "a" has begun.
func newLeavingScenario(t *testing.T, brokers int, topic string) *scenario {
	st := newScenario(t, brokers, topic)
	st.leaves(0, false)
	st.expect("leave 0")
	st.runEffects()
	return st
}

func TestAHandoverNeedsOnlyWhatIsAcknowledged(t *testing.T) {
	st := newLeavingScenario(t, 3, "a 0 1 2")
	st.answersAsLeader(0, 0, 9)
	st.answers(1, "a 0 3")
	st.answers(2, "a 0 9")
	st.expect("elect a=2")
}

func TestAHandoverWaitsForACatchUp(t *testing.T) {
	st := newLeavingScenario(t, 2, "a 0 1")
	st.answers(1, "a 0 8")
	st.expectWithin(retry/2, "", 0, 1) // its answer would be enough after a failure
	st.answersAsLeader(0, 0, 9)
	st.expect("elect a=0")
	st.expectAndDrop("ask 0: a/2")
	st.expectWithin(retry, "ask 0: a/2", 0, 1)
	st.answersAsLeader(0, 2, 11)
	st.leaves(0, false)
	st.expect("leave 0")
	st.runEffects()
	st.answersAsLeader(0, 2, 11)
	st.answers(1, "a 2 11")
	st.expect("elect a=1")
	if len(st.s.catchUps) > 0 {
		t.Errorf("%d catch-ups are kept", len(st.s.catchUps))
	}
}

// With the records on two of five, the next election could be held without both.
func TestAHandoverNeedsAMajorityWithTheRecords(t *testing.T) {
	for second, want := range map[string]string{"a 0 8": "elect a=0", "a 0 9": "elect a=1"} {
		st := newLeavingScenario(t, 5, "a 0 1 2 3 4")
		st.answersAsLeader(0, 0, 9)
		st.answers(1, "a 0 9")
		st.answers(2, second)
		st.answers(3, "a 0 1")
		st.answers(4, "a 0 1")
		st.expect(want)
	}
}

func TestANewControllerWaitsForALeavingMember(t *testing.T) {
	st := newLeavingScenario(t, 2, "a 0 1")
	st.newController()
	st.runEffects()
	st.answers(1, "a 0 8")
	st.expectWithin(retry/2, "", 0, 1)
	st.answersAsLeader(0, 0, 9)
	st.expect("elect a=0")
}

func TestAFormerLeaderThatFailsIsNotWaitedFor(t *testing.T) {
	st := newLeavingScenario(t, 2, "a 0 1")
	st.answers(1, "a 0 8")
	st.fences(0)
	st.expect("elect a=1")

	st = newLeavingScenario(t, 2, "a 0 1")
	st.answers(1, "a 0 8")
	st.runFor(formerLeaderWait-time.Millisecond, 0, 1)
	st.wantLeader("a", model.NoNode)
	st.runFor(time.Millisecond, 0, 1)
	st.wantLeader("a", 1)
}

// A leader that has not noticed its successor may lack what that one has committed.
func TestAnOutdatedLeaderIsNoFormerLeader(t *testing.T) {
	st := newLeavingScenario(t, 3, "a 0 1 2")
	st.answersAsLeader(0, 0, 9)
	st.answers(1, "a 2 5")
	st.answers(2, "a 2 5")
	st.expect("elect a=1")
}

func TestAnUnfitLeaderGetsOneShortCatchUp(t *testing.T) {
	for grade, catchUp := range map[Grade]bool{Slow: true, Unreadable: true, Unwritable: true, Stuck: false} {
		st := newScenario(t, 2, "a 0 1")
		st.s.verdicts = Verdicts{0: {Grade: grade}}
		yield := func(led model.LeaderEpoch) {
			st.submit(FenceBroker{Node: 0, Epoch: st.epoch(0)})
			st.submit(UnfenceBroker{Node: 0, Epoch: st.epoch(0)})
			st.s.verdicts = Verdicts{0: {Grade: grade}}
			st.s.advanceAll(st.now)
			st.s.Effects()
			st.answersAsLeader(0, led, 9)
			st.answers(1, "a 0 8")
		}
		yield(0)
		if catchUp {
			st.expect("elect a=0")
			st.now = st.now.Add(unfitCatchUpWait)
			yield(2)
		}
		st.expect("elect a=1")
	}
}
