package measure

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

const (
	// The absent node misses all of bulkTopic. A synchronous sender produces to liveTopic all the time.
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
	live    latencyLog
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
		bulk, err := s.newLoad(ctx, bulkTopic, load.AsyncPlan(bulkBytes, 50_000))
		if err != nil {
			return err
		}
		live, err := s.newLoad(ctx, liveTopic, load.SyncPlan(liveBytes))
		if err != nil {
			return err
		}
		live.Hooks = load.Hooks{Prepare: s.live.sent, Finished: s.live.finished}
		sender := load.Start(ctx, live.Options)
		defer sender.Abort()

		var filled load.Outcome
		fill := func(ctx context.Context) (err error) {
			filled, err = s.fill(ctx, bulk)
			return err
		}
		if err := harness.Steps(ctx, s.inSync, s.stopNode, fill, s.restartNode, s.inSync, s.pauseNode); err != nil {
			return err
		}
		sent, err := sender.Stop(ctx)
		if err != nil {
			return err
		}
		return errors.Join(s.readBack(ctx, bulk, filled), s.readBack(ctx, live, sent))
	})
}

// newLoad creates a topic, and prepares a load on it.
func (s *catchup) newLoad(ctx context.Context, topic string, plan load.Plan) (*harness.Load, error) {
	if err := s.nodes.CreateTopic(ctx, harness.Topic{Name: topic, Partitions: catchupPartitions}); err != nil {
		return nil, err
	}
	return harness.NewLoad(ctx, s.nodes.Connection(), topic, plan)
}

func (s *catchup) inSync(ctx context.Context) error {
	return s.watch(ctx, "three nodes in sync", s.phase)
}

func (s *catchup) stopNode(ctx context.Context) error {
	if _, err := s.nodes.Node(absentNode).Stop(); err != nil {
		return err
	}
	return s.watch(ctx, "one node is stopped", s.phase)
}

// fill writes what the absent node misses, in large batches and equally to all partitions.
func (s *catchup) fill(ctx context.Context, bulk *harness.Load) (filled load.Outcome, err error) {
	bulk.Plan.Records = s.bulkRecords()
	bulk.Producer, err = s.nodes.NewClient(kgo.DefaultProduceTopic(bulkTopic),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(bulk.Plan.Buffered),
		kgo.RecordPartitioner(kgo.UniformBytesPartitioner(256*harness.KiB, false, false, nil)))
	if err != nil {
		return filled, err
	}
	defer bulk.Producer.Close()
	if filled, err = load.RunStrict(ctx, bulk.Options); err == nil {
		s.addTransfer("the other two are written to", filled.Seconds)
	}
	return filled, err
}

func (s *catchup) restartNode(ctx context.Context) error {
	s.live.take()
	began := time.Now()
	if err := s.nodes.Node(absentNode).Start(); err != nil {
		return err
	}
	if err := s.awaitFullISR(ctx, liveTopic); err != nil {
		return err
	}
	s.addPhase("the node is back, and in sync where little was written").Add("s", time.Since(began).Seconds())
	if err := s.awaitFullISR(ctx, bulkTopic); err != nil {
		return err
	}
	s.addTransfer("the node has caught up", time.Since(began).Seconds())
	return nil
}

func (s *catchup) pauseNode(ctx context.Context) error {
	node := s.nodes.Node(absentNode)
	if err := node.Pause(); err != nil {
		return err
	}
	err := s.watch(ctx, fmt.Sprintf("one node is paused for %s (SIGSTOP)", catchupPause), catchupPause)
	if err := errors.Join(err, node.Resume()); err != nil {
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

// watch measures the sender's latency for some time.
func (s *catchup) watch(ctx context.Context, what string, length time.Duration) error {
	s.live.take()
	err := retry.Sleep(ctx, length)
	s.addPhase(what)
	return err
}

// addPhase adds a row with the sender's latencies since they were last taken.
func (s *catchup) addPhase(what string) *table.Row {
	s.env.Logf("measured: %s", what)
	latencies := s.live.take()
	return s.results.Append(what).Add("sender's records", float64(len(latencies))).AddPercentiles(latencies, 50, 99, 100)
}

// addTransfer adds a row for a phase in which all of bulkTopic was written or replicated.
func (s *catchup) addTransfer(what string, seconds float64) {
	s.addPhase(what).Add("s", seconds).Add("MB/s", s.gib*harness.GiB/1e6/seconds)
}

func (s *catchup) readBack(ctx context.Context, l *harness.Load, sent load.Outcome) error {
	v, err := l.ReadBack(ctx, sent.Ledger)
	if err != nil {
		return err
	}
	s.results.Notef("%s: %d records acknowledged, %d read back", l.Topic, v.Acknowledged, v.Read)
	return harness.CheckVerified(l.Topic, v)
}

// latencyLog collects the latencies of one synchronous sender, so that they can be split into phases.
type latencyLog struct {
	mu        sync.Mutex
	latencies []time.Duration
	sentAt    time.Time // of the record in flight; zero if there is none
}

func (l *latencyLog) sent(int, *kgo.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sentAt = time.Now()
}

func (l *latencyLog) finished(_ *kgo.Record, latency time.Duration, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.latencies = append(l.latencies, latency)
	l.sentAt = time.Time{}
}

// take returns the latencies since its last call, and the age of the record in flight, which may be stuck.
func (l *latencyLog) take() []time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	taken := l.latencies
	l.latencies = nil
	if !l.sentAt.IsZero() {
		taken = append(taken, time.Since(l.sentAt))
	}
	return taken
}
