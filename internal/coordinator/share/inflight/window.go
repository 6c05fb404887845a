package inflight

import (
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/platform/timeout"
)

// Rules are the group's settings.
type Rules struct {
	LockDuration  time.Duration
	DeliveryLimit int
	// LocksMax limits the distance from the oldest unfinished record to the newest delivered one. With a back-off it
	// limits the number of unfinished records instead, so that delivery goes on past those that wait.
	LocksMax    int
	Renew       bool
	DeadLetters bool
	Backoff     settings.Backoff
	Delay       time.Duration // the age below which a batch is not delivered
}

// Counts are numbers of records, by what has happened to them.
type Counts struct {
	Delivered, Redelivered                int64 // the former include the latter
	Accepted, Released, Rejected, Renewed int64
	Expired                               int64 // their lock ran out
	Exhausted                             int64 // they reached the delivery limit
	Deleted                               int64 // the log lost them between two deliveries
}

// Add adds other to c.
func (c *Counts) Add(other Counts) {
	c.Delivered += other.Delivered
	c.Redelivered += other.Redelivered
	c.Accepted += other.Accepted
	c.Released += other.Released
	c.Rejected += other.Rejected
	c.Renewed += other.Renewed
	c.Expired += other.Expired
	c.Exhausted += other.Exhausted
	c.Deleted += other.Deleted
}

// spanState is the state that all records of a span share.
type spanState struct {
	state      sharestate.DeliveryState
	deliveries int16
	rejected   bool            // in state Archiving: a consumer has rejected it, as opposed to the delivery limit
	owner      string          // the member that has acquired an Available record, or empty
	lock       timeout.Timeout // of that member; otherwise zero
	until      time.Time       // without an owner: the end of the back-off, or zero
}

func (f *spanState) unowned() bool { return f.state == sharestate.Available && f.owner == "" }

func (f *spanState) free() bool { return f.unowned() && f.until.IsZero() }

func (f *spanState) waiting() bool { return f.unowned() && !f.until.IsZero() }

func (f *spanState) final() bool {
	return f.state == sharestate.Acknowledged || f.state == sharestate.Archived
}

// span is the offsets [first, end).
type span struct {
	first, end model.Offset
	spanState
	changed Ticket // the ticket of its last change that must be stored
}

func (s *span) length() int64 { return int64(s.end - s.first) }

// Window is the records between the oldest unfinished one and the newest delivered one. It keeps
// ranges, so its cost does not grow with the number of records.
//
// Invariants, which Check verifies:
//
//  1. The spans cover [start, end) in order, and none is empty.
//  2. The first span is not final, and neighbours differ.
//  3. Only an Available span that was delivered has an owner, or waits.
//  4. No ticket is newer than latest.
//  5. The stored state has room for the spans, even if each unfinished record becomes one.
type Window struct {
	Counts Counts

	rules       Rules
	key         sharestate.Key
	stateEpoch  int32
	leaderEpoch model.LeaderEpoch
	start, end  model.Offset
	spans       []span
	young       youngBatch
	// finished counts the offsets of the final spans, and finishedSpans those spans, as of the last normalize.
	finished      model.Offset
	finishedSpans int

	latest, committed Ticket
	taken             Write     // the newest write that Unwritten has returned, without its state
	confirmed         time.Time // when the newest committed write was taken
	holdAcksUntil     time.Time
}

