package producer

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// partitionsAtOnce is how many partitions a call writes to at a time.
const partitionsAtOnce = 32

// Record is a record to produce, and what has become of it.
type Record struct {
	// Partition is nil until it is chosen.
	Partition  *int32
	Key, Value []byte
	Headers    []record.Header
	// Timestamp becomes the broker's if the topic has LogAppendTime.
	Timestamp model.Timestamp

	Offset int64
	// Err is why it is not written, or an UncertainError. A record that has one is not sent.
	Err error
}

// UncertainError means that a record may have been written, although it was not acknowledged.
type UncertainError struct{ Cause error }

// Error implements error.
func (e UncertainError) Error() string {
	return "the record was not acknowledged, but it may have been written: " + e.Cause.Error()
}

// Produce writes records to a topic, and gives each its offset or its error. It retries until ctx ends. Those without a key and a
// partition go to one partition, which depends on spread.
func (p *Pool) Produce(ctx context.Context, cluster *client.Cluster, t *client.TopicMetadata, records []*Record, spread int) {
	byKey, keyless := kgo.StickyKeyPartitioner(nil).ForTopic(*t.Topic), anyPartition(t, spread) // murmur2, as in Java
	byPartition := map[int32][]*Record{}
	for _, r := range records {
		if r.Partition == nil && r.Key != nil {
			r.Partition = new(int32(byKey.Partition(&kgo.Record{Key: r.Key}, len(t.Partitions))))
		}
		r.Partition = cmp.Or(r.Partition, &keyless)
		if r.Err == nil && (*r.Partition < 0 || int(*r.Partition) >= len(t.Partitions)) {
			r.Err = kerr.UnknownTopicOrPartition
		}
		if r.Err == nil {
			byPartition[*r.Partition] = append(byPartition[*r.Partition], r)
		}
	}
	var writers errgroup.Group
	writers.SetLimit(partitionsAtOnce)
	for partition, records := range byPartition {
		writers.Go(func() error {
			id := partitionID{t.TopicID, partition}
			w := &writer{cluster: cluster, topic: *t.Topic, id: id, leader: t.Partitions[partition].Leader, next: p.take(id)}
			w.writeAll(ctx, records)
			if w.next != nil {
				p.put(id, *w.next)
			}
			return nil
		})
	}
	_ = writers.Wait() // the records have the errors
}

// anyPartition returns a partition, if possible one with a leader.
func anyPartition(t *client.TopicMetadata, spread int) int32 {
	for i := range t.Partitions {
		if p := t.Partitions[(spread%len(t.Partitions)+i)%len(t.Partitions)]; p.Leader >= 0 {
			return p.Partition
		}
	}
	return 0
}
