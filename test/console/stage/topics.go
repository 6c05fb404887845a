package stage

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/test/haystack"
)

type createRequest struct {
	Topics     []string
	Partitions int32
	Replicas   int16
	Settings   map[string]*string
	// Assignment has the replicas of a topic's only partition, in place of Partitions and Replicas.
	Assignment []int32
}

func (t createRequest) request() *kmsg.CreateTopicsRequest {
	topic := kmsg.CreateTopicsRequestTopic{NumPartitions: t.Partitions, ReplicationFactor: t.Replicas}
	if t.Assignment != nil {
		topic = kmsg.CreateTopicsRequestTopic{
			NumPartitions: -1, ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: t.Assignment}},
		}
	}
	for name, value := range t.Settings {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: value})
	}
	r := &kmsg.CreateTopicsRequest{TimeoutMillis: int32(waitTimeout.Milliseconds())}
	for _, name := range t.Topics {
		topic.Topic = name
		r.Topics = append(r.Topics, topic)
	}
	return r
}

// create returns when every partition has a leader that answers.
func (c *testCluster) create(ctx context.Context, t createRequest) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	defer client.Close()
	created, err := t.request().RequestWith(ctx, client)
	if err != nil {
		return err
	}
	for _, topic := range created.Topics {
		if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
			return fmt.Errorf("create %s: %w", topic.Topic, err)
		}
	}
	if err := c.awaitMetadataSync(ctx); err != nil {
		return err
	}
	return await(ctx, func(ctx context.Context) error {
		ends, err := kadm.NewClient(client).ListEndOffsets(ctx, t.Topics...)
		return cmp.Or(err, ends.Error())
	})
}

// batch is what one producer writes.
type batch struct {
	Topic, Compression string
	Records            []struct {
		Key, Value []byte
		Headers    []kgo.RecordHeader
		Timestamp  *int64
		Partition  *int32
	}
}

type written struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
	Timestamp int64 `json:"timestamp"`
}

// byKey marks a record whose partition the test did not specify.
const byKey = -1

func partitioner(topic string) func(*kgo.Record, int) int {
	hashed := kgo.StickyKeyPartitioner(nil).ForTopic(topic)
	return func(r *kgo.Record, partitions int) int {
		if r.Partition == byKey && r.Key != nil {
			return hashed.Partition(r, partitions)
		}
		return max(0, int(r.Partition))
	}
}

func (b batch) options() []kgo.Opt {
	codecs := map[string]kgo.CompressionCodec{
		"gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	// Batches fit a topic's default limit, unless one record is larger.
	bytesMax := 1_000_000
	for _, r := range b.Records {
		bytesMax = max(bytesMax, len(r.Key)+len(r.Value)+32<<10)
	}
	return []kgo.Opt{kgo.RecordPartitioner(kgo.BasicConsistentPartitioner(partitioner)),
		kgo.ProducerBatchCompression(codecs[b.Compression]), kgo.ProducerBatchMaxBytes(int32(bytesMax))}
}

func (b batch) write(ctx context.Context, producer *kgo.Client) ([]written, error) {
	records := make([]*kgo.Record, len(b.Records))
	for i, r := range b.Records {
		records[i] = &kgo.Record{Topic: b.Topic, Key: r.Key, Value: r.Value, Headers: r.Headers, Partition: byKey}
		if r.Partition != nil {
			records[i].Partition = *r.Partition
		}
		if r.Timestamp != nil {
			records[i].Timestamp = time.UnixMilli(*r.Timestamp)
		}
	}
	err := producer.ProduceSync(ctx, records...).FirstErr()
	places := make([]written, len(records))
	for i, r := range records {
		places[i] = written{r.Partition, r.Offset, r.Timestamp.UnixMilli()}
	}
	return places, err
}

func (c *testCluster) produce(ctx context.Context, b batch) ([]written, error) {
	producer, err := c.client(b.options()...)
	if err != nil {
		return nil, err
	}
	defer producer.Close()
	return b.write(ctx, producer)
}

// bulk is a number of records whose content package haystack chooses.
type bulk struct {
	Topic string
	Count int
}

func (c *testCluster) fill(ctx context.Context, b bulk) (int64, error) {
	producer, err := c.client()
	if err != nil {
		return 0, err
	}
	defer producer.Close()
	first, err := haystack.Fill(ctx, producer, b.Topic, b.Count)
	return first.UnixMilli(), err
}

type probeRequest struct {
	Topic  string
	Millis int
}

func (c *testCluster) probe(ctx context.Context, p probeRequest) (map[string]any, error) {
	producer, err := c.client()
	if err != nil {
		return nil, err
	}
	defer producer.Close()
	// The first records wait for connections and a producer id, and do not count.
	if _, err := haystack.Probe(ctx, producer, p.Topic, 20*haystack.ProbeEvery); err != nil {
		return nil, err
	}
	took, err := haystack.Probe(ctx, producer, p.Topic, time.Duration(p.Millis)*time.Millisecond)
	if err != nil {
		return nil, err
	}
	return map[string]any{"text": took.String(), "p99": took.P99().Seconds() * 1000}, nil
}
