package membership

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/testkit/require"
)

func notBacked() time.Time { return time.Time{} }

// expireLease cuts a broker off until its lease has run out.
func (c *cluster) expireLease(n *node) {
	c.t.Helper()
	c.w.isolate(n.id, true)
	await(c.t, "the lease does not run out", func() bool { return !n.member.Serving() })
}

// A lease that expires only briefly interrupts nobody: produce requests are accepted, and answered after the renewal.
func TestLeaseThatLapsesForAMoment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lapsed atomic.Int32
		m := New(Options{Heartbeat: heartbeat, Session: session, Lapsed: func() { lapsed.Add(1) }, Logger: slog.New(slog.DiscardHandler)})
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		go m.watchLease(ctx)
		renew := func() {
			t.Helper()
			require.NoError(t, m.applyHeartbeatResponse(time.Now(), controller.HeartbeatAnswer{Known: true}))
		}
		if m.Serving() || m.Accepting(time.Time{}) || m.Await(ctx, notBacked) {
			t.Error("it serves before it has had a lease")
		}
		renew()
		<-time.After(session - heartbeat)
		if m.Serving() || !m.Accepting(time.Time{}) {
			t.Errorf("when the lease has just run out it serves: %t, and accepts: %t", m.Serving(), m.Accepting(time.Time{}))
		}
		awaited := make(chan bool, 1)
		go func() { awaited <- m.Await(ctx, notBacked) }()
		<-time.After(m.grace() / 2)
		renew()
		if !<-awaited || !m.Serving() {
			t.Error("Await does not return true after the renewal")
		}
		synctest.Wait()
		if told := lapsed.Load(); told > 0 {
			t.Errorf("Lapsed was called %d times", told)
		}
		<-time.After(session - heartbeat)
		require.NoError(t, m.applyHeartbeatResponse(time.Now(), controller.HeartbeatAnswer{Known: true, Fenced: true}))
		if m.Accepting(time.Time{}) || m.Await(ctx, notBacked) {
			t.Error("a broker that knows that it is fenced takes records")
		}
	})
}

// A late heartbeat response does not override a newer one.
func TestOlderAnswerDoesNotEndTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New(Options{Heartbeat: heartbeat, Session: session, Logger: slog.New(slog.DiscardHandler)})
		first := time.Now()
		<-time.After(heartbeat)
		for _, answer := range []struct {
			sent   time.Time
			fenced bool
		}{{time.Now(), false}, {first, true}} {
			require.NoError(t, m.applyHeartbeatResponse(answer.sent, controller.HeartbeatAnswer{Known: true, Fenced: answer.fenced}))
		}
		if !m.Serving() {
			t.Error("it does not serve")
		}
	})
}

// A lease that is not renewed is reported once, and Await stops waiting for it.
func TestLeaseThatHasRunOut(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		n := c.others()[0]
		for round := range int32(2) {
			c.expireLease(n)
			if n.member.Await(context.Background(), notBacked) {
				t.Error("it may answer without a lease")
			}
			if n.member.Accepting(time.Time{}) || n.member.Serving() {
				t.Error("it accepts what it cannot answer")
			}
			if !until(func() bool { return n.lapsed.Load() == round+1 }) {
				t.Errorf("Lapsed was called %d times", n.lapsed.Load())
			}
			if n.member.Await(context.Background(), notBacked) {
				t.Error("it may answer later without a lease")
			}
			c.w.isolate(n.id, false)
			if !until(n.member.Serving) || !n.member.Await(context.Background(), notBacked) {
				t.Error("it does not serve when it is heard again")
			}
		}
		c.expireLease(n)
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		if n.member.Await(ctx, notBacked) {
			t.Error("Await returns true with a cancelled context")
		}
	})
}

// A node that is cut off sends its clients away no sooner than the others can have elected new
// leaders, whenever the cut happens.
func TestOutOfTouchNodeHasBeenReplacedAsLeader(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		n, other := c.others()[0], c.others()[1]
		for part := range 8 {
			<-time.After(session + heartbeat*time.Duration(part)/8)
			c.w.isolate(n.id, true)
			cut := time.Now()
			for !n.member.OutOfTouch() {
				<-time.After(time.Millisecond)
			}
			if b := other.quorum.Image().Brokers.ByID(n.id); !b.Fenced {
				t.Errorf("cut off for %s, at %d/8 of a heartbeat, and not fenced", time.Since(cut), part)
			}
			c.w.isolate(n.id, false)
			if !until(n.member.Serving) || n.member.OutOfTouch() {
				t.Fatal("it is not in touch again")
			}
		}
	})
}

// A late answer renews the lease only from when its heartbeat was sent. So the next heartbeat must not wait for it.
func TestHeartbeatsOverlapWhileAnswersAreLate(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.w.dropResponses(KindHeartbeat, true)
		defer c.w.dropResponses(KindHeartbeat, false)
		before := c.w.arrived(KindHeartbeat)
		<-time.After(session)
		if each := (c.w.arrived(KindHeartbeat) - before) / len(c.others()); each < heartbeatsInFlightMax {
			t.Errorf("a broker has sent %d heartbeats in a session", each)
		}
	})
}
