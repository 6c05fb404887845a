package quorum

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// An idle cluster sends only heartbeats and their responses, however many callers wait in ConfirmSoon.
func TestConfirmSoonCostsNoMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := startVoters(t)
		l := v.leader()
		require.NoError(t, l.Confirm(t.Context()))
		v.awaitSameImage() // the cluster is not idle until the new leader's first entries are replicated
		before := v.w.sent.Load()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var proved [3]int
		var asking sync.WaitGroup
		for i := range proved {
			asking.Go(func() {
				for l.ConfirmSoon(ctx) == nil {
					proved[i]++
				}
			})
		}
		asking.Wait()
		beats := int(time.Minute / (heartbeatTicks * TickInterval))
		if sent := int(v.w.sent.Load() - before); sent > 4*(beats+1) {
			t.Errorf("%d messages in %d heartbeats to two nodes", sent, beats)
		}
		for i, n := range proved {
			if n < beats-1 {
				t.Errorf("%d was answered %d times in %d heartbeats", i, n, beats)
			}
		}
	})
}

func TestConfirmSoonEndsWithLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := startVoters(t)
		old := v.leader()
		for _, n := range v.running() {
			if n != old && !isNotLeader(n.ConfirmSoon(t.Context())) {
				t.Errorf("node %d is confirmed", n.o.Node)
			}
		}
		v.w.isolate(old.o.Node, true)
		asked := make(chan error, 1)
		go func() { asked <- old.ConfirmSoon(context.Background()) }()
		if err := <-asked; !isNotLeader(err) {
			t.Errorf("the isolated leader: %v", err)
		}
		next := v.leader()
		if err := next.ConfirmSoon(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestOneVoterIsConfirmedWithoutHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := mustStart(t, nodeOptions{id: 1, fs: vfs.NewMem()})
		if err := n.ConfirmSoon(t.Context()); err != nil {
			t.Error(err)
		}
		n.wantNoTimer()
		n.end()
	})
}

func TestHeartbeatsAreNotSentTwice(t *testing.T) {
	message := func(kind raftpb.MessageType, to uint64, context string) *Message {
		return &Message{Type: kind.Enum(), To: &to, Context: []byte(context)}
	}
	beat := raftpb.MsgHeartbeat
	list := []*Message{
		message(beat, 2, "a"), message(beat, 3, "a"), message(raftpb.MsgApp, 2, "a"), message(beat, 2, "b"), message(beat, 2, "a"),
		message(raftpb.MsgApp, 2, "a"),
	}
	kept := withoutRepeats(list)
	if len(kept) != len(list)-1 {
		t.Fatalf("%d of %d", len(kept), len(list))
	}
	for i, m := range kept {
		if m != list[i+1] {
			t.Errorf("%d: %v", i, m)
		}
	}
}
