package groups

import (
	"math"
	"time"

	"github.com/chronik/chronik/internal/bench/measure"
	"github.com/chronik/chronik/internal/bench/result"
)

// stopwatch measures from when it is made until it is stopped. It may be used concurrently.
type stopwatch struct {
	began     time.Time
	window    *measure.Window
	collector *measure.Collector
	recorder  *measure.Recorder
}

func newStopwatch() *stopwatch {
	w := &stopwatch{began: time.Now(), window: measure.NewWindow(0, math.MaxInt64)}
	w.collector = measure.NewCollector(w.window)
	w.recorder = w.collector.Recorder()
	return w
}

// done counts something of so many bytes that was due at a time, and has happened now.
func (w *stopwatch) done(due time.Time, bytes int) {
	now := time.Since(w.began)
	w.recorder.Done(min(due.Sub(w.began), now), now, bytes)
}

// stop writes what was measured into a result, as its only side.
func (w *stopwatch) stop(found *result.Result, side string) {
	w.window.Cut(time.Since(w.began))
	found.Started, found.Seconds = w.began, w.window.Length().Seconds()
	found.Sides = []result.Side{w.collector.Side(side)}
}
