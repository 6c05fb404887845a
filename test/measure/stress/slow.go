package stress

import (
	"fmt"

	"github.com/chronik/chronik/internal/tools/bench/load"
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
			for _, name := range []string{"old", "live"} {
				if err := s.create(harness.Topic{Name: name, Partitions: commonPartitions}); err != nil {
					return err
				}
			}
			if _, err := s.fill("old", min(s.GiB, slowGiB)*harness.GiB); err != nil {
				return err
			}
			plan := s.plan()
			plan.Mode = load.EndToEnd
			plan.Concurrency = commonPartitions
			plan.Rate = slowRate
			others := traffic{topic: "live", plan: plan}
			without, err := s.report("others, without them", others)
			if err != nil {
				return err
			}
			var stalled crowd.Crowd
			defer stalled.Close()
			n := s.scaled(slowMany)
			if err := s.stall(&stalled, n); err != nil {
				return err
			}
			what := fmt.Sprintf("others, with %d that stall", n)
			with, err := s.announce(what, others)
			if err != nil {
				return err
			}
			gone, err := stalled.Gone()
			if err != nil {
				return err
			}
			stalled.Close() // so that they do not delay the reading back
			if err := s.conclude(what, &with); err != nil {
				return err
			}
			s.checkProgress(with.side(1))
			s.say("%d of %d were ended by the nodes meanwhile", gone, n)
			more := (with.usage.ResidentBytesMax - without.usage.ResidentBytesMax) / harness.MiB
			s.goal("memory of a node for each that stalls", max(0, more)/float64(n), slowMiBGoal, " MiB")
			return nil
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
func (s *env) checkProgress(others *result.Side) {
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
		s.violation("other consumers read nothing for %d s of %d", longest, len(others.Over))
	}
}
