package coordinator

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/platform/tuning"
)

// commitBackoff is the backoff after waiting for a commit has failed. A node that has lost its lease for a moment is
// still the leader afterwards.
const commitBackoff = 100 * time.Millisecond

// effectQueue carries out the effects of one loaded machine in order, each once everything written before it is
// committed. It has a goroutine only while effects are waiting.
type effectQueue struct {
	life    context.Context
	log     Log
	perform func(effect any)
	logger  *slog.Logger

	mu struct {
		sync.Mutex
		// Invariant: a goroutine runs if and only if queue is not empty.
		queue []pendingEffects
	}
}

// pendingEffects is the effects of one outcome.
type pendingEffects struct {
	effects []any
	after   model.Offset // the high watermark that they wait for
}

// add queues effects. If it starts a goroutine, it adds that to goroutines, which the caller must wait for.
func (q *effectQueue) add(next pendingEffects, goroutines *sync.WaitGroup) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.mu.queue = append(q.mu.queue, next)
	if len(q.mu.queue) == 1 {
		goroutines.Go(func() { q.run(next) })
	}
}

// run performs first, which heads the queue, and then the rest of the queue.
func (q *effectQueue) run(first pendingEffects) {
	tuning.GrowStack()
	for next, ok := first, true; ok; next, ok = q.pop() {
		if !q.awaitCommit(next.after) {
			return // the machine is discarded; the next one restarts the effects in Loaded
		}
		for _, effect := range next.effects {
			q.perform(effect)
		}
	}
}

// awaitCommit waits until the high watermark reaches end. It returns false if the machine is discarded first, since
// the record committed at that offset may then be another leader's.
func (q *effectQueue) awaitCommit(end model.Offset) bool {
	for {
		err := q.log.WaitCommitted(q.life, end)
		if q.life.Err() != nil {
			return false
		}
		if err == nil {
			return true
		}
		q.logger.Debug("coordinator's effects wait for a commit", "end", end, "error", err)
		if retry.Sleep(q.life, commitBackoff) != nil {
			return false
		}
	}
}

// pop removes the first entry of the queue, and returns the next.
func (q *effectQueue) pop() (pendingEffects, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.mu.queue = q.mu.queue[1:]
	if len(q.mu.queue) == 0 {
		q.mu.queue = nil
		return pendingEffects{}, false
	}
	return q.mu.queue[0], true
}
