package profile

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"text/tabwriter"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/load"
)

// results are the counters and system calls of a run.
type results struct {
	reads bool // the load consumes, so work counts fetched records
	took  time.Duration
	nodes []counters // the increase during took
	calls calls

	clients    load.Outcome // what they measured during took
	diskWrites float64      // the device's write requests during took; NaN if unknown
}

// work is what a cluster has done for its clients.
type work struct{ records, bytes, batches float64 }

// workOf returns the total work of all nodes. For fetches the metrics have only bytes and requests, so each fetch counts as
// a batch, and the records are estimated from the bytes.
func (f *results) workOf(nodes []counters) work {
	all := sum(nodes)
	if !f.reads {
		return work{records: all[recordsIn], bytes: all[bytesIn], batches: all[batchesIn]}
	}
	return work{records: all[bytesOut] / storedBytes, bytes: all[bytesOut], batches: all[fetches]}
}

// storedBytes is the size in the log of a record of the consume shape: its value, a length, two deltas and three empty
// fields.
const storedBytes = 1024 + 10

// row is a line of the table: a figure of a node, or of all nodes together.
type row struct {
	name string
	of   func(node counters, w work) float64
}

func rows() []row {
	per := func(name string, scale float64, by func(work) float64) func(counters, work) float64 {
		return func(c counters, w work) float64 { return c[name] / by(w) * scale }
	}
	records := func(w work) float64 { return w.records }
	bytes := func(w work) float64 { return w.bytes }
	batches := func(w work) float64 { return w.batches }
	aSync := func(name string) func(counters, work) float64 {
		return func(c counters, _ work) float64 { return c[name] / c[syncs] }
	}
	return []row{
		{"CPU seconds", func(c counters, _ work) float64 { return c[cpuSeconds] }},
		{"CPU seconds a GB", per(cpuSeconds, 1e9, bytes)},
		{"CPU seconds a million records", per(cpuSeconds, 1e6, records)},
		{"CPU µs a batch", per(cpuSeconds, 1e6, batches)},
		{"waits (voluntary switches) a batch", per(voluntary, 1, batches)},
		{"preemptions (involuntary) a batch", per(involuntary, 1, batches)},
		{"syncs a batch", per(syncs, 1, batches)},
		{"appends a sync", aSync(synced)},
		{"bytes a sync", aSync(syncedBytes)},
		{"bytes allocated a record", per(allocated, 1, records)},
		{"bytes allocated a batch", per(allocated, 1, batches)},
		{"objects allocated a batch", per(objects, 1, batches)},
		{"collections of the heap", func(c counters, _ work) float64 { return c[collections] }},
	}
}

// writeSummary writes what the clients saw, and what it cost the machine.
func (f *results) writeSummary(out io.Writer) {
	for _, side := range f.clients.Sides {
		fmt.Fprintf(out, "%s: %s records a second, p50 %s ms, p99 %s ms\n",
			side.Name, short(side.Rate(f.clients.Seconds)), short(side.Latency.P50), short(side.Latency.P99))
	}
	fmt.Fprintf(out, "nodes' CPU: %s cores; disk: %s writes a second, of all processes\n\n",
		short(sum(f.nodes)[cpuSeconds]/f.took.Seconds()), short(f.diskWrites/f.took.Seconds()))
}

// write writes the tables.
func (f *results) write(out io.Writer) {
	f.writeSummary(out)
	w := f.workOf(f.nodes)
	fmt.Fprintf(out, "%s: %s records, %s MB, %s batches of %s records. Below, batches, records and bytes are the cluster's,\n"+
		"and what they cost is each node's, whichever leads; the last column is all nodes.\n\n",
		f.took.Round(time.Millisecond), short(w.records), short(w.bytes/1e6), short(w.batches), short(w.records/w.batches))
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	f.head(table)
	for _, r := range rows() {
		line(table, r.name, f.nodes, func(c counters) float64 { return r.of(c, w) })
	}
	_ = table.Flush() // output is best effort
	if len(f.calls.byNode) == 0 {
		return
	}

	calls := sum(f.calls.byNode)
	batches := f.workOf(f.calls.during).batches
	fmt.Fprintf(out, "\nsystem calls a batch, by %s (%s batches meanwhile)\n\n", f.calls.how, short(batches))
	f.head(table)
	line(table, "all", f.calls.byNode, func(c counters) float64 { return total(c) / batches })
	for _, name := range mostFirst(calls) {
		if calls[name] >= total(calls)/1000 {
			line(table, name, f.calls.byNode, func(c counters) float64 { return c[name] / batches })
		}
	}
	_ = table.Flush() // as above
	fmt.Fprintln(out)
}

func (f *results) head(table io.Writer) {
	fmt.Fprint(table, "\t")
	for i := range f.nodes {
		fmt.Fprintf(table, "node %d\t", i+1)
	}
	fmt.Fprint(table, "all\t\n")
}

func line(table io.Writer, name string, nodes []counters, of func(counters) float64) {
	fmt.Fprintf(table, "%s\t", name)
	for _, c := range append(slices.Clone(nodes), sum(nodes)) {
		fmt.Fprintf(table, "%s\t", short(of(c)))
	}
	fmt.Fprintln(table)
}

func total(c counters) float64 {
	t := 0.0
	for _, v := range c {
		t += v
	}
	return t
}

// mostFirst returns the counters' names by descending value.
func mostFirst(c counters) []string {
	return slices.SortedFunc(maps.Keys(c), func(a, b string) int {
		return cmp.Or(cmp.Compare(c[b], c[a]), cmp.Compare(a, b))
	})
}

// short formats a number with three significant digits, or all digits before the point. NaN and infinities become "-".
func short(v float64) string {
	switch {
	case math.IsNaN(v) || math.IsInf(v, 0):
		return "-"
	case v == 0:
		return "0"
	case v >= 100:
		return strconv.FormatFloat(v, 'f', 0, 64)
	case v >= 10:
		return strconv.FormatFloat(v, 'f', 1, 64)
	case v >= 1:
		return strconv.FormatFloat(v, 'f', 2, 64)
	default:
		return strconv.FormatFloat(v, 'g', 3, 64)
	}
}
