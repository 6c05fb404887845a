package comparison

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/saved"
	"github.com/chronik/chronik/internal/tools/bench/warmup"
)

// otherDurability returns the topic setting that gives a system the durability of the other. Kafka then fsyncs before it acknowledges.
// chronik then acknowledges from the page cache, and fsyncs about when Linux would write it back.
func otherDurability(s report.System) string {
	if s.Synced {
		return "flush.ms=30000"
	}
	return "flush.messages=1"
}

// begin returns the measurement of a shape, with a figure for each line and no values yet.
func (t *turn) begin(s Shape) *saved.Measurement {
	m := &saved.Measurement{
		Scenario: s.scenario, Load: s.Short, Name: s.Name, Position: s.position, Rate: s.Rate,
		System: t.column, Machine: t.Machine(), Date: time.Now(),
	}
	if s.variant != "" {
		m.System.Name += " with " + s.variant
		m.System.About, m.System.Synced, m.System.Role = "the same nodes, with that topic setting", !m.System.Synced, report.Variant
	}
	ceiling := t.Limits.Ceiling.Unsynced
	if m.System.Synced {
		ceiling = t.Limits.Ceiling.Synced
	}
	for _, l := range s.lines {
		f := saved.Figure{What: l.what, Unit: l.unit, Better: l.better, Goals: l.goals, Explains: l.explains}
		if l.bounded {
			f.Ceiling = ceiling * 1e6 / float64(s.RecordBytes)
		}
		m.Figures = append(m.Figures, f)
	}
	return m
}

// addLoad adds a load's details, remarks and values to its measurement.
func addLoad(m *saved.Measurement, s Shape, l Loaded) error {
	m.Runs = append(m.Runs, l.Result)
	if m.System.JIT && l.Seconds > 0 {
		m.Compiling = new(l.Used.Compiled.Seconds() / l.Seconds)
	}
	if s.Keys > 0 && !l.Used.DiskCounted {
		m.Remarks = append(m.Remarks, "Disk writes were not counted: the nodes' directories are on no block device.")
	}
	if side := l.side(); side != nil && side.Failures() > 0 {
		m.Remarks = append(m.Remarks, fmt.Sprintf("%s, %s: %d records failed or were not sent in time.", m.System.Name, s.Name, side.Failures()))
	}
	if s.Cleaned {
		text, err := describeCleanup(l.Verified)
		if err != nil {
			return err
		}
		m.Remarks = append(m.Remarks, fmt.Sprintf("In %s, %s.", m.System.Name, text))
	}
	return addValues(m, s, l)
}

// addValues adds a value to each figure. Latency and cost at a rate that was not sustained would only describe the client's queue.
func addValues(m *saved.Measurement, s Shape, l Loaded) error {
	for i, line := range s.lines {
		f := &m.Figures[i]
		value, known := line.of(l)
		switch {
		case line.better == report.Less && !s.Sustained(l.Result):
			f.Note = report.NotSustained
		case known:
			f.Values = append(f.Values, value)
			if slices.ContainsFunc(m.WarmUps, func(c warmup.Curve) bool { return !c.Settled }) {
				f.Note = "not settled"
			}
		case !line.optional:
			return fmt.Errorf("nothing was measured of %q", line.what)
		}
	}
	return nil
}

// finish keeps and saves a measurement that has ended with err. One that was interrupted is discarded.
func (t *turn) finish(ctx context.Context, s Shape, m *saved.Measurement, err error) {
	if ctx.Err() != nil {
		return
	}
	m.Seconds, m.Machine.LoadEnd = time.Since(m.Date).Seconds(), t.Machine().LoadStart
	if err != nil {
		t.progress("FAILED: " + err.Error())
		t.fail(fmt.Errorf("%s: %w", s.title(), err))
		m.Failure = err.Error()
		for i := range m.Figures {
			m.Figures[i].Values, m.Figures[i].Note = nil, "failed"
		}
	}
	t.found = append(t.found, *m)
	turns := slices.DeleteFunc(slices.Clone(t.found), func(other saved.Measurement) bool { return !m.Repeats(other) })
	if err := t.Save(turns); err != nil {
		t.fail(fmt.Errorf("save %s: %w", s.Short, err))
	}
}
