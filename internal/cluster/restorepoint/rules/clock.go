package rules

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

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
