package mirroring

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/sites"
	"github.com/chronik/chronik/test/interop/harness/workload"
)

// The topics of the applications that move.
const ordersTopic, countsTopic = "orders", "counts"

// wholeMove is the state of the suite move. A producer writes numbers to ordersTopic, and an exactly-once application of Kafka
// Streams counts them by key into countsTopic. Each topic has a consumer that stores its own offsets.
type wholeMove struct {
	twoSites
	written        int // by earlier producers
	producer       *workload.Feed
	streams        *cluster.Node
	orders, counts *sink
}

// RunMove moves the applications from three nodes of Kafka to three of chronik, and back.
func RunMove(s *harness.Suite) {
	m := &wholeMove{twoSites: twoSites{sites.Pair{Suite: s}}, orders: newSink(ordersTopic), counts: newSink(countsTopic)}
	m.RunSteps([]sites.Step{
		{Name: "three nodes of Kafka and three of chronik start", Run: func(c *harness.Check) {
			m.start(c, sites.NewestKafka(), cluster.Size)
		}},
		{Name: "the applications run on Kafka", Run: func(c *harness.Check) {
			m.Kafka.CreateTopic(c, ordersTopic, workload.Partitions)
			m.Kafka.CreateTopic(c, countsTopic, workload.Partitions)
			m.startApplications(c, m.Kafka.Site)
		}},
		{Name: "mirror create", Run: func(c *harness.Check) { m.mirror(c, "create "+mirrorName, "--source", m.Kafka.Bootstrap()) }},
		{Name: "a node of Kafka is killed", Run: func(c *harness.Check) { m.killsLeader(c, m.Kafka.Site) }},
		{Name: "a node of chronik is killed", Run: func(c *harness.Check) { m.killsLeader(c, m.Chronik) }},
		{Name: "mirror verify under load", Run: func(c *harness.Check) {
			m.mirror(c, "status "+mirrorName+" --wait")
			m.mirror(c, "verify "+mirrorName)
		}},
		{Name: "mirror promote --fence, after Streams was killed", Run: func(c *harness.Check) {
			m.stopApplications(c)
			m.mirror(c, "promote "+mirrorName+" --fence")
			m.awaitCopies(c, ordersTopic, countsTopic)
		}},
		{Name: "the applications run on chronik", Run: func(c *harness.Check) { m.startApplications(c, m.Chronik) }},
		{Name: "a node of chronik is killed again", Run: func(c *harness.Check) { m.killsLeader(c, m.Chronik) }},
		{Name: "every record was counted and read once", Run: func(c *harness.Check) { m.drains(c, m.Chronik) }},
		{Name: "mirror reverse", Run: m.reverses},
		{Name: "the applications run on Kafka again", Run: func(c *harness.Check) { m.startApplications(c, m.Kafka.Site) }},
		{Name: "every record was counted and read once, after the way back", Run: func(c *harness.Check) { m.drains(c, m.Kafka.Site) }},
	})
}

func (m *wholeMove) startApplications(c *harness.Check, s *sites.Site) {
	m.streams = m.Programs.AddProgram("", nil, append(c.Tools.Streams.Java("256m", c.Tools.Built.Streams), "Counts", s.Bootstrap(),
		"counter", ordersTopic, countsTopic, filepath.Join(m.Programs.Dir, "state"))...)
	c.NoError(m.streams.Start())
	m.orders.start(c, &m.twoSites, s)
	m.counts.start(c, &m.twoSites, s)
	client, before := m.NewClient(c, s), m.written
	m.producer = workload.StartFeed(func(first, last int) error {
		var records []*kgo.Record
		for n := before + first; n <= before+last; n++ {
			records = append(records, &kgo.Record{Topic: ordersTopic, Partition: int32(n % 10 % workload.Partitions),
				Key: fmt.Append(nil, "key-", n%10), Value: []byte(strconv.Itoa(n))})
		}
		ctx, cancel := context.WithTimeout(c.Ctx, harness.SettleTimeout)
		defer cancel()
		return client.ProduceSync(ctx, records...).FirstErr()
	})
	m.AddCleanUp(m.producer.Stop)
	m.awaitProgress(c)
}

// awaitProgress waits until records that are yet to be written have been counted.
func (m *wholeMove) awaitProgress(c *harness.Check) {
	m.counts.await(c, m.written+m.producer.FutureCount())
}

func (m *wholeMove) stopProducer(c *harness.Check) {
	given, err := m.producer.Finish()
	c.NoError(err)
	m.written += given
}

// stopApplications leaves records that are not counted yet, and probably an open transaction.
func (m *wholeMove) stopApplications(c *harness.Check) {
	c.NoError(m.streams.Kill())
	m.orders.stop()
	m.counts.stop()
	m.stopProducer(c)
}

