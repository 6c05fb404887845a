package guard

import (
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/tools/bench/stats"
)

const (
	// runsMin is the fewest runs that mean anything. For two equal programs, all four runs of one are above all four of the
	// other once in 70 times.
	runsMin = 4
	// layoutNoise is how much a benchmark may change merely because its code or data has moved in memory.
	layoutNoise = 0.03
)

// change compares one figure between the base and the working directory.
type change struct {
	before, after float64 // medians
	ratio         float64 // of the medians
	// least and most are the extreme ratios of consecutive runs.
	least, most float64
	direction   direction
}

type direction int

const (
	unchanged direction = iota // or too noisy to tell
	grown
	shrunk
)

// detectChange compares the runs of a figure. It has grown if each run is above each run of the base, and the medians differ
// by more than the fraction atLeast.
func detectChange(before, after []float64, atLeast float64) change {
	c := change{before: median(before), after: median(after), least: 1, most: 1}
	c.ratio = ratio(c.before, c.after)
	var pairs []float64
	for i := range min(len(before), len(after)) {
		pairs = append(pairs, ratio(before[i], after[i]))
	}
	if len(pairs) < runsMin {
		return c
	}
	c.least = slices.Min(pairs)
	c.most = slices.Max(pairs)
	switch {
	case slices.Min(after) > slices.Max(before) && c.ratio > 1+atLeast:
		c.direction = grown
	case slices.Max(after) < slices.Min(before) && c.ratio < 1/(1+atLeast):
		c.direction = shrunk
	}
	return c
}

// ratio returns after/before, or after+1 if before is 0.
func ratio(before, after float64) float64 {
	if before == 0 {
		return after + 1
	}
	return after / before
}

// median returns 0 for a figure that a benchmark does not report.
func median(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	return stats.Median(values)
}

// comparison is the changes of one benchmark.
type comparison struct {
	name                 string
	nanos, bytes, allocs change
}

func (c *comparison) grown() bool {
	return c.nanos.direction == grown || c.bytes.direction == grown || c.allocs.direction == grown
}

// compare compares the benchmarks that exist in both trees.
func compare(before, after results) []comparison {
	var found []comparison
	for _, name := range slices.Sorted(maps.Keys(after)) {
		b := before[name]
		a := after[name]
		if b == nil {
			continue
		}
		found = append(found, comparison{name: name,
			nanos: detectChange(b.nanos, a.nanos, layoutNoise), bytes: detectChange(b.bytes, a.bytes, layoutNoise),
			allocs: detectChange(b.allocs, a.allocs, 0)})
	}
	return found
}
