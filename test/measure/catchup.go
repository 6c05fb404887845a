package measure

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

const (
	// The absent node misses all of bulkTopic. A synchronous sender produces to liveTopic in every phase.
	absentNode = 3
	bulkTopic  = "bulk"
	bulkBytes  = 1024
	liveTopic  = "live"
	liveBytes  = 256

	catchupPartitions = 6
	// catchupPause is how long the node is paused at the end.
	catchupPause = 5 * time.Second
)

// catchup measures how fast a node catches up after missing a lot of data, and a producer's latency meanwhile. It also
// measures that latency while a node is paused. Every record is read back.
type catchup struct {
	gib   float64
	phase time.Duration

	env     *harness.Env
	nodes   *harness.Cluster
	results *table.Table
}

func catchupFlags(set *flag.FlagSet) measurement {
	s := &catchup{}
	set.Float64Var(&s.gib, "gib", 10, "how much the node misses, in GiB")
	set.DurationVar(&s.phase, "phase", 10*time.Second, "how long the latency is measured in each steady state")
	return s
}

func (s *catchup) bulkRecords() int64 { return int64(s.gib * harness.GiB / bulkBytes) }

func (s *catchup) Check() error {
	if s.bulkRecords() < 1 {
		return fmt.Errorf("-gib %g: the node must miss at least one record", s.gib)
	}
	return nil
}

func (s *catchup) Run(ctx context.Context, env *harness.Env) error {
	s.env = env
	s.results = table.New(fmt.Sprintf("A node misses %g GiB, beside one synchronous sender", s.gib), "s", "MB/s")
	defer s.results.Print(env.Out)
	return env.WithChronik(ctx, nil, func(c *harness.Cluster) error {
		s.nodes = c
		for _, topic := range []string{bulkTopic, liveTopic} {
			if err := c.CreateTopic(ctx, harness.Topic{Name: topic, Partitions: catchupPartitions}); err != nil {
				return err
			}
		}
		if err := harness.Steps(ctx, s.inSync, s.stopNode, s.fill, s.restartNode, s.inSync, s.pauseNode); err != nil {
			return err
		}
		v, err := c.ReadBack(ctx)
		s.results.Notef("%d records acknowledged, %d read back", v.Acknowledged, v.Read)
		return err
	})
}

// measure adds a row with the duration of a step, and with the latency of a synchronous sender meanwhile. bytes are those that the
// step writes or replicates.
func (s *catchup) measure(ctx context.Context, what string, bytes float64, step func() error) error {
	s.env.Logf("%s", what)
	live := comparison.Shape{Topic: liveTopic, RecordBytes: liveBytes, Callers: 1, WarmUp: time.Second, Verify: true}
	found, err := s.nodes.Beside(ctx, live, step)
	if err != nil && !errors.Is(err, result.ErrNoRecords) { // one record may wait for all of the step
		return fmt.Errorf("%s: %w", what, err)
	}
	side := &found.Sides[0]
	row := s.results.Append(what).Add("s", found.Seconds).Add("sender's records", float64(side.Records)).
		Add("p50 ms", side.Latency.P50).Add("p99 ms", side.Latency.P99).Add("max ms", side.Latency.Max)
	if bytes > 0 {
		row.Add("MB/s", bytes/1e6/found.Seconds)
	}
	return nil
}

func (s *catchup) inSync(ctx context.Context) error {
	return s.measure(ctx, "three nodes in sync", 0, func() error { return retry.Sleep(ctx, s.phase) })
}

func (s *catchup) stopNode(ctx context.Context) error {
	if _, err := s.nodes.Node(absentNode).Stop(); err != nil {
		return err
	}
	return s.measure(ctx, "one node is stopped", 0, func() error { return retry.Sleep(ctx, s.phase) })
}

// fill writes what the absent node misses, equally to all partitions.
func (s *catchup) fill(ctx context.Context) error {
	return s.measure(ctx, "the other two are written to", s.gib*harness.GiB, func() error {
		_, err := s.nodes.Run(ctx, comparison.Shape{
			Topic: bulkTopic, RecordBytes: bulkBytes, InFlight: 50_000, RoundRobin: true, Records: s.bulkRecords(), Verify: true,
		})
		return err
	})
}

func (s *catchup) restartNode(ctx context.Context) error {
	return s.measure(ctx, "the node is back, and catches up", s.gib*harness.GiB, func() error {
		began := time.Now()
		if err := s.nodes.Node(absentNode).Start(); err != nil {
			return err
		}
		if err := s.awaitFullISR(ctx, liveTopic); err != nil {
			return err
		}
		s.results.Notef("Where little was written, it was in sync after %s s.", table.Number(time.Since(began).Seconds()))
		return s.awaitFullISR(ctx, bulkTopic)
	})
}

func (s *catchup) pauseNode(ctx context.Context) error {
	node := s.nodes.Node(absentNode)
	err := s.measure(ctx, "one node is paused (SIGSTOP)", 0, func() error {
		return errors.Join(node.Pause(), retry.Sleep(ctx, catchupPause), node.Resume())
	})
	if err != nil {
		return err
	}
	return s.awaitFullISR(ctx, liveTopic)
}

// awaitFullISR waits until node 1, which is never stopped, reports a full ISR. There is no practical time limit.
func (s *catchup) awaitFullISR(ctx context.Context, topic string) error {
	return cluster.Await(ctx, 24*time.Hour, 50*time.Millisecond, func(ctx context.Context) error {
		partitions, err := s.nodes.View.Topic(ctx, 1, topic)
		return cmp.Or(err, cluster.FullISR(partitions))
	})
}
