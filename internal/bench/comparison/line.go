package comparison

import (
	"fmt"

	"github.com/chronik/chronik/internal/bench/report"
	"github.com/chronik/chronik/internal/bench/result"
)

// line is a row of the comparison, and how its values are found.
type line struct {
	what, unit string // what is different for each line
	better     report.Better
	goals      []report.Goal
	of         func(loaded) (float64, bool) // of a shape's load; false: not known
	bounded    bool                         // records a second, as many as the machine can move
}

// Lines of the cluster itself.
func startLine() line {
	return line{what: "start of three nodes, to the first acknowledged record", unit: "s", better: report.Less, goals: []report.Goal{{Of: report.Value, Limit: 1}}}
}

func idleLine() line {
	return line{what: "memory of a node, before any load", unit: "MB", better: report.Less, goals: []report.Goal{{Of: report.Value, Limit: 25}}}
}

// medianGapLine is of a turn's losses.
func medianGapLine(losses int) line {
	return line{
		what: fmt.Sprintf("kill -9 of a leader, longest time without an acknowledgement: p50 of %d a turn", losses),
		unit: "s", better: report.Less, goals: []report.Goal{{Of: report.Value, Limit: 0.5}},
	}
}

// longestGapLine stands where a p99 is wanted, with its goal: a turn has too few losses to
// tell that from the longest.
func longestGapLine(losses int) line {
	return line{
		what: fmt.Sprintf("kill -9 of a leader, longest time without an acknowledgement: longest of %d a turn", losses),
		unit: "s", better: report.Less, goals: []report.Goal{{Name: "p99", Of: report.Value, Limit: 1}},
	}
}

// loaded is a shape's load, and what the nodes used in its measured time.
type loaded struct {
	result.Result
	used     used
	baseRate float64 // of the shape's base in the same turn; 0: it has none
}

// side is the one side of a shape's traffic; nil: nothing was measured.
func (l loaded) side() *result.Side {
	if len(l.Sides) == 0 || l.Seconds <= 0 {
		return nil
	}
	return &l.Sides[0]
}

func rate(l loaded) (float64, bool) {
	s := l.side()
	if s == nil {
		return 0, false
	}
	return s.Rate(l.Seconds), true
}

func rateOfBase(l loaded) (float64, bool) { return l.baseRate, l.baseRate > 0 }

func shareOfBase(l loaded) (float64, bool) {
	own, known := rate(l)
	if !known || l.baseRate == 0 {
		return 0, false
	}
	return 100 * own / l.baseRate, true
}

func p50(l loaded) (float64, bool) {
	return l.latency(func(of result.Latency) float64 { return of.P50 })
}

func p99(l loaded) (float64, bool) {
	return l.latency(func(of result.Latency) float64 { return of.P99 })
}

func (l loaded) latency(of func(result.Latency) float64) (float64, bool) {
	s := l.side()
	if s == nil || s.Latency.Max == 0 {
		return 0, false
	}
	return of(s.Latency), true
}

// p50EndToEnd is of the reader's side.
func p50EndToEnd(l loaded) (float64, bool) {
	if len(l.Sides) < 2 || l.Sides[1].Latency.Max == 0 {
		return 0, false
	}
	return l.Sides[1].Latency.P50, true
}

func processorPerRecord(l loaded) (float64, bool) {
	s := l.side()
	if s == nil || s.Records == 0 {
		return 0, false
	}
	return float64(l.used.processor.Microseconds()) / 1000 / float64(s.Records), true
}

func processorPerGB(l loaded) (float64, bool) {
	s := l.side()
	if s == nil || s.Bytes == 0 {
		return 0, false
	}
	return l.used.processor.Seconds() / (float64(s.Bytes) / 1e9), true
}

func residentMB(l loaded) (float64, bool) { return megabytes(l.used.residentBytes), true }

func megabytes(bytes int64) float64 { return float64(bytes) / 1e6 }
