package stress

import (
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/test/measure/crowd"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

// connections runs one producer next to many idle connections to one node.
func connections() workload {
	const many = 10_000
	return workload{
		name: "connections", what: "10,000 idle connections to a node, and one client that goes on producing",
		files: func(o *Options) int { return o.scaled(many) },
		run: func(s *env) error {
			if err := s.reportIdleAndBusy(0); err != nil {
				return err
			}
			var idle crowd.Crowd
			defer idle.Close()
			n := s.scaled(many)
			each, err := idle.JoinMany(s.ctx, s.cluster.Node(1), n)
			if err != nil {
				return err
			}
			s.goal("resident memory a connection", each/harness.KiB, 32, " KiB")
			if err := s.reportIdleAndBusy(n); err != nil {
				return err
			}
			answered, err := idle.Ask(s.ctx)
			s.say("%d of %d connections answer", answered, n)
			return err
		},
	}
}

// reportIdleAndBusy measures the nodes at rest, and then with one producer.
func (s *env) reportIdleAndBusy(connections int) error {
	u, err := s.cluster.Idle(s.ctx, 5*time.Second)
	if err != nil {
		return err
	}
	s.say("at rest, %d connections: %.0f ms of CPU a second, all nodes; RSS %s MiB", connections,
		1000*u.CPU.Seconds()/u.Took.Seconds(), table.Number(float64(u.ResidentBytes)/harness.MiB))
	_, err = s.report(comparison.Shape{Name: fmt.Sprintf("one client, with %d connections", connections), Callers: 1})
	return err
}
