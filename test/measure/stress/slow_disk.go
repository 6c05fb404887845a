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
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

const (
	slowDiskTopic = "keyed"
	// slowDiskWrites is how many writes a second the slow disk does, and slowDiskRate how many records are produced.
	slowDiskWrites, slowDiskRate = 5, 100
	// movedGoal is the goal for how many seconds a slow disk keeps its leaders, and slowedGoal that for p99 afterwards, as a
	// multiple of what it was before.
	movedGoal, slowedGoal = 5, 2
	// leadersEvery is how often the leaders are looked up.
	leadersEvery = 100 * time.Millisecond
)

// slowDisk limits the disk writes of one node for a while, under a steady load: first those of a node that only leads
// partitions, then those of the active controller. It needs the right to make cgroups.
func slowDisk() scenario {
	return scenario{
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
			if err := s.create(topic{name: slowDiskTopic, partitions: commonPartitions}); err != nil {
				return err
			}
			controller, err := s.view.AwaitController(s.ctx, s.cluster.IDs()...)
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
	phase := int(s.length.Seconds())
	plan := s.plan()
	plan.Duration, plan.Rate, plan.Keys = 3*time.Duration(phase)*time.Second, slowDiskRate, payload.RandomKeys(1000)
	plan.Async, plan.Buffered = true, slowDiskRate*phase
	var fault errgroup.Group
	var moved, back time.Duration
	m, err := s.report(what, traffic{topic: slowDiskTopic, plan: plan, second: func(second load.Second) {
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
	seconds := m.side(0).Over
	before, during, after := seconds[:phase], seconds[phase:2*phase], seconds[2*phase:]
	usual, _ := p99s(before)
	slowed, _ := p99s(during[min(movedGoal, phase-1):])
	for i, of := range [][]result.Point{before, during, after} {
		median, worst := p99s(of)
		s.say("p99 of each second %s: median %s ms, worst %s ms", []string{"before", "while it is slow", "after"}[i], number(median), number(worst))
	}
	s.goal("the node leads nothing after", moved.Seconds(), movedGoal, " s")
	s.goal(fmt.Sprintf("the median from second %d on, times that before", movedGoal), slowed/usual, slowedGoal, "")
	if moved < s.length {
		s.say("it leads its partitions again %s s after the recovery", number(back.Seconds()))
	}
	return nil
}

// slowDown limits a node's writes for one phase. It returns how long the node went on leading, at most that phase, and how
// long after the phase it led its preferred partitions again.
func (s *env) slowDown(node int) (moved, back time.Duration, err error) {
	limit, witness := s.cgroups[node-1], node%cluster.Size+1
	await := func(atMost time.Duration, holds func(controller int, partitions []cluster.Partition) bool) error {
		return cluster.Await(s.ctx, atMost, leadersEvery, func(ctx context.Context) error {
			partitions, err := s.view.Topic(ctx, witness, slowDiskTopic)
			controller, failed := s.view.Controller(ctx, witness)
			if err = errors.Join(err, failed); err == nil && !holds(controller, partitions) {
				err = fmt.Errorf("the controller is %d, and the partitions are %+v", controller, partitions)
			}
			return err
		})
	}
	began := time.Now()
	if err := limit.Limit(slowDiskWrites); err != nil {
		return 0, 0, err
	}
	_ = await(s.length, func(controller int, partitions []cluster.Partition) bool { // if it never does, the goal says so
		return controller != node && !slices.ContainsFunc(partitions, func(p cluster.Partition) bool { return p.Leader == node || p.Leader < 1 })
	})
	moved = time.Since(began)
	if err := errors.Join(retry.Sleep(s.ctx, s.length-moved), limit.Limit(0)); err != nil {
		return 0, 0, err
	}
	began = time.Now()
	err = await(createMax, func(_ int, partitions []cluster.Partition) bool {
		return !slices.ContainsFunc(partitions, func(p cluster.Partition) bool { return p.Replicas[0] == node && p.Leader != node })
	})
	return moved, time.Since(began), err
}

// p99s returns the median and the maximum of the p99 latencies of some seconds.
func p99s(seconds []result.Point) (median, worst float64) {
	var all []float64
	for _, p := range seconds {
		if p.Records == 0 { // its records have waited for longer than the second
			p.P99 = 1000
		}
		all = append(all, p.P99)
	}
	slices.Sort(all)
	return all[len(all)/2], all[len(all)-1]
}
