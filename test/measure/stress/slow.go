package stress

import (
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/test/measure/crowd"
	"github.com/chronik/chronik/test/measure/harness"
)

const (
	slowMany = 100
	slowRate = 1000
	// slowGiB is enough data for each consumer to request more than the socket buffers hold.
	slowGiB = 0.5
	// slowMiBGoal is the goal for a node's memory per stalled consumer.
	slowMiBGoal = 1
	// slowSilenceGoal is the goal for how many seconds other consumers may get nothing. Beyond slowSilenceMax the workload
	// fails.
	slowSilenceGoal, slowSilenceMax = 1, 10
)

// slow runs an end-to-end load next to consumers that read a little and then stall.
func slow() workload {
	return workload{
		name: "slow",
		what: "100 consumers that ask for much, take 4 KiB and stall, while others go on",
		run: func(s *env) error {
			if err := s.create(harness.Topic{Name: "old", Partitions: commonPartitions}); err != nil {
				return err
			}
			if _, err := s.cluster.Run(s.ctx, flood("old", float64(s.bytesMax(slowGiB)))); err != nil {
				return err
			}
			others := comparison.Shape{Name: "others, without them", Callers: commonPartitions, Rate: slowRate, Consumers: 1}
			without, err := s.report(others)
			if err != nil {
				return err
			}
			var stalled crowd.Crowd
			defer stalled.Close()
			n := s.scaled(slowMany)
			if err := s.stall(&stalled, n); err != nil {
				return err
			}
			others.Name = fmt.Sprintf("others, with %d that stall", n)
			with, err := s.report(others)
			if err != nil {
				return err
			}
			gone, err := stalled.Gone(20 * time.Millisecond)
			if err != nil {
				return err
			}
			s.say("%d of %d were ended by the nodes meanwhile", gone, n)
			more := float64(with[0].Used.ResidentBytes-without[0].Used.ResidentBytes) / harness.MiB
			s.goal("memory of a node for each that stalls", max(0, more)/float64(n), slowMiBGoal, " MiB")
			return s.checkProgress(&with[0].Sides[1])
		},
	}
}

// stall adds n stalled consumers, spread over all partitions.
func (s *env) stall(stalled *crowd.Crowd, n int) error {
	return s.step(fmt.Sprintf("stall %d readers", n), func() error {
		known, err := s.cluster.View.Topic(s.ctx, 1, "old")
		if err != nil {
			return err
		}
		for i := range n {
			p := i % len(known)
			if err := stalled.Stall(s.ctx, s.cluster.Node(known[p].Leader).Addr, "old", int32(p)); err != nil {
				return fmt.Errorf("reader %d: %w", i, err)
			}
		}
		served, err := stalled.Take()
		s.say("%d of %d had something to read at once", served, n)
		return err
	})
}

// checkProgress checks that the other consumers were not blocked for long.
func (s *env) checkProgress(others *result.Side) error {
	longest := 0
	empty := 0
	for _, second := range others.Over {
		empty++
		if second.Records > 0 {
			empty = 0
		}
		longest = max(longest, empty)
	}
	s.goal("others read nothing for", float64(longest), slowSilenceGoal, " s")
	if others.Records == 0 || longest > slowSilenceMax {
		return fmt.Errorf("other consumers read nothing for %d s of %d", longest, len(others.Over))
	}
	return nil
}
