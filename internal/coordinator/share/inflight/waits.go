package inflight

import (
	"math"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
)

// This file has the two reasons why an available record is not delivered yet: the back-off after a failed delivery, and
// the group's fixed delay. Neither is stored.

const (
	// spansMax bounds the spans that a window with back-off can come to have. The stored state has room for 32768.
	spansMax = 30_000
	// finishedDeliveries replaces the delivery count of finished records under back-off, where all of them are Archived.
	// Any number of them may lie behind a waiting record, so they must merge into one span. They also merge in the stored
	// state, which keeps the greatest count.
	finishedDeliveries = math.MaxInt16
	// A delayed batch is looked at again a fiftieth of the delay after it is due, and at most delaySlackMax after. That
	// keeps a steady stream of small batches from causing one read each.
	delaySlackDivisor = 50
	delaySlackMax     = 100 * time.Millisecond
)

// youngBatch is the first batch that Rules.Delay holds back. Nothing is delivered from its offset on.
type youngBatch struct {
	offset model.Offset
	until  time.Time // zero if no batch is held back
}

func (r *Rules) backsOff() bool { return r.Backoff.First > 0 }

// SetRules replaces the rules. Records that are already waiting get the new back-off and delay.
func (w *Window) SetRules(rules Rules) {
	if rules.Delay != w.rules.Delay {
		w.young = youngBatch{}
	}
	if old := w.rules.Backoff; rules.Backoff != old {
		for i := range w.spans {
			if s := &w.spans[i]; s.waiting() {
				s.until = s.until.Add(rules.Backoff.After(int(s.deliveries)) - old.After(int(s.deliveries)))
			}
		}
		defer w.normalize()
	}
	w.rules = rules
}

// backOff lets an available span wait for its next delivery. The wait starts at failed; there is none if that is zero.
func (w *Window) backOff(s *span, failed time.Time) {
	if w.rules.backsOff() && !failed.IsZero() {
		s.until = failed.Add(w.rules.Backoff.After(int(s.deliveries)))
	}
}

// holdBack reports whether a batch has free records at or after from that are too young, and then stops delivery there.
func (w *Window) holdBack(now time.Time, b Batch, from model.Offset) bool {
	if w.rules.Delay == 0 {
		return false
	}
	first, _, _ := w.freeRun(from)
	due := time.UnixMilli(int64(b.Timestamp)).Add(w.rules.Delay)
	if first > b.Last || !due.After(now) {
		return false
	}
	w.young = youngBatch{first, due.Add(min(w.rules.Delay/delaySlackDivisor, delaySlackMax))}
	return true
}

// PassRetries lets a claim go on at an offset, or at the first record that was never delivered if that comes earlier. It
// reports whether that is beyond first, which Next has returned. Retries that cannot be read yet then hold up no others.
func (w *Window) PassRetries(c *Claim, first, to model.Offset) bool {
	to = min(to, w.end)
	if !w.rules.backsOff() || to <= first {
		return false
	}
	c.from = to
	return true
}

// HasRetries reports whether New would start waits if it were given this window's stored state.
func (w *Window) HasRetries() bool {
	for i := 0; w.rules.backsOff() && i < len(w.spans); i++ {
		if s := &w.spans[i]; s.state == sharestate.Available && s.deliveries > 0 {
			return true
		}
	}
	return false
}

// ResumeWaits replaces the waits that New has started by those of the window that stored the state, which was clean and
// had no locks. It does nothing if the partition has had another leader since, or the offsets were altered.
func (w *Window) ResumeWaits(now time.Time, previous *Window) {
	if w.stateEpoch != previous.stateEpoch || w.leaderEpoch != previous.leaderEpoch {
		return
	}
	rules := w.rules
	w.rules, w.start, w.end, w.spans = previous.rules, previous.start, previous.end, slices.Clone(previous.spans)
	for i := range w.spans {
		w.spans[i].changed = 0
	}
	w.SetRules(rules)
	w.Expire(now)
}

// Spans returns the number of spans, to which the window's memory is proportional.
func (w *Window) Spans() int { return cap(w.spans) }
