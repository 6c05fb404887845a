package profile

import (
	"flag"
	"maps"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/test/measure/harness"
)

func TestShapesCanBeLoaded(t *testing.T) {
	for _, s := range shapes() {
		s.Length = time.Second
		if _, err := s.Options([]string{"a:1"}); err != nil || s.Partitions < 1 {
			t.Errorf("%s: %v, %d partitions", s.name, err, s.Partitions)
		}
	}
}

func TestOptionsChooseTheLoads(t *testing.T) {
	check := func(o Options, changes string) Options {
		o.Flags = flag.NewFlagSet("profile", flag.ContinueOnError)
		o.Changes.AddFlags(o.Flags)
		require.NoError(t, o.Flags.Parse(strings.Fields(changes)))
		require.NoError(t, o.Check())
		return o
	}
	o := check(Options{ShapeName: "one", Seconds: 3}, "")
	if o.shape.name != "one" || o.length != 3*time.Second || o.Dir != ".cache/profile/one" {
		t.Errorf("%+v", o)
	}
	o = check(Options{ShapeName: "partitions", Seconds: 10}, "-rate 0 -partitions 3 -set flush.ms=1000 -follow")
	if !strings.HasSuffix(o.shape.String(), "of 5 ms; partitions: 3; a consumer follows; flush.ms=1000") {
		t.Error(o.shape)
	}
	o = check(Options{ShapeName: "callers", Seconds: 10, Recovery: true}, "")
	if len(o.recoveries) != 4 || o.recoveries[1].Partitions != 2880 || o.length != recoverySeconds*time.Second {
		t.Errorf("%+v", o)
	}
}

// Only series without labels are read, and every metric must be present.
func TestMetricsAreTakenByName(t *testing.T) {
	all := harness.Metrics{recordsIn + `{topic="t"}`: 7}
	for _, name := range metricNames() {
		all[name] = 1500
	}
	c, err := wanted(all)
	if err != nil || len(c) != len(metricNames()) || c[recordsIn] != 1500 {
		t.Errorf("%v, %v", c, err)
	}
	delete(all, syncs)
	if _, err := wanted(all); err == nil || !strings.Contains(err.Error(), syncs) {
		t.Errorf("without a metric: %v", err)
	}
}

func TestThisProcessIsCounted(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("/proc is Linux's")
	}
	c := counters{}
	if err := countProcess(os.Getpid(), c); err != nil || c[voluntary] <= 0 {
		t.Errorf("%v, %v", c, err)
	}
	if err := countProcess(-1, c); err == nil {
		t.Error("a process that is not there was counted")
	}
}

func TestTableOfStrace(t *testing.T) {
	const table = `syscall              calls
---------------- ---------
futex                  120
pwrite64                30
---------------- ---------
total                  150
`
	if got, want := parseTrace(table), (counters{"futex": 120, "pwrite64": 30}); !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// A node's cost is divided by the work of the whole cluster, even if the node leads nothing.
func TestCostsAreOfTheClustersWork(t *testing.T) {
	f := results{used: comparison.Usage{Took: time.Second, DiskWrites: 700, DiskCounted: true}, nodes: []counters{
		{cpuSeconds: 2, recordsIn: 3_000_000, bytesIn: 1e9, batchesIn: 1000, syncs: 100, synced: 400, voluntary: 5000},
		{cpuSeconds: 1, syncs: 50, synced: 50, voluntary: 1000},
	}}
	f.calls = calls{how: "hand", byNode: []counters{{"futex": 30}, {"futex": 10, "read": 5}}, during: []counters{{batchesIn: 10}, {}}}
	f.clients = result.Result{Seconds: 2, Sides: []result.Side{{Name: "produce", Records: 500, Latency: result.Latency{P50: 6, P99: 20}}}}
	var out strings.Builder
	f.write(&out)
	for _, want := range [][]string{
		{"produce: 250 records a second, p50 6 ms, p99 20 ms"},
		{"nodes' CPU: 3 cores; disk: 700 writes a second"},
		{"CPU seconds a GB", "2", "1", "3"},
		{"CPU seconds a million records", "0.667", "0.333", "1"},
		{"waits (voluntary switches) a batch", "5", "1", "6"},
		{"appends a sync", "4", "1", "3"},
		{"futex", "3", "1", "4"},
		{"bytes allocated a batch", "0", "0", "0"},
	} {
		if !strings.Contains(strings.Join(strings.Fields(strings.ReplaceAll(out.String(), "|", "")), " "), strings.Join(want, " ")) {
			t.Errorf("%q is not in\n%s", want, &out)
		}
	}
}

func TestWhatIsReadIsCountedByItsBytes(t *testing.T) {
	f := results{shape: comparison.Shape{Reads: true}}
	if w := f.workOf([]counters{{bytesOut: 10 * storedBytes, fetches: 2, bytesIn: 7}}); w.records != 10 || w.batches != 2 {
		t.Errorf("%+v", w)
	}
}
