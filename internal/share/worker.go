package share

import (
	"maps"
	"slices"
	"time"
)

// retryPause lies between a round that has failed and the next.
const retryPause = 100 * time.Millisecond

// worker does one kind of slow work for a group's queues, in rounds. Its goroutine runs only while
// a queue is due. The group's lock guards it.
type worker struct {
	round   func([]*queue) (ok bool) // called without the lock
	due     map[*queue]struct{}
	running bool
}

// addLocked puts the queue into the next round.
func (w *worker) addLocked(q *queue) {
	if w.due == nil {
		w.due = make(map[*queue]struct{})
	}
	w.due[q] = struct{}{}
	if g := q.group; !w.running {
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
			select {
			case <-time.After(retryPause):
			case <-ctx.Done():
			}
		}
	}
}
