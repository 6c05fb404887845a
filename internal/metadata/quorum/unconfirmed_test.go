package quorum

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// startWithoutTheLongestLog commits two topics on the voters 0 and 1. It then starts 0 on a copy from before, and 2, which has missed them.
func startWithoutTheLongestLog(t *testing.T) *voters {
	t.Helper()
	v := startVoters(t)
	v.leader().register()
	v.awaitSameImage()
	older := v.fs[0].Crash()
	v.stop(2, true)
	v.mustCreate(0, 2)
	v.awaitSameImage()
	v.stop(0, true)
	v.stop(1, true)
	v.fs[0] = older
	v.startRepairing(0)
	v.startRepairing(2)
	return v
}

func TestCrashedVotersWaitForTheThird(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := startWithoutTheLongestLog(t)
		time.Sleep(2 * time.Second)
		v.startRepairing(1)
		if topics := v.awaitSameImage().Topics.Len(); topics != 2 {
			t.Errorf("%d of 2 topics", topics)
		}
	})
}

func TestAVoterStopsRatherThanFollowAnotherHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := startWithoutTheLongestLog(t)
		v.leader() // the two do not wait for ever
		v.startRepairing(1)
		late := v.node(1)
		select {
		case <-late.stopped:
		case <-time.After(time.Minute):
			t.Fatal("the node goes on")
		}
		if !errors.Is(late.failure, errDiverged) {
			t.Errorf("it has stopped with %v", late.failure)
		}
	})
}
