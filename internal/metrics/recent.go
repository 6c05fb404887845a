package metrics

import (
	"time"

	"github.com/chronik/chronik/internal/histogram"
)

// recentMin is the shortest time that quantiles and rates cover.
const recentMin = time.Minute

// past keeps what was counted until two earlier scrapes. The older one is more than recentMin old;
// how much more depends on how often there are scrapes. Until there is one so old, it is the zero T.
type past[T any] struct {
	older, newer     T
	olderAt, newerAt time.Time
}

// before takes all that has been counted until now, and returns the older counts with their time.
func (p *past[T]) before(counts T, now time.Time) (T, time.Time) {
	switch {
	case p.newerAt.IsZero():
		p.newer, p.newerAt = counts, now
	case now.Sub(p.newerAt) >= recentMin:
		*p = past[T]{older: p.newer, olderAt: p.newerAt, newer: counts, newerAt: now}
	}
	return p.older, p.olderAt
}

// recent turns a histogram that counts since the start into one of the last minutes. The zero
// recent covers the time since the start.
type recent struct{ past[histogram.Snapshot] }

// of returns what was counted recently, given all that has been counted until now.
func (r *recent) of(s histogram.Snapshot, now time.Time) histogram.Snapshot {
	older, _ := r.before(s, now)
	return s.Since(older)
}
