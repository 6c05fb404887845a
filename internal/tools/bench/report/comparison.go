package report

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/internal/tools/bench/warmup"
)

// Comparison is the result of measuring systems in turn, on the same machine and with the same client.
type Comparison struct {
	Title   string         `json:"title"`
	Date    time.Time      `json:"date"`
	Machine result.Machine `json:"machine"`
	// Systems has at least one entry. The first is the baseline. If there are others, the goals apply to them.
	Systems []System `json:"systems"`
	Rows    []Row    `json:"rows"`
	Notes   []string `json:"notes"` // a paragraph each
	Runs    []Run    `json:"runs"`  // the details, in the order in which they ran
	// WarmUps are those of JVMs, one for each load and turn.
	WarmUps []WarmUp `json:"warmUps,omitempty"`
	// Limits are the machine's limits, if they were measured.
	Limits []Limit `json:"limits,omitempty"`
	// LimitsInBrief summarizes them in a sentence.
	LimitsInBrief string `json:"limitsInBrief,omitempty"`
	// Remarks are sentences on what was skipped or went wrong. Unlike the notes, every format shows them.
	Remarks []string `json:"remarks,omitempty"`
	// Unfinished is the reason why the comparison ended early, if it did.
	Unfinished string `json:"unfinished,omitempty"`
}

// WarmUp is the course of a system's warm-up on a load.
type WarmUp struct {
	System string       `json:"system"`
	Load   string       `json:"load"`
	Curve  warmup.Curve `json:"curve"`
}

// Limit is one of the machine's limits, as text.
type Limit struct {
	What  string `json:"what"`
	Value string `json:"value"`
}

// System describes a measured system.
type System struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	About   string `json:"about"` // how it was set up
	// Synced is whether a record is on the disk before it is acknowledged.
	Synced bool `json:"synced"`
	// JIT is whether its code is compiled while it runs, so that new nodes are slow at first.
	JIT  bool `json:"jit,omitempty"`
	Role Role `json:"role,omitempty"`
}

// Role says why a system is measured.
type Role string

// The roles. Goals apply only to a subject.
const (
	Subject  Role = ""
	Baseline Role = "baseline"
	Variant  Role = "variant" // another setting of one of the two
	Earlier  Role = "earlier" // another build of the subject
)

// Row is one thing that was measured.
type Row struct {
	What   string `json:"what"`
	Unit   string `json:"unit"`
	Better Better `json:"better"`
	// Values has a list for each system, in the order of Systems, with the values of its runs in chronological order. An
	// empty list means that the system was not measured.
	Values [][]float64 `json:"values"`
	Goals  []Goal      `json:"goals,omitempty"`
	// Ceilings is empty, or has the machine's ceiling for each system. 0 means unknown.
	Ceilings []float64 `json:"ceilings,omitempty"`
	// Notes is empty, or has a text for each system: why it has no value, or what is wrong with its values.
	Notes []string `json:"notes,omitempty"`
}

// NotSustained is the note of a system that fell behind a load's fixed rate. It has missed the row's goals.
const NotSustained = "not sustained"

// Note returns a system's note, if it has one.
func (r Row) Note(system int) string {
	if system >= len(r.Notes) {
		return ""
	}
	return r.Notes[system]
}

// Cell returns a system's median, range and note as text.
func (r Row) Cell(system int) string {
	values, note := spanOf(r.Values[system]), r.Note(system)
	switch {
	case note == "":
		return values.text("")
	case values.Known():
		return values.text("") + ", " + note
	default:
		return note
	}
}

// Better says whether higher or lower values are better.
type Better string

// The directions.
const (
	More Better = "more"
	Less Better = "less"
)

// Goal is a minimum if more is better, and otherwise a maximum.
type Goal struct {
	Name  string  `json:"name"` // such as "required"; may be empty
	Of    Measure `json:"of"`
	Limit float64 `json:"limit"`
}

// Measure says what a goal's limit applies to.
type Measure string

// The measures.
const (
	Value Measure = "value" // the system's own, in the row's unit
	Ratio Measure = "ratio" // to the first system's
)

// Run is a result of one system.
type Run struct {
	System string        `json:"system"` // its name
	Result result.Result `json:"result"`
}

// WriteComparison writes an HTML document with a table, a plot of every row, and the details of the runs. It rejects an
// inconsistent comparison, such as a row without a list of values for each system, or with an unknown direction or measure.
func WriteComparison(w io.Writer, c Comparison) error {
	if err := c.check(); err != nil {
		return fmt.Errorf("write comparison: %w", err)
	}
	d := document{Title: c.Title, Comparison: newComparisonView(c)}
	for i, r := range c.Runs {
		d.Runs = append(d.Runs, newRun(i+1, r.System+": "+r.Result.Name, r.Result))
	}
	if err := d.write(w, "comparison"); err != nil {
		return fmt.Errorf("write comparison: %w", err)
	}
	return nil
}

func (c Comparison) check() error {
	if len(c.Systems) == 0 {
		return errors.New("no systems")
	}
	for _, r := range c.Runs {
		if !slices.ContainsFunc(c.Systems, func(s System) bool { return s.Name == r.System }) {
			return fmt.Errorf("a run of %q, which is not compared", r.System)
		}
	}
	for _, r := range c.Rows {
		if len(r.Values) != len(c.Systems) {
			return fmt.Errorf("row %q has values of %d systems, not %d", r.What, len(r.Values), len(c.Systems))
		}
		if n := len(r.Ceilings); n != 0 && n != len(c.Systems) {
			return fmt.Errorf("row %q has ceilings of %d systems, not %d", r.What, n, len(c.Systems))
		}
		if r.Better != More && r.Better != Less {
			return fmt.Errorf("row %q: better is %q, neither %q nor %q", r.What, r.Better, More, Less)
		}
		for _, g := range r.Goals {
			if g.Of != Value && g.Of != Ratio {
				return fmt.Errorf("row %q: a goal of %q, neither %q nor %q", r.What, g.Of, Value, Ratio)
			}
			if g.Of == Ratio && len(c.Systems) == 1 {
				return fmt.Errorf("row %q: a goal of a ratio to nothing", r.What)
			}
		}
	}
	return nil
}
