package report

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/tools/bench/result"
)

// run is one result as the templates show it.
type run struct {
	result.Result
	Anchor  string // of its part of the document
	Title   string
	Figures []figure
}

// newRun prepares a result for the templates. number counts from 1, and must be unique in the document.
func newRun(number int, title string, r result.Result) run {
	shown := run{Result: r, Anchor: "run-" + strconv.Itoa(number), Title: title}
	figures := []figure{}
	if f, ok := throughput(r); ok {
		figures = append(figures, f)
	}
	for _, s := range r.Sides {
		if f, ok := latencies(s); ok {
			figures = append(figures, f)
		}
		if f, ok := distribution(s); ok {
			figures = append(figures, f)
		}
	}
	for i := range figures {
		figures[i].Plot.ID = fmt.Sprintf("%s-plot-%d", shown.Anchor, i+1)
	}
	shown.Figures = figures
	return shown
}

// Rows returns a summary row for each side, or one placeholder row if there is none.
func (r run) Rows() []row {
	rows := make([]row, 0, len(r.Sides)+1)
	for _, s := range r.Sides {
		rows = append(rows, row{Side: s, Rate: s.Rate(r.Seconds), MBRate: float64(s.Bytes) / r.Seconds / 1e6, Failed: s.Failures()})
	}
	if len(rows) == 0 {
		rows = append(rows, row{Name: none, Rate: math.NaN(), MBRate: math.NaN()})
	}
	return rows
}

// row is one side in the summary.
type row struct {
	result.Side
	Rate, MBRate float64 // records and 10⁶ bytes a second
	Failed       int64   // errors of all kinds
}

// Timed reports whether there are latencies.
func (r row) Timed() bool { return timed(r.Side) }

func timed(s result.Side) bool { return s.Latency.Max > 0 }

// Held says how many requirements were met.
func (r run) Held() status {
	held := 0
	for _, q := range r.Required {
		if q.Held {
			held++
		}
	}
	if len(r.Required) == 0 {
		return status{Text: "none", Good: true}
	}
	return status{Text: fmt.Sprintf("%d of %d held", held, len(r.Required)), Good: held == len(r.Required), Matters: true}
}

// Whole says whether all acknowledged records were read back intact.
func (r run) Whole() status { return integrity(r.Verified) }

// integrity summarizes the verification. v is nil if there was none.
func integrity(v *result.Verified) status {
	if v == nil {
		return status{Text: "not read back", Good: true}
	}
	var faults []string
	for _, f := range []struct {
		n    int64
		what string
	}{{v.Missing, "missing"}, {v.Duplicated, "duplicated"}, {v.Damaged, "damaged"}} {
		if f.n != 0 {
			faults = append(faults, count(f.n)+" "+f.what)
		}
	}
	if len(faults) == 0 {
		return status{Text: count(v.Read) + " read back, all intact", Good: true, Matters: true}
	}
	return status{Text: count(v.Read) + " read back, " + strings.Join(faults, ", "), Matters: true}
}

// status is a short text and the colour to show it in.
type status struct {
	Text    string
	Good    bool
	Matters bool // false: no colour
}

// Class returns the CSS class of the colour.
func (v status) Class() string {
	switch {
	case !v.Matters:
		return "plain"
	case v.Good:
		return "good"
	default:
		return "bad"
	}
}
