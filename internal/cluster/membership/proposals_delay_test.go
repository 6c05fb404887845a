package membership

import (
	"context"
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