// New returns a window that continues from the stored state, whose LeaderEpoch is this leader's. initial is the start
// offset if none is stored. now must not be earlier than the response to the read. Records that were
// delivered before start their back-off anew, so a retry may be late but never early.
func New(now time.Time, stored sharestate.State, initial model.Offset, rules Rules) *Window {
	w := &Window{rules: rules, key: stored.Key, stateEpoch: stored.StateEpoch, leaderEpoch: stored.LeaderEpoch, start: stored.Start}
	switch {
	case stored.Start == sharestate.NoStart:
		w.start = initial
	case stored.LeaderEpoch > 0:
		w.holdAcksUntil = now.Add(ackHold)
	}
	w.end = w.start
	for _, b := range stored.Batches {
		spans := w.cut(b.First, b.Last+1)
		for i := range spans {
			// The cause is not stored. Below the delivery limit it can only have been a rejection.
			rejected := b.State == sharestate.Archiving && int(b.Deliveries) < rules.DeliveryLimit
			spans[i].spanState = spanState{state: b.State, deliveries: b.Deliveries, rejected: rejected}
			if b.State == sharestate.Available && b.Deliveries > 0 {
				w.backOff(&spans[i], now)
			}
		}
	}
	w.normalize()
	w.latest = FirstTicket
	return w
}

// Start is the offset below which all records are finished.
func (w *Window) Start() model.Offset { return w.start }

// find returns the index of the first span that ends after the offset.
func (w *Window) find(o model.Offset) int {
	return sort.Search(len(w.spans), func(i int) bool { return w.spans[i].end > o })
}

// cut returns spans that cover exactly [first, end), except for offsets below the start. The window grows to end. The
// caller changes the spans, and calls normalize at the end of its event.
func (w *Window) cut(first, end model.Offset) []span {
	if end <= max(first, w.start) {
		return nil
	}
	if end > w.end {
		w.spans = append(w.spans, span{first: w.end, end: end})
		w.end = end
	}
	from := w.split(first)
	to := w.split(end)
	return w.spans[from:to]
}

// split lets a span begin at the offset, and returns its index.
func (w *Window) split(at model.Offset) int {
	i := w.find(at)
	if i == len(w.spans) || w.spans[i].first >= at {
		return i
	}
	w.spans = slices.Insert(w.spans, i, w.spans[i])
	w.spans[i].end, w.spans[i+1].first = at, at
	return i + 1
}

// become changes a span's state, and ends its lock.
func (w *Window) become(s *span, state sharestate.DeliveryState) {
	s.spanState = spanState{state: state, deliveries: s.deliveries}
	if s.final() && w.rules.backsOff() {
		s.state, s.deliveries = sharestate.Archived, finishedDeliveries
	}
	s.changed = w.Touch()
}

// normalize moves the start past finished records, and merges adjacent spans with the same state.
func (w *Window) normalize() {
	kept := w.spans[:0]
	w.finished, w.finishedSpans = 0, 0
	for _, s := range w.spans {
		switch last := len(kept) - 1; {
		case last < 0 && s.final():
			w.start = s.end
			continue
		case last >= 0 && kept[last].spanState == s.spanState:
			kept[last].end, kept[last].changed = s.end, max(kept[last].changed, s.changed)
		default:
			kept = append(kept, s)
			if s.final() {
				w.finishedSpans++
			}
		}
		if s.final() {
			w.finished += s.end - s.first
		}
	}
	clear(w.spans[len(kept):])
	w.spans = kept
}

// Check returns an error if an invariant is broken.
func (w *Window) Check() error {
	next := w.start
	for i, s := range w.spans {
		switch {
		case s.first != next, s.end <= s.first:
			return fmt.Errorf("span %+v is empty or does not begin at %d", s, next)
		case i == 0 && s.final(), i > 0 && s.spanState == w.spans[i-1].spanState:
			return fmt.Errorf("span %+v should have been dropped or joined", s)
		case (s.owner != "" || !s.until.IsZero()) && (s.state != sharestate.Available || s.deliveries == 0):
			return fmt.Errorf("span %+v cannot have an owner or wait", s)
		case s.changed > w.latest:
			return fmt.Errorf("span %+v is newer than ticket %d", s, w.latest)
		}
		next = s.end
	}
	if next != w.end || w.committed > w.latest {
		return fmt.Errorf("spans end at %d of %d, ticket %d of %d is committed", next, w.end, w.committed, w.latest)
	}
	if most := int(w.end-w.start-w.finished) + w.finishedSpans; most > sharestate.BatchesMax {
		return fmt.Errorf("the window may come to have %d spans", most)
	}
	return nil
}
