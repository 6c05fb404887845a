package coordinator

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/storage"
)

// downloadWaitMax bounds a load's wait for the object store. It needs that only if its topic is no longer compacted.
const downloadWaitMax = 5 * time.Second

// partitionLog is a partition as a coordinator's log, under one leader epoch.
type partitionLog struct {
	partition *partition.Partition
	epoch     model.LeaderEpoch
}

// OpenLog returns the Log of a partition that this node leads in epoch.
func OpenLog(set *partition.Set, name model.TopicPartition, epoch model.LeaderEpoch) (Log, error) {
	found := set.Get(name)
	if found == nil {
		return nil, fmt.Errorf("%s: %w", name, ErrNotLeader)
	}
	return &partitionLog{partition: found, epoch: epoch}, nil
}

// Append implements Log.
func (l *partitionLog) Append(batch record.Batch, now model.Timestamp) (model.Offset, error) {
	pending, err := l.partition.Append(batch, partition.Append{
		Origin: producers.FromCoordinator, Acks: partition.AcksAll, Epoch: l.epoch, Now: now,
	})
	if err != nil {
		return 0, translateError(err)
	}
	return pending.EndOffset, nil
}

// AppendMarker implements Log.
func (l *partitionLog) AppendMarker(m partition.Marker, now model.Timestamp) (end model.Offset, late bool, err error) {
	if m.Epoch != model.NoLeaderEpoch && m.Epoch != l.epoch {
		return 0, false, fmt.Errorf("marker for epoch %d in %d: %w", m.Epoch, l.epoch, ErrNotLeader)
	}
	m.Epoch = l.epoch
	pending, err := l.partition.AppendMarker(m, now)
	if err != nil {
		return 0, false, translateError(err)
	}
	return pending.EndOffset, pending.Duplicate, nil
}

// commitWaitMax is how long a request waits for its records to be committed, as by Kafka's offsets.commit.timeout.ms. A leader that
// is cut off commits nothing, and Sarama looks for another coordinator only after an answer.
const commitWaitMax = 5 * time.Second

// WaitCommitted implements Log. It gives up after commitWaitMax.
func (l *partitionLog) WaitCommitted(ctx context.Context, end model.Offset) error {
	if l.partition.Offsets().HighWatermark < end { // most heartbeats need no timer
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, commitWaitMax)
		defer cancel()
	}
	if err := l.partition.WaitCommitted(ctx, end); err != nil {
		return translateError(err)
	}
	if l.partition.State().LeaderEpoch != l.epoch {
		return ErrNotLeader
	}
	return nil
}

// Read implements Log.
func (l *partitionLog) Read(from model.Offset, buffer []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), downloadWaitMax)
	defer cancel()
	result, err := l.partition.ReadWait(ctx, partition.Read{
		From: from, MaxBytes: len(buffer), MinOneBatch: true, Isolation: partition.ReadLogEnd,
		Epoch: l.epoch, LastEpoch: model.NoLeaderEpoch, Buffer: buffer,
	})
	if err != nil {
		return nil, translateError(err)
	}
	return result.Batches, nil
}

// Bounds implements Log.
func (l *partitionLog) Bounds() (start, end model.Offset) {
	o := l.partition.Offsets()
	return o.Start, o.End
}

// translateError translates a partition's error to one of this package's. Other errors are passed on, and make the shard
// reload its log.
func translateError(err error) error {
	switch {
	case errors.Is(err, partition.ErrNotLeader), errors.Is(err, partition.ErrClosed),
		errors.Is(err, partition.ErrFencedLeaderEpoch), errors.Is(err, partition.ErrUnknownLeaderEpoch):
		return fmt.Errorf("%w: %w", ErrNotLeader, err)
	case errors.Is(err, partition.ErrNotEnoughReplicas), errors.Is(err, storage.ErrNoSpace):
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	case errors.Is(err, storage.ErrMessageTooLarge), errors.Is(err, storage.ErrRecordListTooLarge):
		return fmt.Errorf("%w: %w", ErrTooLarge, err)
	case errors.Is(err, producers.ErrProducerFenced), errors.Is(err, producers.ErrCoordinatorFenced):
		return fmt.Errorf("%w: %w", ErrProducerFenced, err)
	}
	return err
}
