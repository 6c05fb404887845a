package share

import (
	"errors"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/share/inflight"
)

// queue is one partition as one group reads it, in one leader epoch: Kafka's share partition.
//
//	loading ──the state is read──▶ serving ──fenced, replaced, or unused──▶ dropped
type queue struct {
	group *group
	key   sharestate.Key
	log   Log
	epoch model.LeaderEpoch

	// reading is held from choosing records to locking them. Without it, fetches that wake
	// together would all read the same batches.
	reading sync.Mutex

	window  *inflight.Window // nil while it is loading
	dropped error            // why; nil before
	// readers are the sessions that fetch from it. Each waits for its ticket before it gets
	// records: the group may have been empty, and its offsets altered, since the state was read.
	readers map[*session]inflight.Ticket
	expiry  *time.Timer
	expires time.Time // when expiry fires; zero: it does not
}

// queueLocked returns the queue of a partition that this node leads, and has it loaded if it is new.
func (g *group) queueLocked(key sharestate.Key, log Log, epoch model.LeaderEpoch) *queue {
	if q := g.queues[key]; q != nil {
		if q.log == log && q.epoch >= epoch {
			return q
		}
		q.dropLocked(errReplaced)
	}
	q := &queue{group: g, key: key, log: log, epoch: epoch, readers: make(map[*session]inflight.Ticket)}
	g.queues[key] = q
	g.storing.addLocked(q)
	return q
}

func (q *queue) servingLocked() bool { return q.window != nil && q.dropped == nil }

// changeLocked gives the window an event, if the queue is serving, and does what follows from it.
func (q *queue) changeLocked(event func(*inflight.Window)) {
	if !q.servingLocked() {
		return
	}
	w := q.window
	before, _, had := w.Next(&inflight.Claim{RecordsMax: 1})
	w.Rules = q.group.rulesLocked()
	event(w)
	if after, _, has := w.Next(&inflight.Claim{RecordsMax: 1}); has && (!had || after < before) {
		q.wakeLocked()
	}
	if w.Counts != (inflight.Counts{}) {
		q.group.manager.count(func(s *Stats) { s.Add(w.Counts) })
		w.Counts = inflight.Counts{}
	}
	if !w.Clean() {
		q.group.storing.addLocked(q)
	}
	q.armLocked()
	q.maybeDropLocked()
}

func (q *queue) wakeLocked() {
	for s := range q.readers {
		s.wakeLocked()
	}
}

// armLocked sets the timer for the first lock. Most locks end by an acknowledgement, so the timer
// is never moved to a later time: it fires in vain, and is set again.
func (q *queue) armLocked() {
	first, ok := q.window.Deadline()
	if !ok || !q.expires.IsZero() && !first.Before(q.expires) {
		return
	}
	q.expires = first
	if q.expiry == nil {
		q.expiry = time.AfterFunc(time.Until(first), q.expire)
		return
	}
	q.expiry.Reset(time.Until(first))
}

func (q *queue) expire() {
	q.group.mu.Lock()
	defer q.group.unlock()
	q.expires = time.Time{}
	q.changeLocked(func(w *inflight.Window) { w.Expire(time.Now()) })
}

// maybeDropLocked drops a queue that nobody reads, once the stored state has all that it knows.
func (q *queue) maybeDropLocked() {
	if w := q.window; len(q.readers) == 0 && (w == nil || w.Clean() && w.Locked() == 0 && len(w.Letters()) == 0) {
		q.dropLocked(errReplaced)
	}
}

// retryLocked gives the queue to a worker again, unless its partition has another leader or is gone.
func (q *queue) retryLocked(w *worker) {
	switch {
	case q.dropped != nil:
	case q.log.State().LeaderEpoch != q.epoch, errors.Is(q.log.CheckLeader(q.epoch), partition.ErrClosed):
		q.dropLocked(errReplaced)
	default:
		w.addLocked(q)
	}
}

func (q *queue) dropLocked(why error) {
	if q.dropped != nil {
		return
	}
	q.dropped = why
	delete(q.group.queues, q.key)
	if q.expiry != nil {
		q.expiry.Stop()
	}
	q.wakeLocked()
	q.group.progressedLocked()
}
