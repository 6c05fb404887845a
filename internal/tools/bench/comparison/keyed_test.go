package comparison

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/result"
)

// only returns a change of the options to one turn of the named shapes.
func only(names ...string) func(*Options) {
	return func(o *Options) {
		o.Scenarios, o.Turns = chosen(names...), 1
	}
}

// values returns the values of the row whose name has both texts.
func values(t *testing.T, c report.Comparison, shape, figure string) [][]float64 {
	t.Helper()
	i := slices.IndexFunc(c.Rows, func(r report.Row) bool { return strings.Contains(r.What, shape) && strings.HasSuffix(r.What, figure) })
	if i < 0 {
		t.Fatalf("no row of %s has %s", shape, figure)
	}
	return c.Rows[i].Values
}

// The nodes are in their cgroups from the start, and the limit holds for its own shape alone, even if that fails.
func TestSlowDiskIsLimitedForItsLoad(t *testing.T) {
	_, f, err := compare(t.Context(), "", only("light", "slow-disk", "java"))
	const want = "A start,A limit 0,A settle,A load keyed-288-g0,A settle,A limit 3000,A load keyed-288-g0,A limit 0,A settle"
	if did := strings.Join(f.events, ","); err != nil || !strings.Contains(did, want) {
		t.Errorf("%v after %s", err, did)
	}
	_, f, err = compare(t.Context(), "A load keyed-288-g0", only("slow-disk"))
	if did := strings.Join(f.events, ","); !errors.Is(err, errFake) || !strings.Contains(did, "A load keyed-288-g0,A limit 0,A close") {
		t.Errorf("%v after %s", err, did)
	}
}

func TestSlowDiskIsSkippedWithoutACgroup(t *testing.T) {
	c, _, err := compare(t.Context(), "B limit 0", only("light", "slow-disk"))
	require.NoError(t, err)
	if slow := values(t, c, "3,000 disk writes", "p50"); len(slow[0]) != 1 || len(slow[1]) != 0 {
		t.Errorf("slow disk: %v", slow)
	}
	if light := values(t, c, "2,000 a second", "p50"); len(light[1]) != 1 {
		t.Errorf("the other shape: %v", light)
	}
	if want := []string{"The slow disk was skipped: as planned."}; !slices.Equal(c.Remarks, want) {
		t.Errorf("remarks %q", c.Remarks)
	}
}

func TestDiskWritesAreLeftOutWithoutADevice(t *testing.T) {
	c, _, err := compare(t.Context(), "", func(o *Options) {
		only("keyed")(o)
		o.Systems[1].(*fakeSystem).noDisk = true
	})
	require.NoError(t, err)
	if writes := values(t, c, "288 partitions", "disk writes of three nodes"); len(writes[0]) != 1 || len(writes[1]) != 0 {
		t.Errorf("disk writes: %v", writes)
	}
	if len(c.Remarks) != 1 || !strings.Contains(c.Remarks[0], "not counted") {
		t.Errorf("remarks %q", c.Remarks)
	}
}

// Latency grows with the partitions here.
func TestShapesAreComparedWithTheirBase(t *testing.T) {
	c, _, err := compare(t.Context(), "", func(o *Options) {
		only("keyed")(o)
		o.Load = func(_ context.Context, _ []string, s Shape) (result.Result, error) {
			ms := float64(s.Partitions)
			side := result.Side{Records: usualRate, Latency: result.Latency{P50: ms, P99: ms + 2, Max: ms + 2}}
			return result.Result{Seconds: 1, Sides: []result.Side{side}}, nil
		}
	})
	require.NoError(t, err)
	for figure, want := range map[string]float64{"p50": 96, "p99": 58} {
		if got := values(t, c, "288 partitions", figure+" over that with 3 partitions"); !slices.Equal(got[1], []float64{want}) {
			t.Errorf("%s: %v, not %g", figure, got, want)
		}
	}
}

// A system that is behind for all of the measured time has no latency, and that is no failure.
func TestManyPartitionsArePrimedAndMayFallBehind(t *testing.T) {
	var lengths []time.Duration
	c, _, err := compare(t.Context(), "", func(o *Options) {
		only("many")(o)
		o.Scenarios[0].Shapes = o.Scenarios[0].Shapes[1:]
		o.Scenarios[0].Shapes[0].WarmUp = time.Second
		o.Load = func(_ context.Context, _ []string, s Shape) (result.Result, error) {
			lengths = append(lengths, s.Length)
			side := result.Side{Latency: result.Latency{P50: 2e4, Max: 3e4}, Errors: map[string]int64{"late": 7}}
			return result.Result{Seconds: 1, Sides: []result.Side{side}}, result.ErrNoRecords
		}
	})
	require.NoError(t, err)
	if got := c.Rows[0].Cell(1); got != report.NotSustained || !strings.Contains(c.Remarks[1], "7 records failed") || len(c.MissedGoals()) != 1 {
		t.Errorf("p50 %s, remarks %q, missed %q", got, c.Remarks, c.MissedGoals())
	}
	if want := []time.Duration{time.Second, length, time.Second, length}; !slices.Equal(lengths, want) {
		t.Errorf("loads of %v", lengths)
	}
}

func TestProducersAndConsumersMustSustainARate(t *testing.T) {
	for records, want := range map[[2]int64]bool{{1000, 3000}: true, {980, 2940}: true, {900, 3000}: false, {1000, 2000}: false} {
		l := Loaded{Seconds: 10, Sides: []result.Side{{Records: records[0]}, {Records: records[1]}}}
		if (Shape{Rate: 100, Consumers: 3}).Sustained(l.Result) != want {
			t.Errorf("%v: sustained is not %t", records, want)
		}
	}
}

func TestABacklogFromTheWarmUpIsNotSustainedButAPauseIs(t *testing.T) {
	for p50, want := range map[float64]bool{328: false, 20: true} {
		latency := result.Latency{P50: p50, P99: 764}
		r := result.Result{Seconds: 10, Sides: []result.Side{{Records: 1000, Latency: latency}}}
		if (Shape{Rate: 100}).Sustained(r) != want {
			t.Errorf("%+v: sustained is not %t", latency, want)
		}
	}
}

func TestTheLongRunNeedsRetentionAndCompaction(t *testing.T) {
	for v, want := range map[result.Verified]bool{{Expired: 1}: false, {Compacted: 1}: false, {Expired: 1, Compacted: 1}: true} {
		if _, err := describeCleanup(&v); (err == nil) != want {
			t.Errorf("%+v: %v", v, err)
		}
	}
}
