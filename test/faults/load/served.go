//go:build linux

package load

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/test/faults/history"

	"github.com/chronik/chronik/internal/platform/retry"
)

// The ListOffsets timestamps for a log's end and start.
const latest, earliest = -1, -2

// ReadServed records everything that a node serves of an operated topic, whose partitions it leads.
func ReadServed(ctx context.Context, o Options, node int, partitions int32) error {
	client, err := o.client()
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, finalMax)
	defer cancel()
	for partition := int32(0); partition < partitions; {
		op := history.Op{Began: history.Now(), Client: fmt.Sprint("leader-", node),
			Kind: history.Served, Topic: o.Topic, Partition: partition}
		err := o.readServed(ctx, client.Broker(node), &op)
		if err == nil {
			op.Ended = history.Now()
			o.History.Add(op)
			partition++
			continue
		}
		// The node may not be the leader yet, or retention may have moved the start once more.
		_ = retry.Sleep(ctx, 100*time.Millisecond)
		if ctx.Err() != nil {
			return fmt.Errorf("node %d: read %s-%d as its leader: %w", node, o.Topic, partition, err)
		}
	}
	return nil
}

func (o Options) readServed(ctx context.Context, leader *kgo.Broker, op *history.Op) (err error) {
	if op.Offset, err = o.offsetAt(ctx, leader, op.Partition, earliest); err != nil {
		return err
	}
	if op.End, err = o.offsetAt(ctx, leader, op.Partition, latest); err != nil {
		return err
	}
	next := op.Offset
	if next > 0 { // also fetch below the start, so that the checker sees anything that is served there
		below, err := o.fetchFrom(ctx, leader, op.Partition, next-1)
		if err != nil && !errors.Is(err, kerr.OffsetOutOfRange) {
			return err
		}
		op.Records, next = below.records, max(next, below.next)
	}
	for next < op.End {
		p, err := o.fetchFrom(ctx, leader, op.Partition, next)
		if err != nil {
			return err
		}
		if p.next <= next {
			return fmt.Errorf("nothing comes at %d, and the log ends at %d", next, op.End)
		}
		op.Records, next = append(op.Records, p.records...), p.next
	}
	return nil
}

func (o Options) offsetAt(ctx context.Context, leader *kgo.Broker, partition int32, at int64) (int64, error) {
	ask, p := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.Timestamp = partition, at
	ask.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: o.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	answer, err := ask.RequestWith(ctx, leader)
	if err != nil {
		return 0, err
	}
	if len(answer.Topics) != 1 || len(answer.Topics[0].Partitions) != 1 {
		return 0, errors.New("one partition was asked for, and not one answered")
	}
	told := answer.Topics[0].Partitions[0]
	return told.Offset, kerr.ErrorForCode(told.ErrorCode)
}
