package comparison

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/result"
)

// turn is one complete measurement of one system.
type turn struct {
	*run
	system  int
	name    string
	cluster Cluster
	loads   map[string]*loaded // of the shapes so far, by Short
}

func (t *turn) take(ctx context.Context) error {
	if err := t.runCluster(ctx); err != nil {
		return orCause(ctx, err)
	}
	if err := t.runPair(ctx); err != nil {
		return err
	}
	if err := t.runOnNewNodes(ctx, onKeyedNodes, "keyed records"); err != nil {
		return err
	}
	return t.runOnNewNodes(ctx, onGroupNodes, "groups")
}

// orCause returns the context's cause if it was cancelled, because err is then only a consequence.
func orCause(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func (t *turn) runCluster(ctx context.Context) (err error) {
	t.progress("start")
	t.loads = make(map[string]*loaded)
	if t.cluster, err = t.Systems[t.system].Cluster(ctx); err != nil {
		return orCause(ctx, err)
	}
	defer func() { err = errors.Join(err, t.cluster.Close()) }()
	defer func() { err = orCause(ctx, err) }()
	took, err := t.cluster.Start(ctx)
	if err != nil {
		return err
	}
	t.add(t.system, startLine(), took.Seconds())
	if err := t.measureIdle(ctx); err != nil {
		return err
	}
	if err := t.measureAll(ctx, t.shapes(onCluster)); err != nil {
		return err
	}
	return t.measureFailover(ctx)
}

// runOnNewNodes measures the shapes of a stage, if there are any, on three nodes of their own.
func (t *turn) runOnNewNodes(ctx context.Context, of stage, what string) (err error) {
	shapes := t.shapes(of)
	if len(shapes) == 0 {
		return nil
	}
	t.progress("start of three nodes for " + what)
	if t.cluster, err = t.Systems[t.system].Cluster(ctx); err != nil {
		return orCause(ctx, err)
	}
	defer func() {
		t.progress("removal of the nodes' files")
		err = errors.Join(orCause(ctx, err), t.cluster.Close())
	}()
	if _, err := t.cluster.Start(ctx); err != nil {
		return err
	}
	return t.measureAll(ctx, shapes)
}

// prepareDisk moves the nodes into cgroups if a shape limits their disk, and returns the shapes that can be measured. This
// comes before all loads, because cgroup v2 charges a file's write-back to the cgroup that first wrote to it.
func (t *turn) prepareDisk(shapes []Shape) []Shape {
	limited := func(s Shape) bool { return s.DiskWrites > 0 }
	if !slices.ContainsFunc(shapes, limited) {
		return shapes
	}
	err := t.cluster.LimitDisk(0)
	if err == nil {
		return shapes
	}
	t.progress("the slow disk is skipped: " + err.Error())
	t.remark("The slow disk was skipped: %v.", err)
	for _, s := range shapes {
		if limited(s) {
			t.left -= s.minDuration()
		}
	}
	return slices.DeleteFunc(shapes, limited)
}

func (t *turn) measureAll(ctx context.Context, shapes []Shape) error {
	shapes = t.prepareDisk(shapes)
	if err := t.warmUp(ctx, shapes); err != nil {
		return err
	}
	for i, s := range shapes {
		t.progress(s.Name)
		if i > 0 && !s.Reads {
			if err := t.cluster.DropCaches(ctx); err != nil {
				return err
			}
		}
		if err := t.measure(ctx, s); err != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
		t.left -= s.minDuration()
	}
	return nil
}

func (t *turn) progress(what string) {
	if t.Progress != nil {
		t.Progress(t.name+": "+what, t.left)
	}
}

// measureIdle records the memory of the idle nodes.
func (t *turn) measureIdle(ctx context.Context) error {
	if err := retry.Sleep(ctx, t.Settle); err != nil {
		return err
	}
	u, err := t.cluster.Usage()
	if err != nil {
		return err
	}
	t.left -= t.Settle
	t.add(t.system, idleLine(), megabytes(u.ResidentBytes))
	return nil
}

// measure runs a shape and records its values. An interrupted load is discarded.
func (t *turn) measure(ctx context.Context, s Shape) (err error) {
	if err := t.prime(ctx, s); err != nil {
		return err
	}
	if s.DiskWrites > 0 {
		if err := t.cluster.LimitDisk(s.DiskWrites); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, t.cluster.LimitDisk(0)) }()
	}
	var found result.Result
	var failure error
	samples, err := sampleUsage(t.cluster, func() { found, failure = t.load(ctx, s) })
	if err := errors.Join(failure, err, ctx.Err()); err != nil {
		return err
	}
	found.Name = s.Name
	l := loaded{Result: found, base: t.loads[s.base]}
	t.loads[s.Short] = &l
	l.used = usageBetween(samples, l.Started, l.Started.Add(time.Duration(l.Seconds*float64(time.Second))))
	if err := t.addLines(s, l); err != nil {
		return err
	}
	t.addRun(found)
	if s.Keyed && !l.used.diskCounted {
		t.remark("Disk writes were not counted: the nodes' directories are on no block device.")
	}
	if side := l.side(); side != nil && side.Failures() > 0 {
		t.remark("In %s, %s: %d records failed or were not sent in time, and have no latency.", t.name, s.Name, side.Failures())
	}
	return nil
}

// load runs a shape against the cluster. At a fixed rate it is no error if all records were acknowledged after the measured time,
// since they have a latency all the same.
func (t *turn) load(ctx context.Context, s Shape) (result.Result, error) {
	found, err := t.Load(ctx, t.cluster.Bootstrap(), s)
	if s.Rate > 0 && errors.Is(err, result.ErrNoRecords) {
		return found, nil
	}
	return found, err
}

func (t *turn) addRun(r result.Result) {
	t.found.Runs = append(t.found.Runs, report.Run{System: t.found.Systems[t.system].Name, Result: r})
}

// addLines adds a value to each line of a shape.
func (t *turn) addLines(s Shape, l loaded) error {
	for _, line := range s.lines {
		value, known := line.of(l)
		switch {
		case known:
			t.add(t.system, line, value)
		case !line.optional:
			return fmt.Errorf("nothing was measured of %q", line.what)
		}
	}
	return nil
}

// measureFailover kills leaders one after the other, and records the median and longest gap.
func (t *turn) measureFailover(ctx context.Context) error {
	var gaps []float64
	for number := 1; number <= t.Losses; number++ {
		t.progress(fmt.Sprintf("kill -9 of a leader, %d of %d", number, t.Losses))
		gap, err := t.cluster.KillLeader(ctx)
		if err != nil {
			return fmt.Errorf("loss of a leader: %w", err)
		}
		gaps = append(gaps, gap.Seconds())
	}
	if n := len(gaps); n > 0 {
		slices.Sort(gaps)
		t.add(t.system, medianGapLine(n), (gaps[(n-1)/2]+gaps[n/2])/2)
		t.add(t.system, longestGapLine(n), gaps[n-1])
	}
	return nil
}
