package comparison

import (
	"io"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/result"
)

// Report lines are unique and have valid goals, and a shape only reads a topic that an earlier one wrote.
func TestShapes(t *testing.T) {
	var lines []line
	names := map[string]bool{}
	for _, scenario := range Scenarios(Sizes{WarmUp: 3 * time.Second, Length: 8 * time.Second, Long: 8 * time.Second, Steady: 8 * time.Second, Losses: 5}) {
		var before Shape
		for _, s := range scenario.Shapes {
			switch {
			case names[s.Name] || len(s.lines) == 0:
				t.Errorf("%s is there twice, or has no lines", s.Name)
			case s.Topic == "":
			case s.Length != 8*time.Second || s.Partitions < 1 || s.RecordBytes < 1 || !s.Reads && (!s.Verify || s.WarmUp < 3*time.Second):
				t.Errorf("%+v", s)
			case s.Topic == before.Topic && (before.Partitions != s.Partitions || before.RecordBytes != s.RecordBytes),
				s.Reads && (before.Topic != s.Topic || before.main || s.Verify || s.WarmUp != 400*time.Millisecond):
				t.Errorf("%+v follows %+v", s, before)
			}
			lines, names[s.Name], before = append(lines, s.lines...), true, s
		}
	}
	c := report.Comparison{Systems: []report.System{{Name: "A"}, {Name: "B"}}}
	seen := map[string]bool{}
	for _, l := range lines {
		if seen[l.what] {
			t.Errorf("two lines %q", l.what)
		}
		seen[l.what] = true
		c.Rows = append(c.Rows, report.Row{What: l.what, Unit: l.unit, Better: l.better, Goals: l.goals, Values: [][]float64{{1}, {1}}})
	}
	if err := report.WriteComparison(io.Discard, c); err != nil {
		t.Error(err)
	}
}

func TestFiguresOfALoad(t *testing.T) {
	l := Loaded{Used: Usage{CPU: 30 * time.Second, ResidentBytes: 123e6, DiskWrites: 100, DiskCounted: true},
		base:    &Loaded{Seconds: 1, Sides: []result.Side{{Records: 500, Latency: result.Latency{P99: 8, Max: 9}}}},
		Seconds: 4,
		Sides: []result.Side{{Records: 1000, Bytes: 2e9, Latency: result.Latency{P50: 1, P99: 2, Max: 3}},
			{Bytes: 8e8, MinuteP99: []float64{3, 6, 4}, Latency: result.Latency{P50: 7, Max: 8}}}}
	f := func(name string, of func(Loaded) (float64, bool), want float64) {
		t.Helper()
		if got, known := of(l); !known || got != want {
			t.Errorf("%s: %g, %t; not %g", name, got, known, want)
		}
		if name == "memory" {
			return
		}
		if got, known := of(Loaded{}); known {
			t.Errorf("%s of nothing: %g", name, got)
		}
	}
	f("rate", rate, 250)
	f("share", shareOfBase, 50)
	f("p50", p50, 1)
	f("p99", p99, 2)
	f("cpu", cpuPerGB, 15)
	f("cpu of a record", cpuPerRecord, 30)
	f("p50 until it was read", p50EndToEnd, 7)
	f("share of a core", shareOfCore, 750)
	f("worst minute", worstMinute, 6)
	f("cores", cores, 7.5)
	f("disk writes", diskWrites, 25)
	f("read beside the producers", consumedMB, 200)
	f("p99 over the base's", timesBase(p99), 0.25)
	l.Joins = []result.Join{{Seconds: 5}, {Seconds: 9}, {Seconds: 6}}
	f("worst join", worstJoin(func(j result.Join) float64 { return j.Seconds }), 9)
	f("memory", residentMB, 123)
}
