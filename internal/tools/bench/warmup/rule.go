package warmup

import (
	"math"
	"slices"
	"time"
)

const (
	// DefaultMin is the usual minimum of a warm-up. Three brokers on two cores need almost all of it.
	DefaultMin = 3 * time.Minute
	// RateChangeMax is the share by which the rates of two windows may differ.
	RateChangeMax = 0.1
	// CompilingMax is the share of a window in which a JVM may be compiling. It never stops altogether, and the time includes the
	// compiler's waits for a core.
	CompilingMax = 0.1
)

// Rule says when a warm-up is over.
type Rule struct {
	Min, Max time.Duration
	// Window is the time over which rounds are averaged. A window has whole rounds, at least one.
	Window time.Duration
}

// AtLeast returns the usual rule for a minimum time. With DefaultMin, it has windows of 30 s, and gives up after nine minutes.
func AtLeast(minimum time.Duration) Rule {
	return Rule{Min: minimum, Max: 3 * minimum, Window: minimum / 6}
}

// Settled reports whether Min has passed, the last window has the rate of the one before it, and the compilers were idle in it.
func (r Rule) Settled(points []Point) bool {
	last, earlier, whole := r.lastWindow(points)
	if !whole || points[len(points)-1].Seconds < r.Min.Seconds() {
		return false
	}
	previous, _, whole := r.lastWindow(earlier)
	return whole && last.rate > 0 && math.Abs(last.rate-previous.rate) <= RateChangeMax*previous.rate && last.compiling <= CompilingMax
}

// window is the mean rate of some rounds, and the share of their time in which a JVM was compiling.
type window struct{ rate, compiling float64 }

// lastWindow returns the window at the end of the points, and the points before it. It returns false if they do not fill one.
func (r Rule) lastWindow(points []Point) (w window, earlier []Point, whole bool) {
	var work float64
	for i, point := range slices.Backward(points) {
		var start Point
		if i > 0 {
			start = points[i-1]
		}
		work += point.Rate * (point.Seconds - start.Seconds)
		end := points[len(points)-1]
		if length := end.Seconds - start.Seconds; length > 0 && length >= r.Window.Seconds() {
			return window{rate: work / length, compiling: (end.Compiled - start.Compiled) / length}, points[:i], true
		}
	}
	return window{}, nil, false
}
