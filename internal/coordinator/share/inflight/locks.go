package inflight

import (
	"cmp"
	"time"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
)

// Deadline returns when Expire has to be called next for a lock, back-off or delay; false if there is none.
func (w *Window) Deadline() (first time.Time, ok bool) {
	first, ok = w.young.until, !w.young.until.IsZero()
	for i := range w.spans {
		s := &w.spans[i]
		if due := cmp.Or(s.lock.Due(), s.until); !due.IsZero() && (!ok || due.Before(first)) {
			first, ok = due, true
		}
	}
	return first, ok
}

// Locked counts the records that members hold.
func (w *Window) Locked() (records int64) {
	for i := range w.spans {
		if s := &w.spans[i]; s.owner != "" {
			records += s.length()
		}
	}
	return records
}

// Expire releases the records whose locks have ended, and frees those whose back-off or delay has.
func (w *Window) Expire(now time.Time) {
	for i := range w.spans {
		switch s := &w.spans[i]; {
		case s.waiting() && !s.until.After(now):
			s.until = time.Time{}
		case s.owner != "" && s.lock.Expired(now):
			w.Counts.Expired += s.length()
			w.release(s, now)
		}
	}
	if !w.young.until.After(now) {
		w.young = youngBatch{}
	}
	w.normalize()
}

// ReleaseAll releases the records of a member whose session has ended. lost is when its connection broke, and
// the records back off from then. It is zero if the member has closed the session.
func (w *Window) ReleaseAll(member string, lost time.Time) {
	for i := range w.spans {
		if s := &w.spans[i]; s.owner == member {
			w.Counts.Released += s.length()
			w.release(s, lost)
		}
	}
	w.normalize()
}

// release makes a span available again, or archives it if it has reached the delivery limit.
func (w *Window) release(s *span, failed time.Time) {
	if int(s.deliveries) < w.rules.DeliveryLimit {
		w.become(s, sharestate.Available)
		w.backOff(s, failed)
		return
	}
	w.Counts.Exhausted += s.length()
	w.stopDelivery(s, false)
}
