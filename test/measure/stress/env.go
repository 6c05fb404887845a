package stress

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/disk"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/meter"
	"github.com/chronik/chronik/test/measure/table"
)

// env is the environment of a running workload: its cluster, the meter, and the findings so far.
type env struct {
	Options
	ctx        context.Context
	results    *table.Table
	shared     *harness.Env
	name       string // of the workload
	cluster    *harness.Cluster
	meter      *meter.Meter
	cgroups    []*disk.Cgroup // of the nodes, if the workload limits their disks
	secured    *tls.Config    // the clients' TLS configuration, if the nodes have a TLS listener
	warmed     []string       // the loads on which Kafka has been warmed
	violations []string       // the guarantees that did not hold
}

// open starts the nodes.
func (s *env) open() error {
	err := s.step("start three nodes", func() error { return s.cluster.Start(s.ctx, 1, 2, 3) })
	if err != nil {
		return err
	}
	if err := s.cluster.AwaitBrokers(s.ctx); err != nil {
		return err
	}
	var nodes []meter.Node
	for _, n := range s.cluster.Nodes {
		watched := meter.Node{ID: n.ID, PID: n.PID()}
		if s.Target == "chronik" {
			watched.Metrics = "http://" + n.AdminAddr() + "/metrics"
		}
		nodes = append(nodes, watched)
	}
	s.meter = meter.New(nodes)
	return nil
}

// create creates a topic, and returns when all nodes know it with all replicas in sync.
func (s *env) create(t harness.Topic) error {
	what := fmt.Sprintf("create topic %s of %d partitions", t.Name, t.Partitions)
	return s.step(what, func() error { return s.cluster.CreateTopic(s.ctx, t) })
}

// end checks what every workload requires: the nodes are alive, shut down cleanly, and logged no error. Kafka's nodes are
// killed instead, because when all three stop at once the last two wait for a controller.
func (s *env) end() error {
	if s.ctx.Err() != nil {
		return s.ctx.Err()
	}
	err := s.stop()
	for _, n := range s.cluster.Nodes {
		lines, failure := errorsLogged(n.LogPath)
		err = errors.Join(err, failure)
		report := s.violation
		if s.Tiering && s.Target != "chronik" { // the peer is measured, not tested
			report = s.say
		}
		if len(lines) > 0 {
			report("node %d has logged %d errors, the first: %s", n.ID, len(lines), lines[0])
		}
	}
	return err
}

func (s *env) stop() error {
	if s.Target != "chronik" {
		return s.meter.Begin() // fails if a node has exited
	}
	return s.step("stop the nodes", func() error {
		var err error
		asked := s.cluster.Running()
		for _, n := range asked {
			if failure := n.Interrupt(); failure != nil {
				err = errors.Join(err, fmt.Errorf("node %d had ended: %w", n.ID, failure))
			}
		}
		for _, n := range asked {
			err = errors.Join(err, n.AwaitExit())
		}
		return err
	})
}

// violation records a guarantee that did not hold.
func (s *env) violation(format string, args ...any) {
	s.violations = append(s.violations, fmt.Sprintf(format, args...))
}

// note says what is being done.
func (s *env) note(format string, args ...any) {
	s.shared.Logf("%s: %s", s.name, fmt.Sprintf(format, args...))
}

// progressInterval is the time between two progress lines.
const progressInterval = 2 * time.Second

// step runs do, and prints its elapsed time periodically.
func (s *env) step(what string, do func() error) error {
	done := make(chan struct{})
	said := make(chan struct{})
	go func() {
		defer close(said)
		tick := time.NewTicker(progressInterval)
		defer tick.Stop()
		for began := time.Now(); ; {
			select {
			case <-tick.C:
				s.note("%s: %.0f s", what, time.Since(began).Seconds())
			case <-done:
				return
			}
		}
	}()
	err := do()
	close(done)
	<-said
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}
