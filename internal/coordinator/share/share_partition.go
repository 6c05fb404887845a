package share

import (
	"errors"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator/share/inflight"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
)

// sharePartition is one partition as one share group consumes it, in one leader epoch.
//
//	loading ──the state is read──▶ serving ──fenced, replaced or unused──▶ dropped
type sharePartition struct {
	group *group
	key   sharestate.Key
	log   Log
	epoch model.LeaderEpoch

	// reading is held from choosing records to locking them. Without it, fetches that wake
	// together would all read the same batches.
	reading sync.Mutex

	window  *inflight.Window // nil while it is loading
	dropped error            // the reason why it was dropped, or nil
	// sessions are the sessions that fetch from it. Each waits for its ticket to be committed before it gets records:
	// the group may have been empty, and its offsets altered, since the state was read.
	sessions map[*session]inflight.Ticket
	expiry   *time.Timer
	expires  time.Time // when expiry fires; zero if it is not set
}

// partitionLocked returns the share partition for a partition that this node leads, and starts loading it if it is new.
func (g *group) partitionLocked(key sharestate.Key, log Log, epoch model.LeaderEpoch) *sharePartition {
	if sp := g.partitions[key]; sp != nil {
		if sp.log == log && sp.epoch >= epoch {
			return sp
		}
		sp.dropLocked(errReplaced)
	}
	sp := &sharePartition{group: g, key: key, log: log, epoch: epoch, sessions: make(map[*session]inflight.Ticket)}
	g.partitions[key] = sp
	g.storing.addLocked(sp)
	return sp
}

func (sp *sharePartition) servingLocked() bool { return sp.window != nil && sp.dropped == nil }

// changeLocked runs an event on the window, if the partition is serving. Then it wakes fetches, updates the metrics,
// and schedules the write and the timer.
func (sp *sharePartition) changeLocked(event func(*inflight.Window)) {
	if !sp.servingLocked() {
		return
	}
	w := sp.window
	before, _, had := w.Next(&inflight.Claim{RecordsMax: 1})
	w.SetRules(sp.group.rulesLocked())
	event(w)
	if after, _, has := w.Next(&inflight.Claim{RecordsMax: 1}); has && (!had || after < before) {
		sp.wakeLocked()
	}
	if w.Counts != (inflight.Counts{}) {
		sp.group.manager.count(func(s *Stats) { s.Add(w.Counts) })
		if w.Counts.Exhausted > 0 && discards(sp.group.valuesLocked()) {
			sp.group.manager.countDiscards(sp.group.id, w.Counts.Exhausted)
		}
		w.Counts = inflight.Counts{}
	}
	if !w.Clean() {
		sp.group.storing.addLocked(sp)
	}
	sp.armLocked()
	sp.maybeDropLocked()
}

func (sp *sharePartition) wakeLocked() {
	for s := range sp.sessions {
		s.wakeLocked()
	}
}

// armLocked sets the timer for the first lock or wait to end. Most locks end by an acknowledgement, so the timer is never
// moved to a later time: it fires without effect, and is set again.
func (sp *sharePartition) armLocked() {
	first, ok := sp.window.Deadline()
	if !ok || !sp.expires.IsZero() && !first.Before(sp.expires) {
		return
	}
	sp.expires = first
	if sp.expiry == nil {
		sp.expiry = time.AfterFunc(time.Until(first), sp.expire)
		return
	}
	sp.expiry.Reset(time.Until(first))
}

func (sp *sharePartition) expire() {
	sp.group.mu.Lock()
	defer sp.group.unlock()
	sp.expires = time.Time{}
	sp.changeLocked(func(w *inflight.Window) { w.Expire(time.Now()) })
}

// maybeDropLocked drops a partition that no session fetches from, once all its state is stored.
func (sp *sharePartition) maybeDropLocked() {
	if w := sp.window; len(sp.sessions) == 0 && (w == nil || w.Clean() && w.Locked() == 0 && len(w.Letters()) == 0) {
		if sp.servingLocked() && w.HasRetries() {
			sp.group.manager.keepIdle(sp)
		}
		sp.dropLocked(errReplaced)
	}
}

// retryLocked gives the partition to a worker again, unless it has another leader or is deleted.
func (sp *sharePartition) retryLocked(w *worker) {
	switch {
	case sp.dropped != nil:
	case sp.log.State().LeaderEpoch != sp.epoch, errors.Is(sp.log.CheckLeader(sp.epoch), partition.ErrClosed):
		sp.dropLocked(errReplaced)
	default:
		w.addLocked(sp)
	}
}

// dropLocked takes the partition out of service. Waiting requests get why as their error.
func (sp *sharePartition) dropLocked(why error) {
	if sp.dropped != nil {
		return
	}
	sp.dropped = why
	delete(sp.group.partitions, sp.key)
	if sp.expiry != nil {
		sp.expiry.Stop()
	}
	sp.wakeLocked()
	sp.group.progressedLocked()
}
