package comparison

import (
	"slices"

	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/result"
)

// line defines a row of the comparison, and how to compute its values.
type line struct {
	what, unit string // what must be unique
	better     report.Better
	goals      []report.Goal
	of         func(Loaded) (float64, bool) // computes the value from a load; false if it is unknown
	bounded    bool                         // the value is a throughput, to which the machine's ceiling applies
	optional   bool                         // the comparison goes on if the value is unknown
	explains   bool                         // as in saved.Figure
}

// with returns the line with the given goals.
func (l line) with(goals []report.Goal) line {
	l.goals = goals
	return l
}

// overBase returns a line that divides this one's value by that of the shape's base, which the text describes.
func (l line) overBase(text string, goal float64) line {
	l.what, l.unit, l.of, l.goals = l.what+" over that "+text, "times", timesBase(l.of), valueGoal(goal)
	l.optional = true // the base may have failed
	l.explains = true
	return l
}

// valueGoal is a goal for the value itself, and ratioGoal one for its ratio to the baseline's.
func valueGoal(limit float64) []report.Goal { return []report.Goal{{Of: report.Value, Limit: limit}} }
func ratioGoal(limit float64) []report.Goal { return []report.Goal{{Of: report.Ratio, Limit: limit}} }

// rateLine and the following lines are those that many shapes have.
func rateLine() line {
	return line{what: "acknowledged", unit: "records/s", better: report.More, of: rate}
}
func p50Line() line   { return line{what: "p50", unit: "ms", better: report.Less, of: p50} }
func p99Line() line   { return line{what: "p99", unit: "ms", better: report.Less, of: p99} }
func coresLine() line { return line{what: "nodes' CPU", unit: "cores", better: report.Less, of: cores} }

// Loaded is the result of a shape's load, and the nodes' resource use during its measured time.
type Loaded struct {
	result.Result
	Used Usage

	base  *Loaded   // of the shape's base in the same turn; nil if it has none
	syncs []float64 // milliseconds, of the disk's probe
	waits []float64 // seconds until an acknowledgement, after the start or after each failover
}

// side returns the first side of the traffic, or nil if nothing was measured.
func (l Loaded) side() *result.Side {
	if len(l.Sides) == 0 || l.Seconds <= 0 {
		return nil
	}
	return &l.Sides[0]
}

func rate(l Loaded) (float64, bool) {
	s := l.side()
	if s == nil {
		return 0, false
	}
	return s.Rate(l.Seconds), true
}

func rateOfBase(l Loaded) (float64, bool) {
	if l.base == nil {
		return 0, false
	}
	of, _ := rate(*l.base)
	return of, of > 0
}

// timesBase returns a function that divides a figure of a load by the same figure of its base.
func timesBase(of func(Loaded) (float64, bool)) func(Loaded) (float64, bool) {
	return func(l Loaded) (float64, bool) {
		own, known := of(l)
		if !known || l.base == nil {
			return 0, false
		}
		base, known := of(*l.base)
		if !known || base == 0 {
			return 0, false
		}
		return own / base, true
	}
}

func shareOfBase(l Loaded) (float64, bool) {
	times, known := timesBase(rate)(l)
	return 100 * times, known
}

// consumedMB is the consumer's throughput beside the producers, in MB a second.
func consumedMB(l Loaded) (float64, bool) {
	if l.side() == nil || len(l.Sides) < 2 {
		return 0, false
	}
	return megabytes(l.Sides[1].Bytes) / l.Seconds, true
}

func p50(l Loaded) (float64, bool) {
	return l.latency(func(of result.Latency) float64 { return of.P50 })
}

func p99(l Loaded) (float64, bool) {
	return l.latency(func(of result.Latency) float64 { return of.P99 })
}

func (l Loaded) latency(of func(result.Latency) float64) (float64, bool) {
	s := l.side()
	if s == nil || s.Latency.Max == 0 {
		return 0, false
	}
	return of(s.Latency), true
}

// consumers returns the load as its consumers saw it.
func (l Loaded) consumers() Loaded {
	l.Sides = l.Sides[min(1, len(l.Sides)):]
	return l
}

func p50EndToEnd(l Loaded) (float64, bool) { return p50(l.consumers()) }
func p99EndToEnd(l Loaded) (float64, bool) { return p99(l.consumers()) }

// worstMinute is the highest end-to-end p99 of any minute.
func worstMinute(l Loaded) (float64, bool) {
	s := l.consumers().side()
	if s == nil || len(s.MinuteP99) == 0 {
		return 0, false
	}
	return slices.Max(s.MinuteP99), true
}

func perBatch(l Loaded) (float64, bool)   { return l.batching((*result.Batching).PerBatch) }
func perRequest(l Loaded) (float64, bool) { return l.batching((*result.Batching).PerRequest) }

func (l Loaded) batching(of func(*result.Batching) float64) (float64, bool) {
	if l.Batching == nil {
		return 0, false
	}
	return of(l.Batching), true
}

func cpuPerRecord(l Loaded) (float64, bool) {
	s := l.side()
	if s == nil || s.Records == 0 {
		return 0, false
	}
	return float64(l.Used.CPU.Microseconds()) / 1000 / float64(s.Records), true
}

func cpuPerGB(l Loaded) (float64, bool) {
	s := l.side()
	if s == nil || s.Bytes == 0 {
		return 0, false
	}
	return l.Used.CPU.Seconds() / (float64(s.Bytes) / 1e9), true
}

// cores is how many cores the nodes kept busy.
func cores(l Loaded) (float64, bool) {
	if s := l.side(); s == nil || s.Records == 0 {
		return 0, false
	}
	return l.Used.CPU.Seconds() / l.Seconds, true
}

// diskWrites is the disk's write requests a second.
func diskWrites(l Loaded) (float64, bool) {
	if l.side() == nil || !l.Used.DiskCounted {
		return 0, false
	}
	return l.Used.DiskWrites / l.Seconds, true
}

func residentMB(l Loaded) (float64, bool) { return megabytes(l.Used.ResidentBytes), true }

func megabytes(bytes int64) float64 { return float64(bytes) / 1e6 }
