package stress

import (
	"maps"
	"math"
	"slices"

	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

// row adds one measurement to the table, with a row for each side of the load (producers, consumers). CPU time and peak
// memory include the warm-up. Rates and latencies do not.
func (s *env) row(what string, m *measured, v *result.Verified) {
	first := s.sideRow(what, m.side(0), m.Seconds)
	first.Add("CPU s", m.usage.CPU.Seconds()).Add("RSS MiB", m.usage.ResidentBytesMax/harness.MiB)
	if m.usage.SyncsPerSecond >= 0 {
		first.Add("syncs/s", m.usage.SyncsPerSecond)
	}
	first.Add("acknowledged", float64(v.Acknowledged)).Add("read back", float64(v.Read))
	for _, side := range m.Sides[1:] {
		s.sideRow("… "+side.Name, &side, m.Seconds)
	}
}

func (s *env) sideRow(what string, side *result.Side, seconds float64) *table.Row {
	row := s.results.Append(what).Add("msg/s", side.Rate(seconds)).Add("MB/s", float64(side.Bytes)/1e6/seconds)
	if load.Timed(side.Name) {
		row.Add("p50 ms", side.Latency.P50).Add("p99 ms", side.Latency.P99).Add("max ms", side.Latency.Max)
	}
	for _, kind := range slices.Sorted(maps.Keys(side.Errors)) {
		s.say("%s: %d errors: %s", what, side.Errors[kind], kind)
	}
	return row.Add("errors", float64(side.Failures()))
}

// say adds a remark below the table.
func (s *env) say(format string, args ...any) { s.results.Notef(format, args...) }

// goal prints a figure, its upper limit, and whether it is within it.
func (s *env) goal(what string, is, most float64, unit string) {
	held := "held"
	if is > most || math.IsNaN(is) {
		held = "NOT held"
	}
	s.say("%s: %s%s, goal <= %s%s: %s", what, table.Number(is), unit, table.Number(most), unit, held)
}

// p99s returns the p99 latency of each second. stalled stands in for a second without an acknowledgement.
func p99s(seconds []result.Point, stalled float64) []float64 {
	var all []float64
	for _, p := range seconds {
		if p.Records == 0 {
			p.P99 = stalled
		}
		all = append(all, p.P99)
	}
	return all
}
