package load

import (
	"context"
	"sync/atomic"
	"time"
)

// lateMax is how long after the end of the window a record that was due within it may still be sent.
const lateMax = time.Second

// schedule decides when records are due. With a rate they are due at fixed times, regardless of earlier records (an open
// loop), so that a stall shows in the latency of every record that it delays. Without a rate, a record is due whenever a
// sender is free. It is safe for concurrent use.
type schedule struct {
	*timekeeper
	rate   float64 // records per second; 0 means unlimited
	next   atomic.Int64
	unsent atomic.Int64

	limit  int64        // Plan.Records
	issued atomic.Int64 // counted only with a limit
}

// newTimer returns a stopped timer for nextDue.
func newTimer() *time.Timer {
	t := time.NewTimer(time.Hour)
	t.Stop()
	return t
}

// nextDue waits until a record is due and returns its due time, or false after the end of the window. With a rate, it skips
// records of the warm-up that are still unsent at its end, and counts as unsent those of the window that are more than
// lateMax late.
func (t *schedule) nextDue(timer *time.Timer) (due time.Duration, ok bool) {
	if t.limit > 0 && t.issued.Add(1) > t.limit {
		return 0, false
	}
	if t.rate == 0 {
		now := t.now()
		return now, now < t.window.End()
	}
	for {
		due := time.Duration(float64(t.next.Add(1)-1) / t.rate * float64(time.Second))
		if due >= t.window.End() {
			return 0, false
		}
		now := t.now()
		switch {
		case due > now:
			timer.Reset(due - now)
			select {
			case <-timer.C:
			case <-t.ended:
				timer.Stop()
				if due >= t.window.End() {
					return 0, false
				}
			}
		case due < t.window.Start() && now >= t.window.Start():
			continue
		case now >= t.window.End()+lateMax:
			t.unsent.Add(1)
			continue
		}
		return due, true
	}
}

// afterFailure is called by a sender whose record has failed. It waits briefly, or ends a schedule that has a limit.
func (t *schedule) afterFailure(ctx context.Context) {
	if t.limit > 0 {
		t.issued.Store(t.limit)
		return
	}
	t.backOff(ctx)
}
