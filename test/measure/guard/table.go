package guard

import (
	"fmt"
	"io"
	"math/big"
	"strings"
	"time"

	"github.com/chronik/chronik/test/measure/table"
)

// write prints a line for each benchmark, and a summary.
func write(out io.Writer, found []comparison, runs int) {
	changes := table.New("Benchmarks, before and after")
	var slower, more, better int
	for _, c := range found {
		changes.Append(c.name).
			Set("time before", formatNanos(c.nanos.before)).Set("time after", formatNanos(c.nanos.after)).
			Set("ratio", fmt.Sprintf("%.3f", c.nanos.ratio)).
			Set("least to most", fmt.Sprintf("%.2f to %.2f", c.nanos.least, c.nanos.most)).
			Add("bytes before", c.bytes.before).Add("bytes after", c.bytes.after).
			Add("allocations before", c.allocs.before).Add("allocations after", c.allocs.after).
			Set("change", describeChanges(c))
		if c.nanos.direction == grown {
			slower++
		}
		if c.bytes.direction == grown || c.allocs.direction == grown {
			more++
		}
		if !c.grown() && describeChanges(c) != "" {
			better++
		}
	}
	changes.Notef("%d benchmarks, %d runs each: %d slower, %d allocate more, %d better and nothing worse.",
		len(found), runs, slower, more, better)
	changes.Notef("By chance, one unchanged figure in %s would be reported as worse.", chance(runs))
	changes.Print(out)
}

func describeChanges(c comparison) string {
	var words []string
	for _, f := range []struct {
		is            direction
		worse, better string
	}{
		{c.nanos.direction, "SLOWER", "faster"},
		{c.bytes.direction, "MORE BYTES", "fewer bytes"},
		{c.allocs.direction, "MORE ALLOCATIONS", "fewer allocations"},
	} {
		switch f.is {
		case grown:
			words = append(words, f.worse)
		case shrunk:
			words = append(words, f.better)
		case unchanged:
		}
	}
	return strings.Join(words, ", ")
}

// chance returns the number of ways to order the runs of two programs. In exactly one, all runs of the second are above all
// of the first.
func chance(runs int) string {
	return new(big.Int).Binomial(int64(2*runs), int64(runs)).String()
}

// formatNanos formats a duration with about three digits.
func formatNanos(nanos float64) string {
	d := time.Duration(nanos)
	switch {
	case nanos < 1000:
		return fmt.Sprintf("%.3g ns", nanos)
	case d < time.Millisecond:
		return d.Round(10 * time.Nanosecond).String()
	default:
		return d.Round(10 * time.Microsecond).String()
	}
}
