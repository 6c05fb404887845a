package controller

import (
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
	answer := st.answer(1, "a 0 5")
	answer.Items[0].Unconfirmed = true
	st.s.Answer(st.now, answer)
	st.answers(2, "a 0 7")
	st.expectWithin(restartWait-time.Second, "", 1, 2)
	return st
}

func (st *scenario) wantDoubtful(want model.LeaderEpoch) {
	st.t.Helper()
	if got := st.image.Topics.ByName("a").UncleanIn(0); got != (meta.UncleanEpochs{Doubtful: want}) {
		st.t.Errorf("recorded %+v, want a doubtful election in epoch %d", got, want)
	}
}

func TestAnElectionAfterACrashWaitsForAMemberThatRecovers(t *testing.T) {
	st := newCrashScenario(t)
	b := st.image.Brokers.ByID(0)
	st.submit(RegisterBroker{
		Node: 0, Incarnation: model.NewUUID(), Directory: b.Directory, Endpoints: b.Endpoints, Fenced: true,
		Previous: b.Epoch, Supports: meta.Supported,
	})
	st.expectWithin(recoveryWait/2, "", 1, 2)
	st.heartbeat(0)
	st.expect("unfence 0")
	st.expect("ask 0: a/1")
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
		answer := st.answer(node, "a 0 5")
		answer.Items[0].Unconfirmed = true
		st.s.Answer(st.now, answer)
	}
	st.expectWithin(restartWait-time.Second, "", 1, 2, 3, 4)
	st.expectWithin(time.Second, "elect a=1", 1, 2, 3, 4)
	st.wantDoubtful(2)
}
