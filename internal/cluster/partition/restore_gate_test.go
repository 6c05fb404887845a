package partition

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestGateWaitsForAppendsAndHoldsLaterOnesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Gate
		var closed, entered atomic.Bool
		want := func(isClosed, hasEntered bool) {
			t.Helper()
			synctest.Wait()
			if closed.Load() != isClosed || entered.Load() != hasEntered {
				t.Fatalf("Close has returned: %t; Enter has: %t", closed.Load(), entered.Load())
			}
		}
		g.Enter()
		go func() { g.Close(time.Second); closed.Store(true) }()
		want(false, false)
		go func() { g.Enter(); entered.Store(true); g.Leave() }()
		want(false, false)
		g.Leave()
		want(true, false)
		g.Open()
		want(true, true)
	})
}

// Neither a controller that goes away, nor one that asks again, nor an append that hangs keeps the gate closed.
func TestGateOpensByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Gate
		began := time.Now()
		g.Close(time.Second)
		g.Close(time.Hour)
		g.Enter()
		g.Close(time.Second)
		g.Leave()
		if took := time.Since(began); took != 2*time.Second {
			t.Errorf("took %s", took)
		}
	})
}
