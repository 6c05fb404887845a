package interop

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// The topics of the applications that move.
const ordersTopic, countsTopic = "orders", "counts"

// wholeMove is the state of the suite move. A producer writes numbers to ordersTopic, and an exactly-once application of Kafka
// Streams counts them by key into countsTopic. Each topic has a consumer that stores its own offsets.
type wholeMove struct {
	twoSites
	written        int // by earlier producers
	producer       *feed
	streams        *cluster.Node
	orders, counts *sink
}

// runMove moves the applications from three nodes of Kafka to three of chronik, and back.
func runMove(s *suiteRun) {
	m := &wholeMove{twoSites: twoSites{sitePair{suiteRun: s}}, orders: newSink(ordersTopic), counts: newSink(countsTopic)}
	m.follow([]siteStep{
		{name: "three nodes of Kafka and three of chronik start", take: func(c *check) { m.start(c, newestSource(), cluster.Size) }},
		{name: "the applications run on Kafka", take: func(c *check) {
			m.kafka.createTopic(c, ordersTopic, partitionsOfEach)
			m.kafka.createTopic(c, countsTopic, partitionsOfEach)
			m.startApplications(c, m.kafka.site)
		}},
		{name: "mirror create", take: func(c *check) { m.mirror(c, "create "+mirrorName, "--source", m.kafka.Bootstrap()) }},
		{name: "a node of Kafka is killed", take: func(c *check) { m.killsLeader(c, m.kafka.site) }},
		{name: "a node of chronik is killed", take: func(c *check) { m.killsLeader(c, m.chronik) }},
		{name: "mirror verify under load", take: func(c *check) {
			m.mirror(c, "status "+mirrorName+" --wait")
			m.mirror(c, "verify "+mirrorName)
		}},
		{name: "mirror promote --fence, after Streams was killed", take: func(c *check) {
			m.stopApplications(c)
			m.mirror(c, "promote "+mirrorName+" --fence")
			m.awaitCopies(c, ordersTopic, countsTopic)
		}},
		{name: "the applications run on chronik", take: func(c *check) { m.startApplications(c, m.chronik) }},
		{name: "a node of chronik is killed again", take: func(c *check) { m.killsLeader(c, m.chronik) }},
		{name: "every record was counted and read once", take: func(c *check) { m.drains(c, m.chronik) }},
		{name: "mirror reverse", take: m.reverses},
		{name: "the applications run on Kafka again", take: func(c *check) { m.startApplications(c, m.kafka.site) }},
		{name: "every record was counted and read once, after the way back", take: func(c *check) { m.drains(c, m.kafka.site) }},
	})
}

func (m *wholeMove) startApplications(c *check, s *site) {
	m.streams = m.programs.AddProgram("", nil, append(c.tools.streams.Java("256m", c.tools.built.streams), "Counts", s.Bootstrap(),
		"counter", ordersTopic, countsTopic, filepath.Join(m.programs.Dir, "state"))...)
	c.NoError(m.streams.Start())
	m.orders.start(c, &m.twoSites, s)
	m.counts.start(c, &m.twoSites, s)
	client, before := m.newClient(c, s), m.written
	m.producer = startFeed(func(first, last int) error {
		var records []*kgo.Record
		for n := before + first; n <= before+last; n++ {
			records = append(records, &kgo.Record{Topic: ordersTopic, Partition: int32(n % 10 % partitionsOfEach),
				Key: fmt.Append(nil, "key-", n%10), Value: []byte(strconv.Itoa(n))})
		}
		ctx, cancel := context.WithTimeout(c.Ctx, settleMax)
		defer cancel()
		return client.ProduceSync(ctx, records...).FirstErr()
	})
	m.addCleanUp(m.producer.stop)
	m.awaitProgress(c)
}

// awaitProgress waits until records that are yet to be written have been counted.
func (m *wholeMove) awaitProgress(c *check) { m.counts.await(c, m.written+m.producer.later()) }

func (m *wholeMove) stopProducer(c *check) {
	given, err := m.producer.end()
	c.NoError(err)
	m.written += given
}

// stopApplications leaves records that are not counted yet, and probably an open transaction.
func (m *wholeMove) stopApplications(c *check) {
	c.NoError(m.streams.Kill())
	m.orders.stop()
	m.counts.stop()
	m.stopProducer(c)
}

// killsLeader kills the leader of a partition of orders, and starts it again once the applications have gone on without it.
func (m *wholeMove) killsLeader(c *check, s *site) {
	view, err := cluster.NewView(s.Cluster)
	c.NoError(err)
	defer view.Close()
	partitions, err := view.AwaitTopic(c.Ctx, ordersTopic, s.IDs(), cluster.FullISR)
	c.NoError(err)
	c.NoError(s.Node(partitions[0].Leader).Kill())
	m.awaitProgress(c)
	startServers(c, s.Node(partitions[0].Leader))
	_, err = view.AwaitTopic(c.Ctx, ordersTopic, s.IDs(), cluster.FullISR)
	c.NoError(err)
	m.awaitProgress(c)
}

// drains stops the applications when they have done all their work, and checks what the consumers have read, and what a new
// one reads from the beginning.
func (m *wholeMove) drains(c *check, s *site) {
	m.stopProducer(c)
	afresh := newSink(countsTopic)
	afresh.start(c, &m.twoSites, s)
	for _, consumer := range []*sink{m.orders, m.counts, afresh} {
		consumer.await(c, m.written)
		consumer.stop()
	}
	c.NoError(m.streams.Kill())
	c.NoError(countedOnce(text(m.counts.lines), m.written))
	c.NoError(countedOnce(text(afresh.lines), m.written))
	var want []string
	for n := 1; n <= m.written; n++ {
		want = append(want, fmt.Sprintf("key-%d:%d", n%10, n))
	}
	c.SameLines(text(m.orders.lines), want...)
}

func (m *wholeMove) reverses(c *check) {
	c.Matches(m.mirror(c, "reverse "+mirrorName+" --dry-run"), ordersTopic, countsTopic)
	m.mirror(c, "reverse "+mirrorName+" --yes")
	m.awaitCopiedBack(c, ordersTopic, countsTopic)
}

// awaitCopiedBack waits until Kafka has chronik's committed records, at the same offsets. Its batches and markers differ.
func (m *twoSites) awaitCopiedBack(c *check, topics ...string) {
	for _, topic := range topics {
		c.await(func() error {
			wanted, err := m.chronik.logs(c.Ctx, topic)
			copied, other := m.kafka.logs(c.Ctx, topic)
			for p := range min(len(wanted), len(copied)) {
				err = errors.Join(err, firstDifference("committed record of "+topic, copied[p].committed, wanted[p].committed))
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
	for p := range int32(partitionsOfEach) {
		s.offsets[p] = kgo.NewOffset().At(0)
	}
	return s
}

func (s *sink) start(c *check, m *twoSites, at *site) {
	client := m.newClient(c, at, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{s.topic: maps.Clone(s.offsets)}),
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
func (s *sink) await(c *check, count int) {
	c.await(func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		return errors.Join(s.err, errorUnless(len(s.lines) >= count, "%d records of %s, want %d", len(s.lines), s.topic, count))
	})
}
