package comparison

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/limits"
	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/internal/tools/bench/saved"
)

// Options describe a comparison.
type Options struct {
	Title     string
	Systems   []System
	Scenarios []Scenario
	Turns     int           // of each system
	Settle    time.Duration // the wait after the start before idle memory is measured
	// JITWarmUp is the minimum warm-up of a system with a JIT compiler, in each scenario. 0 means none at all.
	JITWarmUp time.Duration
	// JITLimit is how much longer a load's warm-up may go on to settle.
	JITLimit time.Duration
	// Flush repeats the main loads with the durability of the other system: see otherDurability.
	Flush bool

	Load    Load
	Machine func() result.Machine // describes the machine, with its current load in LoadStart
	Limits  limits.Limits         // the machine's limits; Cores is 0 if they were not measured
	// Save is called after each load, with all turns so far of that load and system.
	Save func(turns []saved.Measurement) error
	// Progress is called before each step, with a lower bound for the remaining time.
	Progress func(what string, left time.Duration)
}

// run is the state of a running comparison.
type run struct {
	Options
	described []report.System // in the order of Systems
	found     []saved.Measurement
	failures  []error       // after which the comparison went on
	left      time.Duration // a lower bound for the remaining time
}

// Run runs a comparison. It goes on after a load has failed. With an error, it returns the results that there are.
func Run(ctx context.Context, o Options) (report.Comparison, error) {
	if len(o.Systems) == 0 || o.Turns < 1 {
		return report.Comparison{}, fmt.Errorf("%d systems and %d turns: there is at least one of each", len(o.Systems), o.Turns)
	}
	r := &run{Options: o}
	if err := r.describe(ctx); err != nil {
		return report.Comparison{}, err
	}
	r.runTurns(ctx)
	return r.table()
}

func (r *run) describe(ctx context.Context) error {
	for _, s := range r.Systems {
		described, err := s.Describe(ctx)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(r.described, func(other report.System) bool { return other.Name == described.Name }) {
			return fmt.Errorf("two systems are called %s", described.Name)
		}
		r.described = append(r.described, described)
	}
	return nil
}

func (r *run) runTurns(ctx context.Context) {
	var turns []*turn
	for _, scenarios := range byNodes(r.Scenarios) {
		for number := 1; number <= r.Turns; number++ {
			for i, s := range r.described {
				t := &turn{run: r, system: r.Systems[i], column: s, scenarios: scenarios}
				t.name = fmt.Sprintf("turn %d of %d, %s", number, r.Turns, s.Name)
				turns, r.left = append(turns, t), r.left+t.minDuration()
			}
		}
	}
	for _, t := range turns {
		after := r.left - t.minDuration()
		err := t.take(ctx)
		if ctx.Err() != nil { // err is only a consequence
			t.fail(context.Cause(ctx))
			return
		}
		if err != nil {
			t.fail(err)
		}
		r.left = after
	}
}

// table returns all that was found, and the failures.
func (r *run) table() (report.Comparison, error) {
	c, err := saved.Table(r.found)
	if len(r.found) == 0 {
		c = report.Comparison{Date: time.Now(), Machine: r.Machine(), Systems: r.described}
	}
	c.Title, c.Notes = r.Title, r.notes()
	if r.Limits.Cores > 0 {
		for _, l := range r.Limits.Lines() {
			c.Limits = append(c.Limits, report.Limit(l))
		}
		c.LimitsInBrief = r.Limits.Brief()
	}
	if err = errors.Join(append(r.failures, err)...); err != nil {
		c.Unfinished = strings.TrimSuffix(strings.ReplaceAll(err.Error(), "\n", "; "), ".") // reports embed it in a sentence
	}
	return c, err
}

func (r *run) notes() []string {
	notes := []string{
		fmt.Sprintf("Systems took turns, %d each, on new nodes with empty directories. "+
			"Before each load that produces, earlier data was deleted, or fsynced and dropped from the page cache. "+
			"The clients shared the machine with the nodes.", r.Turns),
		"Memory is the resident memory of the largest node. CPU time is user and system time of all nodes, in the measured time.",
		"At a fixed rate, latency counts from when a record was due. It is left out if the system did not sustain the rate.",
		"The ceiling estimates the throughput that the cores allow, and the disk if the system fsyncs before it acknowledges, " +
			"with the client and all nodes on this machine. It ignores the cost of requests, batches and indexes.",
	}
	for _, s := range r.Scenarios {
		if s.note != "" && !slices.Contains(notes, s.note) {
			notes = append(notes, s.note)
		}
	}
	return notes
}
