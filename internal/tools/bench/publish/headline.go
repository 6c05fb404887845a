package publish

import (
	"math"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/saved"
)

// headlineFigures returns the README's rows: for the name of a load, a part of its figure's name.
func headlineFigures() map[string]string {
	return map[string]string{
		"round-robin": ": acknowledged", "full": ": acknowledged", "single-round-robin": ": acknowledged", "tail-3": ": end-to-end p99",
		comparison.Failover: ": p50", comparison.Start: "memory",
	}
}

// headline returns a table of a few rows, and of the one in which the baseline is furthest ahead, if it is ahead in any.
func headline(all []saved.Measurement, whole report.Comparison) string {
	if !hasRatios(whole.Systems) {
		return ""
	}
	chosen := map[string]bool{}
	for _, m := range all {
		part, wanted := headlineFigures()[m.Load]
		for _, f := range m.Figures {
			chosen[f.What] = wanted && strings.Contains(f.What, part)
		}
	}
	best, most := "", 1.0
	for _, r := range whole.Rows {
		if lead := baselineLead(r); lead > most && !explains(all, r) {
			best, most = r.What, lead
		}
	}
	chosen[best] = true
	return figures(whole.Systems[:2], slices.DeleteFunc(slices.Clone(whole.Rows), func(r report.Row) bool { return !chosen[r.What] }))
}

// explains reports whether a row only explains others.
func explains(all []saved.Measurement, r report.Row) bool {
	return slices.ContainsFunc(all, func(m saved.Measurement) bool {
		return slices.ContainsFunc(m.Figures, func(f saved.Figure) bool { return f.What == r.What && f.Explains })
	})
}

// baselineLead returns how many times better the baseline is than the subject, or NaN if that is unknown.
func baselineLead(r report.Row) float64 {
	switch {
	case r.Note(1) == report.NotSustained && len(r.Values[0]) > 0:
		return math.Inf(1)
	case r.Better == report.More:
		return 1 / ratio(r)
	default:
		return ratio(r)
	}
}
