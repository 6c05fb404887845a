//go:build linux

package disk

import (
	"testing"
	"time"
)

// Fsyncs queue up behind each other, and none outlasts the stall.
func TestAStalledDiskServesOneSyncAtATime(t *testing.T) {
	const ms = time.Millisecond
	began := time.Now()
	s := stall{Each: 200 * ms, end: began.Add(1000 * ms)}
	for _, c := range []struct{ at, takes time.Duration }{
		{0, 200 * ms}, {50 * ms, 350 * ms}, {700 * ms, 200 * ms}, {800 * ms, 200 * ms}, {1000 * ms, 0},
	} {
		if got := s.enqueue(began.Add(c.at)); got != c.takes {
			t.Errorf("an fsync at %s takes %s, want %s", c.at, got, c.takes)
		}
	}
	if got := s.count(); got != 4 {
		t.Errorf("%d were delayed", got)
	}
}

// A spared fsync still waits for the slow one before it.
func TestAThrottledDiskStallsAfterSomeSyncs(t *testing.T) {
	const ms = time.Millisecond
	began := time.Now()
	s := stall{Each: 40 * ms, Spared: 2, end: began.Add(time.Second)}
	for _, c := range []struct{ at, takes time.Duration }{
		{0, 0}, {0, 0}, {0, 40 * ms}, {10 * ms, 30 * ms}, {50 * ms, 0}, {60 * ms, 40 * ms},
	} {
		if got := s.enqueue(began.Add(c.at)); got != c.takes {
			t.Errorf("an fsync at %s takes %s, want %s", c.at, got, c.takes)
		}
	}
}
