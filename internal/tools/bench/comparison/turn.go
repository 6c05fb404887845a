package comparison

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/saved"
	"github.com/chronik/chronik/internal/tools/bench/warmup"
)

// turn measures some scenarios on one set of nodes of one system.
type turn struct {
	*run
	name      string
	system    System
	column    report.System
	scenarios []Scenario

	cluster   Cluster
	startTime time.Duration
	noLimit   error              // why the disk cannot be limited
	bases     map[string]*Loaded // the loads so far, by Short
}

func (t *turn) take(ctx context.Context) (err error) {
	t.progress("start")
	layout := t.scenarios[0].Layout
	if layout == pairOfNodes {
		return t.runPair(ctx, t.scenarios[0].Shapes)
	}
	if t.cluster, err = t.system.Cluster(ctx, layout); err != nil {
		return err
	}
	defer func() {
		t.progress("removal of the nodes' files")
		err = errors.Join(err, t.cluster.Close())
	}()
	if t.startTime, err = t.cluster.Start(ctx); err != nil {
		return err
	}
	t.bases = make(map[string]*Loaded)
	d := t.newDriver(t.cluster)
	for _, scenario := range t.scenarios {
		t.runScenario(ctx, d, t.shapes(scenario))
	}
	return nil
}

// shapes returns a scenario's shapes, each followed by its variant if it has one.
func (t *turn) shapes(of Scenario) (all []Shape) {
	for _, s := range of.Shapes {
		all = append(all, s)
		if s.main && t.Flush && t.column.Role != report.Earlier {
			s.variant = otherDurability(t.column)
			s.Topic, s.TopicConfig = s.Topic+"-flushed", []string{s.variant}
			all = append(all, s)
		}
	}
	return all
}

func (t *turn) runScenario(ctx context.Context, d *Driver, shapes []Shape) {
	d.Warm = false
	// This comes before all loads, because cgroup v2 charges a file's write-back to the cgroup that first wrote to it.
	if slices.ContainsFunc(shapes, func(s Shape) bool { return s.DiskWrites > 0 }) {
		t.noLimit = t.cluster.LimitDisk(0)
	}
	for _, s := range shapes {
		if ctx.Err() != nil {
			return
		}
		t.progress(s.title())
		m := t.begin(s)
		err := t.measure(ctx, d, s, m)
		t.left -= s.minDuration()
		t.finish(ctx, s, m, err)
	}
}

// measure warms the nodes up on a shape, runs it, and adds its values to m.
func (t *turn) measure(ctx context.Context, d *Driver, s Shape, m *saved.Measurement) error {
	if s.DiskWrites > 0 && t.noLimit != nil {
		m.Remarks = append(m.Remarks, fmt.Sprintf("The slow disk was skipped: %v.", t.noLimit))
		return nil //nolint:nilerr // the remark reports it
	}
	if s.probe != nil {
		if err := d.DeleteTopic(ctx); err != nil {
			return err
		}
		l, err := s.probe(t, ctx)
		if err != nil {
			return err
		}
		return addValues(m, s, l)
	}
	if err := t.warmUp(ctx, d, s, m); err != nil {
		return err
	}
	l, err := d.Measure(ctx, s)
	if err != nil {
		return err
	}
	l.Name, l.base = s.Name, t.bases[s.base]
	if s.variant == "" && s.Sustained(l.Result) {
		t.bases[s.Short] = &l
	}
	return addLoad(m, s, l)
}

func (t *turn) newDriver(n Nodes) *Driver {
	d := &Driver{Nodes: n, Load: t.Load, Limit: t.JITLimit}
	if t.column.JIT {
		d.Rule = warmup.AtLeast(t.JITWarmUp)
		d.Rule.Max = 2*t.JITWarmUp + t.JITLimit
	}
	return d
}

// warmUp warms the nodes up on a shape, if they need it, and adds the curve to m.
func (t *turn) warmUp(ctx context.Context, d *Driver, s Shape, m *saved.Measurement) error {
	left := t.left
	curve, err := d.WarmUp(ctx, s, func(p warmup.Point) {
		if !d.Warm {
			t.left = left - min(d.Rule.Min, time.Duration(p.Seconds*float64(time.Second)))
		}
		t.progress(fmt.Sprintf("warm-up on %s, %s", s.Short, p))
	})
	if err == nil && len(curve.Points) > 0 {
		t.progress(fmt.Sprintf("warm-up on %s: %s", s.Short, curve))
		m.WarmUps = append(m.WarmUps, curve)
	}
	return err
}

func (t *turn) progress(what string) { t.Progress(t.name+": "+what, max(0, t.left)) }

func (t *turn) fail(err error) { t.failures = append(t.failures, fmt.Errorf("%s: %w", t.name, err)) }

// minDuration returns a lower bound for the turn's duration.
func (t *turn) minDuration() (sum time.Duration) {
	for _, scenario := range t.scenarios {
		if t.column.JIT && scenario.Shapes[0].probe == nil {
			sum += t.JITWarmUp
		}
		for _, s := range t.shapes(scenario) {
			sum += s.minDuration()
		}
		if scenario.Layout == pairOfNodes {
			sum *= 2
		}
	}
	return sum
}
