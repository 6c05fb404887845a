package controller

import (
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

func TestASilentBrokerIsFencedAfterItsSession(t *testing.T) {
	st := newScenario(t, 3, "a 0 1 2")
	st.expectWithin(session-1, "", 1, 2)
	st.expectWithin(1, "fence 0", 1, 2)
	st.expect("ask 1: a/1 · ask 2: a/1")
	if got := st.runFor(session, 1, 2); strings.Contains(got, "fence") {
		t.Errorf("%q", got)
	}
	// The whole cluster falls silent.
	if got := st.runFor(2 * session); !slices.Equal(st.fencedNodes(), nodes(0, 1, 2)) {
		t.Errorf("%q, fenced %v", got, st.fencedNodes())
	}
	if at, ok := st.s.NextTick(); ok && at.After(st.now) {
		t.Errorf("waits for %s with nobody to watch", at)
	}
}

func TestANewControllerGivesEveryBrokerASession(t *testing.T) {
	st := newScenario(t, 2, "a 0 1")
	st.runFor(session-1, 1)
	st.newController()
	st.expectWithin(session-1, "", 1)
	st.expectWithin(1, "fence 0", 1)
}

func TestAFencedBrokerIsUnfencedOnceItHasAppliedItsRegistration(t *testing.T) {
	st := newScenario(t, 2, "a 0 1")
	r := register(0, 2)
	r.Fenced = true
	st.submit(r)
	st.expect("ask 1: a/1")
	epoch := st.epoch(0)
	f := func(h Heartbeat, want HeartbeatAnswer, effects string) {
		t.Helper()
		if a := st.s.Heartbeat(st.now, st.now, h); a != want {
			t.Errorf("%+v, want %+v", a, want)
		}
		st.expectAndDrop(effects)
	}
	known := HeartbeatAnswer{Known: true, Fenced: true}
	f(Heartbeat{Node: 0, BrokerEpoch: epoch - 1, Applied: 99}, HeartbeatAnswer{}, "")
	f(Heartbeat{Node: 7, BrokerEpoch: epoch, Applied: 99}, HeartbeatAnswer{Removed: true}, "")
	f(Heartbeat{Node: 0, BrokerEpoch: model.BrokerEpoch(st.image.Index) + 1, Applied: 99}, known, "") // to come
	f(Heartbeat{Node: 0, BrokerEpoch: epoch, Applied: uint64(epoch) - 1}, known, "")
	f(Heartbeat{Node: 0, BrokerEpoch: epoch, Applied: uint64(epoch)}, known, "unfence 0")
	f(Heartbeat{Node: 0, BrokerEpoch: epoch, Applied: uint64(epoch)}, known, "") // it is on its way
	st.now = st.now.Add(retry)
	if a := st.heartbeat(0); a != known {
		t.Errorf("%+v", a)
	}
	st.expect("unfence 0")
	st.expect("ask 0: a/1 · ask 1: a/1") // 1 has been silent for as long
	if a := st.heartbeat(0); a != (HeartbeatAnswer{Known: true}) {
		t.Errorf("%+v", a)
	}
}

// A broker that returns with a full disk cannot store the metadata. With a lease, it would serve what it led before it was fenced.
func TestABrokerStaysFencedUntilItHasAppliedItsFencing(t *testing.T) {
	for _, newController := range []bool{false, true} {
		st := newScenario(t, 2)
		stale := Heartbeat{Node: 0, BrokerEpoch: st.epoch(0), Applied: st.image.Index}
		st.s.ProbeRefused(st.now, 0, st.epoch(0))
		st.expect("fence 0")
		if newController {
			st.newController()
		}
		if a := st.s.Heartbeat(st.now, st.now, stale); !a.Fenced {
			t.Errorf("%+v", a)
		}
		st.expect("")
		st.heartbeat(0)
		st.expect("unfence 0")
	}
}

func TestAClosedConnectionIsProbedAtOnce(t *testing.T) {
	st := newScenario(t, 3, "a 0 1 2")
	st.s.ConnectionLost(st.now, 0)
	st.s.ConnectionLost(st.now, 0)
	st.s.ConnectionLost(st.now, 9)
	st.expect("probe 0")
	st.s.ProbeAnswered(st.now, 0)
	st.expect("")
	st.s.ConnectionLost(st.now, 0)
	st.expect("probe 0")
	st.s.ProbeRefused(st.now, 0, st.epoch(0)-1) // what an earlier run left behind
	st.expect("")
	st.s.ProbeRefused(st.now, 0, st.epoch(0))
	st.expect("fence 0")
	st.expect("ask 1: a/1 · ask 2: a/1")
	st.s.ConnectionLost(st.now, 0) // it is fenced
	st.s.ProbeRefused(st.now, 0, st.epoch(0))
	st.s.ProbeRefused(st.now, 9, 1)
	st.expect("")
}

func TestALostCommandIsSubmittedAgain(t *testing.T) {
	st := newScenario(t, 3, "a 0 1 2")
	st.s.ProbeRefused(st.now, 0, st.epoch(0))
	st.expectAndDrop("fence 0")
	if got := st.runFor(retry, 1, 2); got != "fence 0 | ask 1: a/1 · ask 2: a/1" && got != "fence 0" {
		t.Errorf("%q", got)
	}
	st.runEffects()
	st.answers(1, "a 0 5")
	st.answers(2, "a 0 5")
	st.expectAndDrop("elect a=1")
	st.answers(2, "a 0 5")
	st.expect("") // not before retry
	st.expectWithin(retry, "elect a=1", 1, 2)
	st.wantLeader("a", 1)
}

// A submitted FenceBroker may be committed at any time, and a lease renewed meanwhile would
// outlive it. So the broker is told that it is fenced, however often the command is lost.
func TestABrokerThatIsBeingFencedGetsNoLease(t *testing.T) {
	st := newScenario(t, 2, "a 0 1")
	st.s.ProbeRefused(st.now, 0, st.epoch(0))
	st.expectAndDrop("fence 0")
	a := st.s.Heartbeat(st.now, st.now, Heartbeat{Node: 0, BrokerEpoch: st.epoch(0), Applied: uint64(st.epoch(0))})
	if !a.Known || !a.Fenced {
		t.Errorf("%+v", a)
	}
	st.expect("")
	if got := st.runFor(session, 0, 1); !strings.HasPrefix(got, "fence 0") {
		t.Errorf("%q", got)
	}
}

func TestFencingAndUnfencingFollowEachOther(t *testing.T) {
	st := newScenario(t, 2)
	st.s.ProbeRefused(st.now, 0, st.epoch(0))
	st.expect("fence 0")
	st.heartbeat(0)
	st.expect("unfence 0")
	st.s.ProbeRefused(st.now, 0, st.epoch(0))
	st.expect("fence 0")
	st.heartbeat(0)
	st.expect("unfence 0")

	// Somebody else unfences it: the fencing is done with.
	st.s.ProbeRefused(st.now, 0, st.epoch(0))
	st.expect("fence 0")
	st.unfences(0)
	st.expectWithin(session-1, "", 1)
}

// The time that the controller needs to confirm its leadership does not extend a broker's session.
func TestASessionCountsFromWhenTheHeartbeatArrived(t *testing.T) {
	st := newScenario(t, 2, "a 0 1")
	arrived := st.now
	st.runFor(session/2, 1)
	st.s.Heartbeat(arrived.Add(session/4), st.now, Heartbeat{Node: 0, BrokerEpoch: st.epoch(0)})
	st.s.Heartbeat(arrived.Add(session/5), st.now, Heartbeat{Node: 0, BrokerEpoch: st.epoch(0)}) // overtaken
	st.expectWithin(session*3/4-1, "", 1)
	st.expectWithin(1, "fence 0", 1)
}

func TestAHeartbeatKeepsTheSessionWhileItsConfirmationIsSlow(t *testing.T) {
	st := newScenario(t, 3, "a 0 1 2")
	st.expectWithin(session-1, "", 1, 2)
	st.s.HeartbeatArrived(st.now, Heartbeat{Node: 0, BrokerEpoch: st.epoch(0)})
	st.expectWithin(session-1, "", 1, 2)
	st.s.HeartbeatArrived(st.now, Heartbeat{Node: 0, BrokerEpoch: st.epoch(0) - 1}) // of an earlier incarnation
	st.expectWithin(1, "fence 0", 1, 2)
}
