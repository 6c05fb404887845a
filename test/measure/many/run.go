package many

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/process"
)

const (
	// replicas is the replication factor: one on each node.
	replicas = cluster.Size
	// pollInterval is the time between two metadata requests. A response for 10,000 partitions takes a node some
	// milliseconds.
	pollInterval = 50 * time.Millisecond
	// stepTimeout is far above what any step takes.
	stepTimeout = 10 * time.Minute
)

// run is the state of the measurement: the cluster, its clients and the acknowledged records.
type run struct {
	o       options
	out     io.Writer
	cluster *cluster.Cluster
	view    *cluster.View
	client  *kgo.Client
	admin   *kadm.Client
	acked   records
	empty   map[int]memory // each node's memory without partitions
	down    *cluster.Node  // killed, and not started again
}

func newRun(o options, out io.Writer) (*run, error) {
	c, err := cluster.Chronik(o.server, "CHRONIK_DELETE_TOPIC_GRACE_MS=0") // remove waits for the files to go
	if err != nil {
		return nil, err
	}
	s := &run{o: o, out: out, cluster: c, acked: make(records)}
	if s.view, err = cluster.NewView(c); err != nil {
		return s, errors.Join(err, s.close())
	}
	s.client, err = kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		// The client refreshes its metadata quickly, so that the nodes' time is measured and not its backoff.
		kgo.MetadataMinAge(20*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
		kgo.DialTimeout(time.Second))
	if err != nil {
		return s, errors.Join(err, s.close())
	}
	s.admin = kadm.NewClient(s.client)
	s.admin.SetTimeoutMillis(int32(stepTimeout.Milliseconds()))
	return s, nil
}

func (s *run) close() error {
	if s.client != nil {
		s.client.Close()
	}
	if s.view != nil {
		s.view.Close()
	}
	if s.o.keep {
		fmt.Fprintln(s.out, "kept:", s.cluster.Dir)
	}
	return s.cluster.Close(s.o.keep)
}

// topicNames returns the names of the run's topics.
func (s *run) topicNames() []string {
	names := make([]string, s.o.topics)
	for i := range names {
		names[i] = fmt.Sprintf("many-%d", i)
	}
	return names
}

func (s *run) count() int { return s.o.topics * s.o.partitions }

// start starts the nodes.
func (s *run) start(ctx context.Context) error {
	return s.cluster.Start(ctx, 1, 2, 3)
}

// measured runs a step, and returns its duration and the CPU time of the nodes that are running at its end.
func (s *run) measured(do func() error) (took, cpu time.Duration, err error) {
	const tick = time.Second / process.TicksPerSecond
	before := make(map[int]float64)
	for _, n := range s.cluster.Running() {
		if before[n.PID()], err = process.Ticks(n.PID()); err != nil {
			return 0, 0, err
		}
	}
	began := time.Now()
	if err := do(); err != nil {
		return 0, 0, err
	}
	took = time.Since(began)
	for _, n := range s.cluster.Running() {
		ticks, err := process.Ticks(n.PID())
		if err != nil {
			return 0, 0, err
		}
		cpu += time.Duration(ticks-before[n.PID()]) * tick
	}
	return took, cpu, nil
}

// line prints a figure.
func (s *run) line(what, format string, args ...any) {
	fmt.Fprintf(s.out, "%-58s %s\n", what, fmt.Sprintf(format, args...))
}

// timed measures a step and prints it.
func (s *run) timed(what, goal string, do func() error) error {
	took, cpu, err := s.measured(do)
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	s.line(what, "%8.2f s   nodes' CPU %6.2f s%s", took.Seconds(), cpu.Seconds(), ofGoal(goal))
	return nil
}

func ofGoal(goal string) string {
	if goal == "" {
		return ""
	}
	return "   goal: " + goal
}

// await retries look until it succeeds. On timeout it returns the last error.
func await(ctx context.Context, look func(context.Context) error) error {
	return cluster.Await(ctx, stepTimeout, pollInterval, look)
}
