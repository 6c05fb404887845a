//go:build linux

package faults

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"syscall"
	"time"

	"github.com/chronik/chronik/test/faults/cluster"
	"github.com/chronik/chronik/test/faults/history"
	"github.com/chronik/chronik/test/faults/plan"
)

// isController reports whether a node is one of the run's dedicated controllers.
func (s *injector) isController(n *cluster.Node) bool {
	return slices.Contains(s.cluster.Controllers, n)
}

// mayHitController reports whether a fault may have a dedicated controller as its victim. A controller has no partitions whose files
// could be damaged. The only controller can spare neither its disk nor its vote.
func (s *injector) mayHitController(k plan.Kind) bool {
	if k == plan.OldDisk || k == plan.LostDisk || k == plan.OneWayNoVote {
		return len(s.cluster.Controllers) > 1
	}
	return !k.DestroysData()
}

// endControllers stops or kills all dedicated controllers.
func (s *injector) endControllers(ctx context.Context, b activeFault, imp *impact) error {
	signal := oneOf(b.rng, syscall.SIGTERM, syscall.SIGKILL)
	ended, err := signalAll(s.cluster.Controllers, signal)
	if err != nil {
		return err
	}
	imp.effective, imp.what = ended > 0, fmt.Sprintf("%d %s", ended, signal)
	b.hold(ctx)
	return up(s.cluster.Controllers)
}

// awaitWork waits until the clients have begun and completed each kind of work since some time.
func (s *injector) awaitWork(ctx context.Context, since time.Duration) error {
	missing := map[history.Kind]bool{history.Produce: true, history.Read: true, history.Commit: true, history.Transaction: true}
	for seen := 0; ; {
		ops := s.history.Ops()
		for _, op := range ops[seen:] {
			if op.Began >= since && (op.Outcome == history.Acked || len(op.Records) > 0) {
				delete(missing, op.Kind)
			}
		}
		seen = len(ops)
		if len(missing) == 0 {
			return nil
		}
		if !sleepUntil(ctx, time.Now().Add(watchEvery)) {
			return fmt.Errorf("no client has completed an operation of the kinds %q", slices.Sorted(maps.Keys(missing)))
		}
	}
}
