package profile

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/test/measure/table"
)

// results are the counters and system calls of a run.
type results struct {
	shape comparison.Shape // if it reads, work counts fetched records
	calls calls

	// The first phase.
	used    comparison.Usage
	nodes   []counters // their increase
	clients result.Result
}

// work is what a cluster has done for its clients.
type work struct{ records, bytes, batches float64 }

// workOf returns the total work of all nodes. For fetches the metrics have only bytes and requests, so each fetch counts as
// a batch, and the records are estimated from the bytes.
func (f *results) workOf(nodes []counters) work {
	all := sum(nodes)
	if !f.shape.Reads {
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

// write writes the tables.
func (f *results) write(out io.Writer) {
	w := f.workOf(f.nodes)
	costs := table.New("Costs")
	for _, r := range rows() {
		addRow(costs, r.name, f.nodes, func(c counters) float64 { return r.of(c, w) })
	}
	for _, side := range f.clients.Sides {
		latency := fmt.Sprintf("p50 %s ms, p99 %s ms", table.Number(side.Latency.P50), table.Number(side.Latency.P99))
		if !f.shape.Sustained(f.clients) {
			latency = report.NotSustained
		}
		costs.Notef("%s: %s records a second, %s", side.Name, table.Number(side.Rate(f.clients.Seconds)), latency)
	}
	writes := math.NaN()
	if f.used.DiskCounted {
		writes = f.used.DiskWrites / f.used.Took.Seconds()
	}
	costs.Notef("nodes' CPU: %s cores; disk: %s writes a second, of all processes",
		table.Number(sum(f.nodes)[cpuSeconds]/f.used.Took.Seconds()), table.Number(writes))
	costs.Notef("%s: %s records, %s MB, %s batches of %s records", f.used.Took.Round(time.Millisecond),
		table.Number(w.records), table.Number(w.bytes/1e6), table.Number(w.batches), table.Number(w.records/w.batches))
	costs.Notef("Each node's cost is divided by the batches, records and bytes of the whole cluster, whichever node leads.")
	costs.Print(out)
	if len(f.calls.byNode) == 0 {
		return
	}
	calls := sum(f.calls.byNode)
	batches := f.workOf(f.calls.during).batches
	perBatch := table.New("System calls a batch")
	addRow(perBatch, "all", f.calls.byNode, func(c counters) float64 { return total(c) / batches })
	for _, name := range mostFirst(calls) {
		if calls[name] >= total(calls)/1000 {
			addRow(perBatch, name, f.calls.byNode, func(c counters) float64 { return c[name] / batches })
		}
	}
	perBatch.Notef("Counted by %s (%s batches meanwhile).", f.calls.how, table.Number(batches))
	perBatch.Print(out)
}

// addRow adds a figure of each node, and of all nodes together.
func addRow(t *table.Table, name string, nodes []counters, of func(counters) float64) {
	added := t.Append(name)
	for i, c := range nodes {
		added.Add(fmt.Sprint("node ", i+1), of(c))
	}
	added.Add("all", of(sum(nodes)))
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
