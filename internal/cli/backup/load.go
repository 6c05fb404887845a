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

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/record"
)

const (
	// batchBytesMax bounds a batch of several records, before compression.
	batchBytesMax = 512 << 10
	// deltasBytesMax is how much a record can grow in another batch: its deltas and length are varints.
	deltasBytesMax = 16
	retryPause     = 20 * time.Millisecond
)

// loader writes to one new partition, a batch at a time. It builds the batches itself: kgo's producer
// cannot carry every timestamp. Each batch must land at the offset that the groups' offsets count on.
type loader struct {
	*restoration
	target    *target
	partition int32
	progress  *cli.Progress

	leader   int32 // -1: not known
	producer record.Producer
	batch    record.Builder
	next     int64 // offset of the batch
}

func (r *restoration) load(ctx context.Context, t *target, p int, progress *cli.Progress) error {
	if t.Partitions[p].Records == 0 {
		return nil
	}
	l := loader{restoration: r, target: t, partition: int32(p), progress: progress, leader: -1}
	if err := l.copyRecords(ctx); err != nil {
		return fmt.Errorf("write topic %s, partition %d: %w", t.Name, p, err)
	}
	return nil
}

func (l *loader) copyRecords(ctx context.Context) error {
	if err := persist(ctx, l.env.Timeout(), l.register); err != nil {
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

// register gets a producer id, so that a batch can be sent again.
func (l *loader) register(ctx context.Context) error {
	answer, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, l.cluster)
	if err != nil {
		return err
	}
	l.producer = record.Producer{ID: model.ProducerID(answer.ProducerID), Epoch: model.ProducerEpoch(answer.ProducerEpoch)}
	return kerr.ErrorForCode(answer.ErrorCode)
}

// begin chooses LZ4, which clients too old for zstd can read.
func (l *loader) begin() {
	l.producer.BaseSequence = model.Sequence(l.next & math.MaxInt32)
	l.batch.Reset(record.BuildOptions{Codec: record.CodecLZ4, Producer: &l.producer, LeaderEpoch: model.NoLeaderEpoch})
}

func (l *loader) flush(ctx context.Context) error {
	batch := l.batch.Build()
	var offset int64
	err := persist(ctx, l.env.Timeout(), func(ctx context.Context) (err error) {
		if offset, err = l.send(ctx, batch); err != nil {
			l.leader = -1
		}
		return err
	})
	if err != nil {
		return err
	}
	if offset != l.next {
		return fmt.Errorf("record %d got offset %d; another producer writes to the topic, and must wait for the restore", l.next, offset)
	}
	l.next += int64(batch.Count())
	l.progress.Add(int64(batch.Count()))
	l.begin()
	return nil
}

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
		Topic: l.target.Name, TopicID: l.target.id, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: l.partition, Records: batch}},
	}}
	answer, err := request.RequestWith(ctx, l.cluster.Broker(l.leader))
	if err != nil {
		return 0, err
	}
	if len(answer.Topics) != 1 || len(answer.Topics[0].Partitions) != 1 {
		return 0, errors.New("the leader leaves the partition out of its answer")
	}
	p := answer.Topics[0].Partitions[0]
	return p.BaseOffset, kerr.ErrorForCode(p.ErrorCode)
}

// persist tries until it succeeds, is refused for good, or has failed for as long as patience.
func persist(ctx context.Context, patience time.Duration, try func(context.Context) error) error {
	err := try(ctx)
	for since := time.Now(); err != nil && time.Since(since) < patience; err = try(ctx) {
		if refusal, ok := errors.AsType[*kerr.Error](err); ok && !refusal.Retriable {
			break
		}
		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
			return err
		}
	}
	return err
}
