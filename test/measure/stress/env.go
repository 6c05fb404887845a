package stress

import (
	"context"
	"errors"
	"fmt"
	"math"
	"syscall"

	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

// env is the environment of a running workload: its cluster, and its table.
type env struct {
	Options
	ctx     context.Context
	results *table.Table
	shared  *harness.Env
	name    string // of the workload
	cluster *harness.Cluster
}

// create creates a topic, and returns when all nodes know it with all replicas in sync.
func (s *env) create(t harness.Topic) error {
	what := fmt.Sprintf("create topic %s of %d partitions", t.Name, t.Partitions)
	return s.step(what, func() error { return s.cluster.CreateTopic(s.ctx, t) })
}

// end checks what every workload requires: the nodes shut down cleanly, and logged no error. Kafka's nodes are left to be
// killed instead, because when all three stop at once the last two wait for a controller.
func (s *env) end() (err error) {
	if s.ctx.Err() != nil {
		return s.ctx.Err()
	}
	if s.Target == "chronik" {
		asked := s.cluster.Running()
		for _, n := range asked {
			err = errors.Join(err, n.Interrupt())
		}
		for _, n := range asked {
			err = errors.Join(err, n.AwaitExit())
		}
	}
	for _, n := range s.cluster.Nodes {
		lines, failure := errorsLogged(n.LogPath)
		if len(lines) > 0 {
			failure = fmt.Errorf("node %d has logged %d errors, the first: %s", n.ID, len(lines), lines[0])
		}
		if failure != nil && s.Tiering && s.Target != "chronik" { // the peer is measured, not tested
			s.say("%v", failure)
		} else {
			err = errors.Join(err, failure)
		}
	}
	return err
}

// note says what is being done.
func (s *env) note(format string, args ...any) {
	s.shared.Logf("%s: %s", s.name, fmt.Sprintf(format, args...))
}

// step says what do does, and runs it.
func (s *env) step(what string, do func() error) error {
	s.note("%s", what)
	if err := do(); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// say adds a remark below the table.
func (s *env) say(format string, args ...any) { s.results.Notef(format, args...) }

// goal prints a figure, its upper limit, and whether it is within it.
func (s *env) goal(what string, is, most float64, unit string) {
	held := "held"
	if is > most || math.IsNaN(is) {
		held = "NOT held"
	}
	s.say("%s: %s%s, goal <= %s%s: %s", what, table.Number(is), unit, table.Number(most), unit, held)
}

// checkDiskSpace returns an error if the disk has no room for the given bytes.
func (s *env) checkDiskSpace(bytes float64) error {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(s.cluster.Dir, &disk); err != nil {
		return err
	}
	const spare = 1.1 // indexes, and what is written meanwhile
	if free := float64(disk.Bavail) * float64(disk.Bsize); free < spare*bytes {
		return fmt.Errorf("%s has %.1f GiB free, and %.1f are needed: choose a smaller -gib, or another TMPDIR",
			s.cluster.Dir, free/harness.GiB, spare*bytes/harness.GiB)
	}
	return nil
}
