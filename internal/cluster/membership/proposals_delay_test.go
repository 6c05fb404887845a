package membership

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/metadata/controller"
)

func TestISRChangesWaitForManyElections(t *testing.T) {
	f := func(want time.Duration, elections ...int) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			p := isrProposals{wake: make(chan struct{}, 1)}
			p.mu.changes = map[partitionKey]controller.ISRChange{{}: {}}
			for _, n := range elections {
				p.delayFor(n)
			}
			signal(p.wake)
			ctx, submitted := context.WithCancel(t.Context())
			began := time.Now()
			p.run(ctx, func(context.Context, []controller.ISRChange) { submitted() })
			if got := time.Since(began); got != want {
				t.Errorf("after %v elections, a change has waited for %v of virtual time, want %v", elections, got, want)
			}
		})
	}
	f(0)
	f(0, delayingElectionsMin-1)
	f(200*delayPerElection, 100, 100)
	f(proposalDelayMax, 100_000)
}

func TestAnUrgentISRChangeEndsTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := isrProposals{wake: make(chan struct{}, 1)}
		p.mu.changes = map[partitionKey]controller.ISRChange{}
		p.delayFor(1000)
		var submitted atomic.Int64
		go p.run(t.Context(), func(_ context.Context, changes []controller.ISRChange) { submitted.Add(int64(len(changes))) })
		f := func(c controller.ISRChange, urgent bool, want int64) {
			t.Helper()
			p.add(c, urgent)
			synctest.Wait()
			if got := submitted.Load(); got != want {
				t.Errorf("%d changes are submitted, want %d", got, want)
			}
		}
		f(controller.ISRChange{Partition: 0}, false, 0)
		f(controller.ISRChange{Partition: 1}, true, 2)
		f(controller.ISRChange{Partition: 2}, false, 2)
	})
}
