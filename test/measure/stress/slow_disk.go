package stress

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/disk"
	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/payload"
	"github.com/chronik/chronik/internal/tools/bench/stats"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/measure/harness"
)

const (
	slowDiskTopic = "keyed"
	// slowDiskWrites is how many writes a second the slow disk does, and slowDiskRate how many records are produced.
	slowDiskWrites, slowDiskRate = 5, 100
	// movedGoal is the goal for how many seconds a slow disk keeps its leaders, and slowedGoal that for p99 afterwards, as a
	// multiple of what it was before.
	movedGoal, slowedGoal = 5, 2
	// leadersBackMax bounds the wait for a recovered node to lead again.
	leadersBackMax = 2 * time.Minute
	// leadersEvery is how often the leaders are looked up.
	leadersEvery = 100 * time.Millisecond
)

// slowDisk limits the disk writes of one node for a while, under a steady load: first those of a node that only leads
// partitions, then those of the active controller. It needs the right to make cgroups.
func slowDisk() workload {
	return workload{
		name: "slow-disk",
		what: "one disk of three does 5 writes a second for a while, under 100 keyed records a second (as root)",
		run: func(s *env) error {
			device, err := disk.Of(s.cluster.Dir)
			if err != nil {
				return err
			}
			for _, n := range s.cluster.Nodes {
				g, err := device.NewCgroup(n.PID())
				if err != nil {
					return fmt.Errorf("make a cgroup: %w", err)
				}
				s.cgroups = append(s.cgroups, g)
			}
			if err := s.create(harness.Topic{Name: slowDiskTopic, Partitions: commonPartitions}); err != nil {
				return err
			}
			controller, err := s.cluster.View.AwaitController(s.ctx, s.cluster.IDs()...)
			if err != nil {
				return err
			}
			if err := s.measureSlowDisk("a leader's disk", controller%cluster.Size+1); err != nil {
				return err
			}
			return s.measureSlowDisk("the controller's disk", controller)
		},
	}
}

// measureSlowDisk runs one load through three phases of equal length. In the second, a node's disk is slow.
func (s *env) measureSlowDisk(what string, node int) error {
	phase := int(s.length().Seconds())
	plan := s.plan()
	plan.Duration = 3 * time.Duration(phase) * time.Second
	plan.Rate = slowDiskRate
	plan.Keys = payload.RandomKeys(1000)
	plan.Async = true
	plan.Buffered = slowDiskRate * phase
	var fault errgroup.Group
	var moved, back time.Duration
	m, err := s.announce(what, traffic{topic: slowDiskTopic, plan: plan, second: func(second load.Second) {
		if second.Number == phase-1 {
			fault.Go(func() (err error) {
				moved, back, err = s.slowDown(node)
				return err
			})
		}
	}})
	if err = errors.Join(err, fault.Wait()); err != nil {
		return err
	}
	verified, err := s.readBack(&m)
	if err != nil {
		return err
	}
	seconds := p99s(m.side(0).Over, 1000) // the records of an empty second have waited for at least that second
	from := min(movedGoal, phase-1)
	s.results.Row("it goes on leading for, s").Add(what, moved.Seconds()).Set("goal", fmt.Sprint("≤ ", movedGoal))
	s.results.Row("the longest wait of a record, s").Add(what, m.side(0).Latency.Max/1000)
	s.results.Row("p99 before, ms").Add(what, stats.Median(seconds[:phase]))
	s.results.Row(fmt.Sprintf("p99 once the disk has been slow for %d s, ms", from)).Add(what, stats.Median(seconds[phase+from:2*phase])).
		Set("goal", fmt.Sprintf("≤ %d × before", slowedGoal))
	s.results.Row("p99 after the disk's recovery, ms").Add(what, stats.Median(seconds[2*phase:]))
	if moved < s.length() {
		s.results.Row("from the recovery until it leads again, s").Add(what, back.Seconds())
	}
	s.results.Row("records that failed").Add(what, float64(m.side(0).Failures()))
	s.results.Row("records read back").Add(what, float64(verified.Read))
	return nil
}

// slowDown limits a node's writes for one phase. It returns how long the node went on leading, at most that phase, and how
// long after the phase it led its preferred partitions again.
func (s *env) slowDown(node int) (moved, back time.Duration, err error) {
	limit := s.cgroups[node-1]
	witness := node%cluster.Size + 1
	await := func(atMost time.Duration, holds func(controller int, partitions []cluster.Partition) bool) error {
		return cluster.Await(s.ctx, atMost, leadersEvery, func(ctx context.Context) error {
			partitions, err := s.cluster.View.Topic(ctx, witness, slowDiskTopic)
			controller, failed := s.cluster.View.Controller(ctx, witness)
			if err = errors.Join(err, failed); err == nil && !holds(controller, partitions) {
				err = fmt.Errorf("the controller is %d, and the partitions are %+v", controller, partitions)
			}
			return err
		})
	}
	err = await(time.Second, func(_ int, partitions []cluster.Partition) bool {
		return slices.ContainsFunc(partitions, func(p cluster.Partition) bool { return p.Leader == node })
	})
	if err != nil {
		return 0, 0, fmt.Errorf("node %d leads nothing before its disk is slow: %w", node, err)
	}
	began := time.Now()
	if err := limit.Limit(slowDiskWrites); err != nil {
		return 0, 0, err
	}
	_ = await(s.length(), func(controller int, partitions []cluster.Partition) bool { // if it never does, the goal says so
		return controller != node && !slices.ContainsFunc(partitions, func(p cluster.Partition) bool { return p.Leader == node || p.Leader < 1 })
	})
	moved = time.Since(began)
	if err := errors.Join(retry.Sleep(s.ctx, s.length()-moved), limit.Limit(0)); err != nil {
		return 0, 0, err
	}
	began = time.Now()
	err = await(leadersBackMax, func(_ int, partitions []cluster.Partition) bool {
		return !slices.ContainsFunc(partitions, func(p cluster.Partition) bool { return p.Replicas[0] == node && p.Leader != node })
	})
	return moved, time.Since(began), err
}