// killsLeader kills the leader of a partition of orders, and starts it again once the applications have gone on without it.
func (m *wholeMove) killsLeader(c *harness.Check, s *sites.Site) {
	view, err := cluster.NewView(s.Cluster)
	c.NoError(err)
	defer view.Close()
	partitions, err := view.AwaitTopic(c.Ctx, ordersTopic, s.IDs(), cluster.FullISR)
	c.NoError(err)
	c.NoError(s.Node(partitions[0].Leader).Kill())
	m.awaitProgress(c)
	sites.StartServers(c, s.Node(partitions[0].Leader))
	_, err = view.AwaitTopic(c.Ctx, ordersTopic, s.IDs(), cluster.FullISR)
	c.NoError(err)
	m.awaitProgress(c)
}

// drains stops the applications when they have done all their work, and checks what the consumers have read, and what a new
// one reads from the beginning.
func (m *wholeMove) drains(c *harness.Check, s *sites.Site) {
	m.stopProducer(c)
	afresh := newSink(countsTopic)
	afresh.start(c, &m.twoSites, s)
	for _, consumer := range []*sink{m.orders, m.counts, afresh} {
		consumer.await(c, m.written)
		consumer.stop()
	}
	c.NoError(m.streams.Kill())
	c.NoError(workload.CountedOnce(checks.Text(m.counts.lines), m.written))
	c.NoError(workload.CountedOnce(checks.Text(afresh.lines), m.written))
	var want []string
	for n := 1; n <= m.written; n++ {
		want = append(want, fmt.Sprintf("key-%d:%d", n%10, n))
	}
	c.SameLines(checks.Text(m.orders.lines), want...)
}

func (m *wholeMove) reverses(c *harness.Check) {
	c.Within(time.Minute, time.Second, func() error { // Kafka Streams does not leave its group, and its session lasts 45 s
		plan := m.mirror(c, "reverse "+mirrorName+" --dry-run")
		c.Matches(plan, ordersTopic, countsTopic)
		return harness.ErrorUnless(!strings.Contains(plan, "has members at Kafka"), "%s", plan)
	})
	m.mirror(c, "reverse "+mirrorName+" --yes")
	m.awaitCopiedBack(c, ordersTopic, countsTopic)
}

// awaitCopiedBack waits until Kafka has chronik's committed records, at the same offsets. Its batches and markers differ.
func (m *twoSites) awaitCopiedBack(c *harness.Check, topics ...string) {
	for _, topic := range topics {
		c.Await(func() error {
			wanted, err := m.Chronik.Logs(c.Ctx, topic)
			copied, other := m.Kafka.Logs(c.Ctx, topic)
			for p := range min(len(wanted), len(copied)) {
				err = errors.Join(err, sites.FirstDifference("committed record of "+topic, copied[p].Committed, wanted[p].Committed))
			}
			return errors.Join(err, other)
		})
	}
}

// sink is a consumer of committed records that stores its offsets outside the cluster, as Flink and Spark do. It fails where
// another would reset them.
type sink struct {
	topic string
	stop  func()

	mu      sync.Mutex
	offsets map[int32]kgo.Offset
	lines   []string // key:value
	err     error
}

func newSink(topic string) *sink {
	s := &sink{topic: topic, offsets: map[int32]kgo.Offset{}}
	for p := range int32(workload.Partitions) {
		s.offsets[p] = kgo.NewOffset().At(0)
	}
	return s
}

func (s *sink) start(c *harness.Check, m *twoSites, at *sites.Site) {
	client := m.NewClient(c, at, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{s.topic: maps.Clone(s.offsets)}),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.FetchMaxWait(time.Second))
	var running sync.WaitGroup
	running.Go(func() {
		for fetches := client.PollFetches(c.Ctx); !fetches.IsClientClosed() && c.Ctx.Err() == nil; fetches = client.PollFetches(c.Ctx) {
			s.add(fetches)
		}
	})
	s.stop = func() { client.Close(); running.Wait() }
}

func (s *sink) add(fetches kgo.Fetches) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.err = fetches.Err()
	}
	for _, r := range fetches.Records() {
		s.lines = append(s.lines, string(r.Key)+":"+string(r.Value))
		s.offsets[r.Partition] = kgo.NewOffset().At(r.Offset + 1)
	}
}

// await waits until the sink has read so many records, and has met no error.
func (s *sink) await(c *harness.Check, count int) {
	c.Await(func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		return errors.Join(s.err, harness.ErrorUnless(len(s.lines) >= count, "%d records of %s, want %d", len(s.lines), s.topic, count))
	})
}
