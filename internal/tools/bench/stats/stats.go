// Package stats computes the median and the percentiles of samples that fit in memory. The samples may be in any order,
// and are not modified.
package stats

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// Median returns the middle value, or the mean of the two middle values. It returns NaN if there are no values.
func Median(values []float64) float64 {
	if len(values) == 0 {
		return math.NaN()
	}
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// Percentile returns the nearest-rank percentile: the smallest value that at least percent of the values do not exceed.
// Percentile 100 is the maximum. It returns zero if there are no values.
func Percentile[T cmp.Ordered](values []T, percent int) T {
	if len(values) == 0 {
		var zero T
		return zero
	}
	rank := (len(values)*percent + 99) / 100
	return slices.Sorted(slices.Values(values))[max(rank, 1)-1]
}

// Milliseconds converts a duration, and keeps its fraction.
func Milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
