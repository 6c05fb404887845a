package controller

import (
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// pause lets time pass in which the controller does not run. Its timer then fires before any message is read.
func (st *scenario) pause(d time.Duration) {
	st.now = st.now.Add(d)
	st.s.Tick(st.now)
}

func (st *scenario) wantNoElectionWithin(d time.Duration, alive ...model.NodeID) {
	st.t.Helper()
	if got := st.runEffects() + st.runFor(d, alive...); strings.Contains(got, "elect") {
		st.t.Errorf("effects %q", got)
	}
}

func TestAPausedControllerFencesOnlyBrokersThatStaySilent(t *testing.T) {
	for _, pause := range []time.Duration{session - 1, session, time.Hour} {
		st := newScenario(t, 3, "a 0 1 2")
		st.pause(pause)
		st.expect("")
		st.expectWithin(session/2-1, "", 1, 2)
		st.expectWithin(1, "fence 0", 1, 2)
	}
}

func TestAPauseDoesNotEndTheWaitAfterACrash(t *testing.T) {
	st := newElectionScenario(t, 3, "a 0 1 2")
	st.s.timing.Restart, st.s.timing.Recovery = restartWait, recoveryWait
	st.answersUnconfirmed(1, "a 0 5")
	st.answers(2, "a 0 7")
	st.pause(time.Hour)
	st.wantNoElectionWithin(restartWait/2-1, 1, 2)
	st.expectWithin(1, "elect a=2", 1, 2)
}

func TestAPauseDoesNotEndTheWaitForAFormerLeader(t *testing.T) {
	st := newScenario(t, 3, "a 0 1 2")
	st.leaves(0, false)
	st.expect("leave 0")
	st.answers(1, "a 0 5")
	st.answers(2, "a 0 5")
	st.pause(time.Hour)
	st.wantNoElectionWithin(formerLeaderWait/2-1, 0, 1, 2)
	if got := st.runFor(1, 0, 1, 2); !strings.Contains(got, "elect a=1") {
		t.Errorf("effects %q", got)
	}
}

func TestAPauseDoesNotBringAnUncleanElectionOn(t *testing.T) {
	st := newScenario(t, 3, "a 0 1 2")
	st.alter(topicResource("a"), set("unclean.leader.election.enable", "true"))
	st.s.timing.Unclean = restartWait
	st.fences(0, 1)
	st.answers(2, "a 0 5")
	st.pause(time.Hour)
	st.wantNoElectionWithin(restartWait/2-1, 2)
	st.expectWithin(1, "elect a=2 uncleanly", 2)
}

func TestAPauseDoesNotEndTheWaitForTheCandidates(t *testing.T) {
	st := newScenario(t, 3, "a 0 1 2")
	st.propose(0, st.change("a", 0, nodes(0), nil))
	st.fences(0)
	st.requestUnclean("a")
	st.answers(2, "a 0 1")
	st.pause(time.Hour)
	st.wantNoElectionWithin(retry/2-1, 1, 2)
	st.answers(1, "a 0 9")
	st.expect("elect a=1 uncleanly")
}
