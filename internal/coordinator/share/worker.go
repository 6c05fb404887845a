package share

import (
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
)

// retryBackoff is the backoff after a failed round.
const retryBackoff = 100 * time.Millisecond

// worker does one kind of slow work for a group's partitions, in rounds. Its goroutine runs only while a partition is
// due. The group's lock guards it.
type worker struct {
	round   func([]*sharePartition) (ok bool) // called without the lock
	due     map[*sharePartition]struct{}
	running bool
}

// addLocked adds a partition to the next round, and starts the goroutine if necessary.
func (w *worker) addLocked(sp *sharePartition) {
	if w.due == nil {
		w.due = make(map[*sharePartition]struct{})
	}
	w.due[sp] = struct{}{}
	if g := sp.group; !w.running {
		w.running = true
		g.manager.spawn(func() { w.run(g) })
	}
}

func (w *worker) run(g *group) {
	for ctx := g.manager.ctx; ctx.Err() == nil; {
		g.mu.Lock()
		due := slices.Collect(maps.Keys(w.due))
		clear(w.due)
		w.running = len(due) > 0
		g.mu.Unlock()
		if len(due) == 0 {
			return
		}
		if !w.round(due) {
			_ = retry.Sleep(ctx, retryBackoff)
		}
	}
}
