package guard

import (
	"fmt"
	"io"
	"math/big"
	"strings"
	"text/tabwriter"
	"time"
)

// write prints a line for each benchmark, and a summary.
func write(out io.Writer, found []comparison, runs int) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "benchmark\ttime before\tafter\tratio\tleast to most\tbytes before\tafter\tallocations before\tafter\t")
	slower, more, better := 0, 0, 0
	for _, c := range found {
		fmt.Fprintf(table, "%s\t%s\t%s\t%.3f\t%.2f to %.2f\t%.0f\t%.0f\t%.0f\t%.0f\t%s\n", c.name,
			formatNanos(c.nanos.before), formatNanos(c.nanos.after), c.nanos.ratio, c.nanos.least, c.nanos.most,
			c.bytes.before, c.bytes.after, c.allocs.before, c.allocs.after, describeChanges(c))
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
	_ = table.Flush() // output is best effort
	fmt.Fprintf(out, "\n%d benchmarks, %d runs each: %d slower, %d allocate more, %d better and nothing worse.\n"+
		"By chance, one unchanged figure in %s would be reported as worse.\n", len(found), runs, slower, more, better, chance(runs))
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
