package position

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// An election is waited for with pauses that double from pauseMin to pauseMax: 2.5 s in all.
const (
	pauseMin = 10 * time.Millisecond
	pauseMax = 128 * pauseMin
)

// Resolve finds the offset in each partition of the topics. An offset that a partition does not
// have becomes its start or its end. Leader epochs are -1.
func (p Position) Resolve(ctx context.Context, admin *kadm.Client, topics ...string) (kadm.Offsets, error) {
	switch {
	case p == Start():
		return list(ctx, admin.ListStartOffsets, topics)
	case p == End():
		return list(ctx, admin.ListEndOffsets, topics)
	case p.kind == byTime:
		return list(ctx, func(ctx context.Context, topics ...string) (kadm.ListedOffsets, error) {
			return admin.ListOffsetsAfterMilli(ctx, p.n, topics...)
		}, topics)
	}
	offsets, err := list(ctx, admin.ListStartOffsets, topics)
	if err != nil {
		return nil, err
	}
	ends, err := list(ctx, admin.ListEndOffsets, topics)
	if err != nil {
		return nil, err
	}
	offsets.Each(func(o kadm.Offset) {
		o.At = p.within(o.At, max(o.At, ends[o.Topic][o.Partition].At))
		offsets[o.Topic][o.Partition] = o
	})
	return offsets, nil
}

// Stable finds where the first open transaction of each partition begins, or else its end.
func Stable(ctx context.Context, admin *kadm.Client, topics ...string) (kadm.Offsets, error) {
	return list(ctx, admin.ListCommittedOffsets, topics)
}

func list(ctx context.Context, ask func(context.Context, ...string) (kadm.ListedOffsets, error), topics []string) (kadm.Offsets, error) {
	if len(topics) == 0 { // kadm would list all
		return kadm.Offsets{}, nil
	}
	for pause := pauseMin; ; pause *= 2 {
		listed, err := ask(ctx, topics...)
		offsets := listed.Offsets()
		for _, o := range offsets.Sorted() {
			switch failure := listed[o.Topic][o.Partition].Err; {
			case failure == nil:
				o.LeaderEpoch = -1
				offsets[o.Topic][o.Partition] = o
			case o.Partition >= 0:
				err = fmt.Errorf("topic %s, partition %d: %w", o.Topic, o.Partition, failure)
			case errors.Is(failure, kerr.UnknownTopicOrPartition):
				return nil, fmt.Errorf("there is no topic %q", o.Topic)
			default:
				err = fmt.Errorf("topic %s: %w", o.Topic, failure)
			}
		}
		if err == nil {
			return offsets, nil
		}
		if pause <= pauseMax && kerr.IsRetriable(err) {
			select {
			case <-time.After(pause):
				continue
			case <-ctx.Done():
			}
		}
		return nil, fmt.Errorf("list offsets: %w", err)
	}
}
