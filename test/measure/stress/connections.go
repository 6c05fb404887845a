package stress

import (
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/nodes/process"
	"github.com/chronik/chronik/test/measure/crowd"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

const (
	connectionsMany = 10_000
	// idleLength is how long the idle nodes are measured.
	idleLength = 5 * time.Second
	// crowded is the node that gets all the connections.
	crowded = 1
	// connectionBytesGoal is the goal for a node's memory per connection.
	connectionBytesGoal = 32 << 10
)

// connections runs one producer next to many idle connections.
func connections() workload {
	return workload{
		name:  "connections",
		what:  "10,000 idle connections to a node, and one client that goes on producing",
		files: func(o *Options) int { return o.scaled(connectionsMany) },
		run: func(s *env) error {
			if err := s.create(harness.Topic{Name: "connections", Partitions: commonPartitions}); err != nil {
				return err
			}
			one := traffic{topic: "connections", plan: s.plan()}
			if _, err := s.report("one client, without them", one); err != nil {
				return err
			}
			var idle crowd.Crowd
			defer idle.Close()
			n := s.scaled(connectionsMany)
			if err := s.openIdle(&idle, n); err != nil {
				return err
			}
			if _, err := s.report(fmt.Sprintf("one client, with %d connections", n), one); err != nil {
				return err
			}
			return s.checkConnections(&idle, n)
		},
	}
}

// openIdle opens n connections, and prints their cost in memory and idle CPU time.
func (s *env) openIdle(idle *crowd.Crowd, n int) error {
	node := s.cluster.Node(crowded)
	if err := s.measureIdle("no connections"); err != nil {
		return err
	}
	before, err := process.ResidentBytes(node.PID())
	if err != nil {
		return err
	}
	err = s.step(fmt.Sprintf("connect %d times", n), func() error {
		for i := range n {
			if err := idle.Join(s.ctx, node.Addr); err != nil {
				return fmt.Errorf("connection %d: %w", i, err)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := s.measureIdle(fmt.Sprintf("%d connections", n)); err != nil {
		return err
	}
	after, err := process.ResidentBytes(node.PID())
	if err != nil {
		return err
	}
	s.goal("resident memory a connection", (after-before)/float64(n)/1024, connectionBytesGoal/1024, " KiB")
	return nil
}

// measureIdle prints the idle nodes' CPU time and memory.
func (s *env) measureIdle(what string) error {
	if err := s.meter.Begin(); err != nil {
		return err
	}
	if err := s.step("rest", func() error { return retry.Sleep(s.ctx, idleLength) }); err != nil {
		return err
	}
	u, err := s.meter.Usage()
	if err != nil {
		return err
	}
	s.say("at rest, %s: %.0f ms of CPU a second, all nodes; RSS %s MiB", what,
		1000*u.CPU.Seconds()/u.Took.Seconds(), table.Number(u.ResidentBytesMax/harness.MiB))
	return nil
}

// checkConnections checks that every connection still gets a response.
func (s *env) checkConnections(idle *crowd.Crowd, n int) error {
	answered := 0
	err := s.step("ask on each connection", func() (err error) {
		answered, err = idle.Ask(s.ctx)
		return err
	})
	s.say("%d of %d connections answer", answered, n)
	return err
}
