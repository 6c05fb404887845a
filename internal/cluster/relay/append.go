package relay

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/storage"
)

// RefusedError means that a batch is too large for its topic, or that the topic is a mirror's. A retry cannot succeed.
type RefusedError struct{ Reason string }

func (e *RefusedError) Error() string { return e.Reason }

// Append has the partition's leader append a batch, and returns once it is committed. After any error other than a
// *RefusedError the batch may be in the log.
//
//	request  int16 0 | partition | bytes batch
//	answer   nothing, or the reason of a refusal
func (r *Relay) Append(ctx context.Context, to Target, batch record.Batch) error {
	if to.Leader == r.Node {
		return r.appendLocally(ctx, to, batch)
	}
	reason, err := r.Ask(ctx, to, membership.KindAppend, appendTarget(codec.Value(), to).Bytes(batch))
	if len(reason) > 0 {
		return &RefusedError{Reason: string(reason)}
	}
	return err
}

// HandleAppend serves the request that Append sends. The log validates the batch.
func (r *Relay) HandleAppend(ctx context.Context, body []byte) ([]byte, error) {
	fields := codec.ReadValue(body)
	to, batch := readTarget(fields), fields.Bytes()
	if err := fields.Err(); err != nil {
		return nil, fmt.Errorf("read a request to append: %w", err)
	}
	err := r.appendLocally(ctx, to, batch)
	if refused, ok := errors.AsType[*RefusedError](err); ok {
		return []byte(refused.Reason), nil
	}
	return nil, err
}

func (r *Relay) appendLocally(ctx context.Context, to Target, batch []byte) error {
	p := r.Partitions.Find(to.Topic, to.Partition)
	if p == nil {
		return partition.ErrNotLeader
	}
	if err := p.Full(); err != nil { // the disk's reserve is for metadata and offsets
		return err
	}
	pending, err := p.Append(batch, partition.Append{
		Origin: producers.FromCoordinator, Acks: partition.AcksAll, Epoch: model.NoLeaderEpoch, Now: model.TimestampOf(time.Now()),
	})
	switch {
	case err == nil:
		return pending.Wait(ctx)
	case errors.Is(err, record.ErrTooLarge), errors.Is(err, storage.ErrMessageTooLarge), errors.Is(err, storage.ErrRecordListTooLarge),
		errors.Is(err, partition.ErrMirrored):
		return &RefusedError{Reason: err.Error()}
	}
	return err
}
