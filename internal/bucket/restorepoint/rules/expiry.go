package rules

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// ExpirySteps is the granularity of expiry: points expire in steps of the retention divided by ExpirySteps.
const ExpirySteps = 32

// History is a sample of the committed restore points, oldest first, and always ends with the newest. The oldest kept
// point is chosen from it, because a listing of the store does not show which points were committed. Every point stores
// the history, so a complete list would be too large.
//
// Invariant: each kept point is in the history, or is followed by an entry that is at most one expiry step later. With
// a retention of 32 hours, the history has about one entry per hour.
type History []meta.RestorePoint

// With returns a copy of the history with newest added and the points before oldest removed. newest replaces the last
// entry if the invariant allows. It also replaces entries with a later time, which are from a clock that was ahead, so
// those points expire with newest.
func (h History) With(newest, oldest meta.RestorePoint, retention time.Duration) History {
	next := slices.DeleteFunc(slices.Clone(h.from(oldest, newest.Time)), func(p meta.RestorePoint) bool { return p.Time > newest.Time })
	if n := len(next); n >= 2 && int64(newest.Time-next[n-2].Time) <= retention.Milliseconds()/ExpirySteps {
		next = next[:n-1]
	}
	return append(next, newest)
}

// Oldest returns the oldest point to keep. That is the newest expired point, so that every time within the retention
// has a point at or before it. The result is never older than present, the current oldest kept point.
func (h History) Oldest(present meta.RestorePoint, now model.Timestamp, retention time.Duration) meta.RestorePoint {
	for _, p := range h.from(present, now) {
		newerAndExpired := p != present && Expired(p, now, retention)
		if present.Key == "" || newerAndExpired {
			present = p
		}
	}
	return present
}

// from returns the entries that were not written before oldest.
func (h History) from(oldest meta.RestorePoint, now model.Timestamp) History {
	if i := slices.Index(h, oldest); i >= 0 {
		return h[i:]
	}
	if oldest.Time > now { // With has replaced it, and has removed the entries before it
		return h
	}
	return slices.DeleteFunc(slices.Clone(h), func(p meta.RestorePoint) bool { return p.Time < oldest.Time })
}

// Expired reports whether a point is at least as old as the retention.
func Expired(p meta.RestorePoint, now model.Timestamp, retention time.Duration) bool {
	return int64(now-p.Time) >= retention.Milliseconds()
}

// skewMax is the greatest difference between two clocks that is not taken for a jump.
const skewMax = model.Timestamp(time.Minute / time.Millisecond)

// PointTime returns the time of the point that follows newest, for a round that began at began. Times increase strictly
// although controllers' clocks differ a little. After a clock that was far ahead they go back, so only generations order
// points.
func PointTime(began model.Timestamp, newest meta.RestorePoint) model.Timestamp {
	if newest.Time > began+skewMax {
		return began
	}
	return max(began, newest.Time+1)
}

// ExpiryClock gives the time by which points expire. It ignores a forward jump of the wall clock for one retention. By
// then the points from before the jump are due, and those from after it are not, whichever reading was right. It cannot
// see a jump before its first reading. The zero value is ready for use.
type ExpiryClock struct {
	first time.Time
	// offset is the wall clock minus the monotonic clock, and trusted the monotonic time when that last held.
	offset  model.Timestamp
	trusted time.Duration
	// watched is the point that Expired was last asked about, first at watchedSince.
	watched      meta.RestorePoint
	watchedSince time.Time
}

// Now converts a result of time.Now, which has both a wall and a monotonic reading.
func (c *ExpiryClock) Now(now time.Time, retention time.Duration) model.Timestamp {
	if c.first.IsZero() {
		c.first, c.offset = now, model.TimestampOf(now)
	}
	return c.read(model.TimestampOf(now), now.Sub(c.first), retention)
}

func (c *ExpiryClock) read(wall model.Timestamp, monotonic, retention time.Duration) model.Timestamp {
	elapsed := model.Timestamp(monotonic.Milliseconds())
	if wall <= c.offset+elapsed+skewMax || monotonic-c.trusted >= retention {
		c.offset, c.trusted = wall-elapsed, monotonic
	}
	return c.offset + elapsed
}

// Expired reports whether the last point, which no other will follow, has expired. One whose time lies ahead expires a
// retention after the first call for it.
func (c *ExpiryClock) Expired(last meta.RestorePoint, now time.Time, retention time.Duration) bool {
	if c.watched != last {
		c.watched, c.watchedSince = last, now
	}
	return Expired(last, c.Now(now, retention), retention) || now.Sub(c.watchedSince) >= retention
}
