package controller

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

const (
	restartWait  = 3 * time.Second
	recoveryWait = 30 * time.Second
)

// newCrashScenario has an election without broker 0, in which broker 1 has answered after a crash, and broker 2 without one.
func newCrashScenario(t *testing.T) *scenario {
	t.Helper()
	st := newElectionScenario(t, 3, "a 0 1 2")
	st.s.timing.Restart, st.s.timing.Recovery = restartWait, recoveryWait
	st.answersUnconfirmed(1, "a 0 5")
	st.answers(2, "a 0 7")
	st.expectWithin(restartWait-time.Second, "", 1, 2)
	return st
}

func (st *scenario) answersUnconfirmed(node model.NodeID, item string) {
	st.t.Helper()
	answer := st.answer(node, item)
	answer.Items[0].Unconfirmed = true
	st.s.Answer(st.now, answer)
}

// restartsFenced registers a new run of a broker, which then recovers its logs.
func (st *scenario) restartsFenced(node model.NodeID) {
	st.t.Helper()
	b := st.image.Brokers.ByID(node)
	st.submit(RegisterBroker{
		Node: node, Incarnation: model.NewUUID(), Directory: b.Directory, Endpoints: b.Endpoints, Fenced: true,
		Previous: b.Epoch, Supports: meta.Supported,
	})
}

// awaitLeader runs until topic a has a leader, or for at most limit, and returns how long that took. The brokers in listening answer
// probes, and those in alive send heartbeats.
func (st *scenario) awaitLeader(limit time.Duration, listening []model.NodeID, alive ...model.NodeID) (took time.Duration) {
	st.t.Helper()
	const step = 100 * time.Millisecond
	for effects := st.runEffects(); took < limit && st.partition("a", 0).Leader == model.NoNode; took += step {
		for _, node := range listening {
			if strings.Contains(effects, fmt.Sprintf("probe %d", node)) {
				st.s.ProbeAnswered(st.now, node)
			}
		}
		for _, node := range alive {
			st.heartbeat(node)
		}
		effects = st.runFor(step)
	}
	return took
}

func (st *scenario) wantDoubtful(want model.LeaderEpoch) {
	st.t.Helper()
	if got := st.image.Topics.ByName("a").UncleanIn(0); got != (meta.UncleanEpochs{Doubtful: want}) {
		st.t.Errorf("recorded %+v, want a doubtful election in epoch %d", got, want)
	}
}

func TestAnElectionAfterACrashWaitsForAMemberThatRecovers(t *testing.T) {
	st := newCrashScenario(t)
	st.restartsFenced(0)
	if took := st.awaitLeader(recoveryWait/2, nodes(0), 1, 2); took < recoveryWait/2 {
		t.Fatalf("elected after %s", took)
	}
	st.heartbeat(0)
	st.expect("unfence 0")
	st.expect("ask 0: a/1")
	st.expectWithin(retry-1, "", 0, 1, 2)
	st.answers(0, "a 0 9")
	st.expect("elect a=0")
	st.wantDoubtful(0)
}

func TestAnElectionThatWaitsInVainIsRecordedAsDoubtful(t *testing.T) {
	st := newCrashScenario(t)
	st.expectWithin(time.Second, "elect a=2", 1, 2)
	st.wantDoubtful(2)
	st.wantISR("a", 0, 1, 2)
}

// With snapshots of five disks, four answers may all lack what the fifth has.
func TestAnElectionWaitsForAllIfAllHaveCrashed(t *testing.T) {
	st := newElectionScenario(t, 5, "a 0 1 2 3 4")
	st.s.timing.Restart = restartWait
	for node := model.NodeID(1); node < 5; node++ {
		st.answersUnconfirmed(node, "a 0 5")
	}
	st.expectWithin(restartWait-time.Second, "", 1, 2, 3, 4)
	st.expectWithin(time.Second, "elect a=1", 1, 2, 3, 4)
	st.wantDoubtful(2)
}

// All nodes crash, and all but broker 0 return. They finish their recovery one after the other, so the quorum waits for some.
func TestMembersThatHaveRecoveredDoNotProlongTheWaitForADeadOne(t *testing.T) {
	for _, replicas := range []string{"0 1", "0 1 2", "0 1 2 3", "0 1 2 3 4", "0 1 2 3 4 5 6"} {
		t.Run(replicas, func(t *testing.T) {
			n := len(strings.Fields(replicas))
			st := newElectionScenario(t, n, "a "+replicas)
			st.s.timing.Restart, st.s.timing.Recovery = restartWait, recoveryWait
			back := nodes(1, 2, 3, 4, 5, 6)[:n-1]
			for _, node := range back {
				st.restartsFenced(node)
			}
			st.runFor(time.Second)
			for _, node := range back {
				st.heartbeat(node)
				st.runEffects()
				st.answersUnconfirmed(node, fmt.Sprint("a 0 ", node))
			}
			if took := st.awaitLeader(recoveryWait, nil, back...); took != restartWait {
				t.Errorf("elected after %s", took)
			}
			st.wantLeader("a", back[n-2])
		})
	}
}

func TestAMemberIsAwaitedOnlyWhileItsRecoveryRuns(t *testing.T) {
	f := func(listening []model.NodeID, want time.Duration) {
		t.Helper()
		st := newCrashScenario(t)
		st.restartsFenced(0)
		if took := st.awaitLeader(2*recoveryWait, listening, 1, 2); took != want {
			t.Errorf("elected after %s, want %s", took, want)
		}
		st.wantDoubtful(2)
	}
	f(nil, restartWait) // it has died again
	f(nodes(0), recoveryWait-(restartWait-time.Second))
}
