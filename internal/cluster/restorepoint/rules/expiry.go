package rules

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// expirySteps is the number of steps in which the points of one retention period expire.
const expirySteps = 32

// History lists some of the committed restore points, oldest first, and ends with the newest. Only these become the oldest
// kept point: a listing could not tell which points were committed, and a list of all would make each point large.
//
// Invariant: each committed point is in it, or is followed by one that is at most a step later.
type History []meta.RestorePoint

// With returns the history after a new point, without the points before the oldest kept one.
func (h History) With(newest, oldest meta.RestorePoint, retention time.Duration) History {
	next := slices.DeleteFunc(slices.Clone(h), func(p meta.RestorePoint) bool { return p.Time < oldest.Time })
	if n := len(next); n >= 2 && int64(newest.Time-next[n-2].Time) <= retention.Milliseconds()/expirySteps {
		next = next[:n-1]
	}
	return append(next, newest)
}

// Oldest returns the oldest point to keep, given the present one: the newest that is as old as the retention, so that any
// time within the retention can be restored. It never goes back.
func (h History) Oldest(present meta.RestorePoint, now model.Timestamp, retention time.Duration) meta.RestorePoint {
	for _, p := range h {
		if present.Key == "" || p.Time > present.Time && Expired(p, now, retention) {
			present = p
		}
	}
	return present
}

// Expired reports whether a point is as old as the retention.
func Expired(p meta.RestorePoint, now model.Timestamp, retention time.Duration) bool {
	return int64(now-p.Time) >= retention.Milliseconds()
}
