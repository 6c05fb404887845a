package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/cli"
)

const (
	// batchBytesMax bounds a batch of several records, before compression.
	batchBytesMax = 512 << 10
	// deltasBytesMax is how much a record can grow when it moves to another batch, because its deltas and length are varints.
	deltasBytesMax = 16
	retryPause     = 20 * time.Millisecond
)

// loader produces the saved records to one new partition, a batch at a time. It builds the batches itself, because kgo's
// producer cannot represent every timestamp. Each batch must land at the offset that the translated group offsets
// assume.
type loader struct {
	*restorer
	target    *target
	partition int32
	progress  *cli.Progress

	leader   int32 // -1 if unknown
	producer record.Producer
	batch    record.Builder
	next     int64 // the expected base offset of batch
}

// load produces the saved records of one partition.
func (r *restorer) load(ctx context.Context, t *target, p int, progress *cli.Progress) error {
	if t.Partitions[p].Records == 0 {
		return nil
	}
	l := loader{restorer: r, target: t, partition: int32(p), progress: progress, leader: -1}
	if err := l.copyRecords(ctx); err != nil {
		return fmt.Errorf("write topic %s, partition %d: %w", t.Name, p, err)
	}
	return nil
}

func (l *loader) copyRecords(ctx context.Context) error {
	if err := withRetries(ctx, l.env.Timeout(), l.initProducerID); err != nil {
		return err
	}
	t := l.target
	limit := int(min(batchBytesMax, t.limit("max.message.bytes"), t.limit("max.decompressed.message.bytes"), t.limit("segment.bytes")/2))
	l.begin()
	err := l.dir.Read(t.index, int(l.partition), t.Partitions[l.partition].Content, func(r record.Record) error {
		if l.batch.Count() > 0 && l.batch.Size()+r.Size+deltasBytesMax > limit {
			if err := l.flush(ctx); err != nil {
				return err
			}
		}
		l.batch.Append(r.Timestamp, r.Key, r.Value, r.Headers...)
		return nil
	})
	if err != nil {
		return err
	}
	return l.flush(ctx)
}

// initProducerID gets a producer id, which makes it safe to retry a batch.
func (l *loader) initProducerID(ctx context.Context) error {
	response, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, l.cluster)
	if err != nil {
		return err
	}
	l.producer = record.Producer{ID: model.ProducerID(response.ProducerID), Epoch: model.ProducerEpoch(response.ProducerEpoch)}
	return kerr.ErrorForCode(response.ErrorCode)
}

// begin starts a new batch. It uses LZ4, which clients too old for zstd can read.
func (l *loader) begin() {
	l.producer.BaseSequence = model.Sequence(l.next & math.MaxInt32)
	l.batch.Reset(record.BuildOptions{Codec: record.CodecLZ4, OnlyIfSmaller: true, Producer: &l.producer, LeaderEpoch: model.NoLeaderEpoch})
}

// flush produces the current batch, checks its offset, and starts the next one.
func (l *loader) flush(ctx context.Context) error {
	batch := l.batch.Build()
	var offset int64
	err := withRetries(ctx, l.env.Timeout(), func(ctx context.Context) (err error) {
		if offset, err = l.send(ctx, batch); err != nil {
			l.leader = -1
		}
		return err
	})
	if err != nil {
		return err
	}
	if offset != l.next {
		return fmt.Errorf("record %d got offset %d; another producer writes to the topic, and must wait for the restore",
			l.next, offset)
	}
	l.next += int64(batch.Count())
	l.progress.Add(int64(batch.Count()))
	l.begin()
	return nil
}

// send produces a batch with acks=all, and returns its base offset. It looks the leader up if that is unknown.
func (l *loader) send(ctx context.Context, batch record.Batch) (offset int64, err error) {
	if l.leader < 0 {
		topics, err := l.cluster.ExistingTopics(ctx, l.target.Name)
		p, ok := topics[l.target.Name].Partitions[l.partition]
		if !ok || p.Leader < 0 {
			return 0, cmp.Or[error](err, kerr.LeaderNotAvailable)
		}
		l.leader = p.Leader
	}
	request := kmsg.NewPtrProduceRequest()
	request.Acks = -1
	request.Topics = []kmsg.ProduceRequestTopic{{
		Topic: l.target.Name, TopicID: l.target.id,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: l.partition, Records: batch}},
	}}
	response, err := request.RequestWith(ctx, l.cluster.Broker(l.leader))
	if err != nil {
		return 0, err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return 0, errors.New("the partition is missing from the leader's Produce response")
	}
	p := response.Topics[0].Partitions[0]
	return p.BaseOffset, kerr.ErrorForCode(p.ErrorCode)
}

// withRetries calls try until it succeeds, returns a non-retriable Kafka error, or has been failing for timeout.
func withRetries(ctx context.Context, timeout time.Duration, try func(context.Context) error) error {
	var firstFailure time.Time
	retriable := func(err error) bool {
		if isRefusal(err) {
			return false
		}
		firstFailure = cmp.Or(firstFailure, time.Now())
		return time.Since(firstFailure) < timeout
	}
	return retry.Every(retryPause).Do(ctx, retriable, func() error { return try(ctx) })
}

func isRefusal(err error) bool {
	kafkaErr, ok := errors.AsType[*kerr.Error](err)
	return ok && !kafkaErr.Retriable
}
