package monitoring

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
)

const (
	recordBytes = 2000
	// roundRecords is how many records a topic gets at once. Each of its partitions gets the same share.
	roundRecords = 24
	// ordersPartitions is the size of the topic "orders", which every cluster has, and which alone is consumed.
	ordersPartitions = 6
	// recordAge is how old the records' timestamps are at the start, so that the lag in time is known.
	recordAge = 10 * time.Minute
	// refusedRecords is how many records are sent to "orders" that exceed its messageBytesMax.
	refusedRecords, messageBytesMax = 3, 100_000
)

// committedOffsets are the offsets of each group in each partition of "orders". With three partitions of offsets, these
// names give each node a group to coordinate.
func committedOffsets() map[string]int {
	return map[string]int{"readers-a": 1, "readers-b": 10, "readers-c": 20}
}

// loadedCluster is a cluster with a record of what it was given.
type loadedCluster struct {
	*cluster.Cluster
	view
	client *kgo.Client
	admin  *kadm.Client
	began  time.Time

	partitions map[string]int // by topic
	rounds     map[string]int // by topic, without the first round
	mu         sync.Mutex
	taken      map[int]int // records by node

	// mirrored is how many records the source of the mirror has; 0 without a mirror. The mirror's rate is so low that
	// each leader fetches once, and then stays behind.
	mirrored int
}

// OnProduceBatchWritten counts the records that each node has acknowledged.
func (l *loadedCluster) OnProduceBatchWritten(node kgo.BrokerMetadata, _ string, _ int32, batch kgo.ProduceBatchMetrics) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.taken[int(node.NodeID)] += batch.NumRecords
}

func (l *loadedCluster) connect(c *harness.Check, nodes *cluster.Cluster, v view) {
	l.Cluster, l.view, l.partitions, l.rounds, l.taken = nodes, v, map[string]int{}, map[string]int{}, map[int]int{}
	var err error
	l.client, err = kgo.NewClient(kgo.SeedBrokers(l.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.WithHooks(l),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0), kgo.MetadataMinAge(100*time.Millisecond))
	c.NoError(err)
	l.admin = kadm.NewClient(l.client)
}

func (l *loadedCluster) close() {
	if l.client != nil {
		l.client.Close()
	}
}

// createTopic makes a topic that load will write for some rounds. Each setting is name=value.
func (l *loadedCluster) createTopic(c *harness.Check, topic string, partitions, replicas, rounds int, settings ...string) {
	configs := map[string]*string{}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		configs[name] = &value
	}
	c.Await(func() error {
		_, err := l.admin.CreateTopic(c.Ctx, int32(partitions), int16(replicas), configs, topic)
		if errors.Is(err, kerr.TopicAlreadyExists) { // an attempt that has timed out made it
			return nil
		}
		return err
	})
	l.partitions[topic], l.rounds[topic] = partitions, rounds
}

// records is how many records a topic has after the load.
func (l *loadedCluster) records(topic string) int { return (1 + l.rounds[topic]) * roundRecords }

func (l *loadedCluster) writeRound(c *harness.Check, topic string) {
	var records []*kgo.Record
	for i := range roundRecords {
		records = append(records, &kgo.Record{
			Topic: topic, Partition: int32(i % l.partitions[topic]), Value: make([]byte, recordBytes), Timestamp: l.began.Add(-recordAge),
		})
	}
	c.NoError(l.client.ProduceSync(c.Ctx, records...).FirstErr())
}

// load writes the topics, reads "orders" once, commits the groups' offsets, and has some records refused. A topic's
// counters appear with its first records, and a rate lacks what precedes the first scrape. So the first round is scraped
// before the others are written.
func (l *loadedCluster) load(c *harness.Check) {
	for topic := range l.rounds {
		l.writeRound(c, topic)
	}
	l.awaits(c, fmt.Sprintf(`sum({__name__=~".+_messagesin.*_total", topic=~"[a-z]+", %s}) == %d`, l.instances(), len(l.rounds)*roundRecords))
	for topic, rounds := range l.rounds {
		for range rounds {
			l.writeRound(c, topic)
		}
	}
	l.client.AddConsumeTopics("orders")
	for left := l.records("orders"); left > 0; {
		fetches := l.client.PollFetches(c.Ctx)
		c.NoError(fetches.Err())
		left -= fetches.NumRecords()
	}
	l.client.PurgeTopicsFromConsuming("orders")
	for group, offset := range committedOffsets() {
		var offsets kadm.Offsets
		for partition := range int32(ordersPartitions) {
			offsets.AddOffset("orders", partition, int64(offset), -1)
		}
		c.Await(func() error { return l.admin.CommitAllOffsets(c.Ctx, group, offsets) })
	}
	for range refusedRecords {
		err := l.client.ProduceSync(c.Ctx, &kgo.Record{Topic: "orders", Value: make([]byte, 2*messageBytesMax)}).FirstErr()
		c.Equal("a large record is refused", errors.Is(err, kerr.MessageTooLarge), true)
	}
}

// instances selects the nodes' series without the dashboard's variables.
func (l *loadedCluster) instances() string {
	return fmt.Sprintf(`job="chronik", instance=~%q`, strings.Join(adminAddrs(l.Cluster), "|"))
}

func adminAddrs(nodes *cluster.Cluster) (all []string) {
	for _, n := range nodes.Nodes {
		all = append(all, n.AdminAddr())
	}
	return all
}
