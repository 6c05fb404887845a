package report

import (
	"math"
	"slices"

	"github.com/chronik/chronik/internal/tools/bench/stats"
)

// span is the minimum, median and maximum of some runs. All are NaN if there are no runs.
type span struct {
	Least, Median, Most float64
}

// spanOf summarizes values, ignoring NaN and infinities.
func spanOf(values []float64) span {
	sorted := slices.DeleteFunc(slices.Clone(values), func(v float64) bool { return math.IsNaN(v) || math.IsInf(v, 0) })
	n := len(sorted)
	if n == 0 {
		return span{math.NaN(), math.NaN(), math.NaN()}
	}
	slices.Sort(sorted)
	return span{Least: sorted[0], Median: stats.Median(sorted), Most: sorted[n-1]}
}

// Known reports whether there is a value.
func (s span) Known() bool { return !math.IsNaN(s.Median) && !math.IsInf(s.Median, 0) }

// Wide reports whether the values differ.
func (s span) Wide() bool { return s.Least != s.Most }

// over returns the ratio of the medians, and its widest possible range: from one's minimum over the other's maximum to the
// reverse. That is wider than the ratios of consecutive runs, but assumes no pairing of runs. All values must be
// non-negative.
func (s span) over(reference span) span {
	return span{Least: s.Least / reference.Most, Median: s.Median / reference.Median, Most: s.Most / reference.Least}
}

// worst returns the worse end of the range.
func (s span) worst(b Better) float64 {
	if b == More {
		return s.Least
	}
	return s.Most
}

// outcome says whether a goal was reached.
type outcome string

const (
	reached    outcome = "reached"
	byMedian   outcome = "reached by the median, not in every run"
	missed     outcome = "missed"
	unmeasured outcome = "not measured"
)

// outcomeOf compares a system's values, or its ratio, with a limit.
func outcomeOf(s span, b Better, limit float64) outcome {
	holds := func(v float64) bool {
		if b == More {
			return v >= limit
		}
		return v <= limit
	}
	switch {
	case !s.Known():
		return unmeasured
	case !holds(s.Median):
		return missed
	case !holds(s.worst(b)):
		return byMedian
	default:
		return reached
	}
}

// Class returns the CSS class of the colour.
func (o outcome) Class() string {
	switch o {
	case reached:
		return "good"
	case byMedian:
		return "fair"
	case missed:
		return "bad"
	default:
		return "plain"
	}
}
