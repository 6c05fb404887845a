package stress

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/disk"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/measure/meter"
)

// env is the environment of a running scenario: its cluster, the meter, and the findings so far.
type env struct {
	options
	ctx           context.Context
	out           io.Writer // figures
	progress      io.Writer
	name          string // of the scenario
	cluster       *cluster.Cluster
	view          *cluster.View
	meter         *meter.Meter
	cgroups       []*disk.Cgroup // of the nodes, if the scenario limits their disks
	secured       *tls.Config    // the clients' TLS configuration, if the nodes have a TLS listener
	headerPrinted bool
	violations    []string // the guarantees that did not hold
}

// open starts the nodes.
func (s *env) open() error {
	err := s.step("start three nodes", func() error { return s.cluster.Start(s.ctx, 1, 2, 3) })
	if err != nil {
		return err
	}
	var nodes []meter.Node
	for _, n := range s.cluster.Nodes {
		watched := meter.Node{ID: n.ID, PID: n.PID()}
		if s.target == "chronik" {
			watched.Metrics = "http://" + n.AdminAddr() + "/metrics"
		}
		nodes = append(nodes, watched)
	}
	s.meter = meter.New(nodes)
	s.view, err = cluster.NewView(s.cluster)
	return err
}

func (s *env) close() {
	if s.view != nil {
		s.view.Close()
	}
}

// end checks what every scenario requires: the nodes are alive, shut down cleanly, and logged no error. Kafka's nodes are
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
		if s.tiering && s.target != "chronik" { // the peer is measured, not tested
			report = s.say
		}
		if len(lines) > 0 {
			report("node %d has logged %d errors, the first: %s", n.ID, len(lines), lines[0])
		}
	}
	return err
}

func (s *env) stop() error {
	if s.target != "chronik" {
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
	fmt.Fprintf(s.progress, "%s: %s\n", s.name, fmt.Sprintf(format, args...))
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
