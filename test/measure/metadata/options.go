package metadata

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/stats"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

// Options is the command line.
type Options struct {
	Partitions, PerTopic, Brokers int
}

// Check validates the options.
func (o Options) Check() error {
	if o.Partitions < 1 || o.PerTopic < 1 || o.Brokers < replicas {
		return fmt.Errorf("-partitions and -per-topic must be at least 1, and -brokers at least %d", replicas)
	}
	return nil
}

// Run measures, and prints the table.
func (o Options) Run(ctx context.Context, env *harness.Env) (err error) {
	dir, err := os.MkdirTemp("", "chronik-metadata-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	s := cluster{o: o, dir: dir, results: table.New(fmt.Sprintf("Metadata of %d partitions on %d brokers", o.Partitions, o.Brokers))}
	defer s.results.Print(env.Out)
	if err := s.open(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	return harness.Steps(ctx, s.fill, s.snapshot, s.reopen, s.commands, s.failover)
}

// timed runs a step, and records its duration and this process's CPU time.
func (s *cluster) timed(what string, do func() error) error {
	before := cpuTime()
	began := time.Now()
	if err := do(); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	s.results.Append(what).Add("ms", stats.Milliseconds(time.Since(began))).Add("CPU ms", stats.Milliseconds(cpuTime()-before))
	return nil
}

// cpuTime returns this process's CPU time so far.
func cpuTime() time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		return 0
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// heap returns the size of the live heap in bytes.
func heap() float64 {
	debug.FreeOSMemory()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}
