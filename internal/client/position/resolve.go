package position

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/retry"
)

// Retriable errors, as during a leader election, are retried for electionMax, with a backoff that doubles from pauseMin.
const (
	pauseMin    = 10 * time.Millisecond
	electionMax = 2 * time.Second
)

// Resolve finds the offset in each partition of the topics. An offset that a partition does not
// have becomes its start or its end. Leader epochs are -1.
func (p Position) Resolve(ctx context.Context, admin *kadm.Client, topics ...string) (kadm.Offsets, error) {
	return p.ResolveIn(ctx, admin, nil, topics...)
}

// ResolveIn is like Resolve, but only for the given partitions, so the others may be offline. No partitions means all.
func (p Position) ResolveIn(ctx context.Context, admin *kadm.Client, partitions []int32, topics ...string) (kadm.Offsets, error) {
	switch {
	case p == Start():
		return list(ctx, admin, admin.ListStartOffsets, partitions, topics)
	case p == End():
		return list(ctx, admin, admin.ListEndOffsets, partitions, topics)
	case p.kind == byTime:
		return list(ctx, admin, func(ctx context.Context, topics ...string) (kadm.ListedOffsets, error) {
			return admin.ListOffsetsAfterMilli(ctx, p.n, topics...)
		}, partitions, topics)
	}
	offsets, err := list(ctx, admin, admin.ListStartOffsets, partitions, topics)
	if err != nil {
		return nil, err
	}
	ends, err := list(ctx, admin, admin.ListEndOffsets, partitions, topics)
	if err != nil {
		return nil, err
	}
	offsets.Each(func(o kadm.Offset) {
		o.At = p.within(o.At, max(o.At, ends[o.Topic][o.Partition].At))
		offsets[o.Topic][o.Partition] = o
	})
	return offsets, nil
}

// Stable returns the last stable offset of each partition: the start of its first open transaction, or else its end.
func Stable(ctx context.Context, admin *kadm.Client, partitions []int32, topics ...string) (kadm.Offsets, error) {
	return list(ctx, admin, admin.ListCommittedOffsets, partitions, topics)
}

// list calls ask, with retries, and returns the offsets of the wanted partitions. Its error names those that are offline.
func list(
	ctx context.Context, admin *kadm.Client, ask func(context.Context, ...string) (kadm.ListedOffsets, error),
	partitions []int32, topics []string,
) (kadm.Offsets, error) {
	if len(topics) == 0 { // kadm would list all
		return kadm.Offsets{}, nil
	}
	for pause, began := pauseMin, time.Now(); ; pause *= 2 {
		listed, err := ask(ctx, topics...)
		offsets, err := pick(listed, err, partitions, topics)
		if !kerr.IsRetriable(err) || time.Since(began) > electionMax {
			if err != nil && listed != nil { // the cluster answers
				found, _ := admin.ListTopics(ctx, topics...)
				err = cmp.Or(client.Offline(found, partitions...), err)
			}
			return offsets, err
		}
		if retry.Sleep(ctx, pause) != nil {
			return nil, err
		}
	}
}

// pick extracts the wanted partitions from a response. missed is the request's error, which explains missing partitions.
func pick(listed kadm.ListedOffsets, missed error, partitions []int32, topics []string) (kadm.Offsets, error) {
	offsets := kadm.Offsets{}
	for _, topic := range topics {
		wanted := partitions
		switch err := listed[topic][-1].Err; { // kadm puts the topic's error there
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			return nil, fmt.Errorf("there is no topic %q", topic)
		case err != nil || missed != nil && len(wanted) == 0:
			return nil, fmt.Errorf("list offsets: %w", cmp.Or(err, missed))
		case len(wanted) == 0:
			wanted = slices.Sorted(maps.Keys(listed[topic]))
		}
		for _, p := range wanted {
			switch o, ok := listed[topic][p]; {
			case !ok && missed == nil:
				return nil, fmt.Errorf("topic %s has no partition %d; it has 0 to %d", topic, p, len(listed[topic])-1)
			case errors.Is(o.Err, kerr.KafkaStorageError):
				return nil, fmt.Errorf("list offsets of topic %s, partition %d: its leader cannot read the object store or a disk: %w", topic, p, o.Err)
			case !ok || o.Err != nil:
				return nil, fmt.Errorf("list offsets of topic %s, partition %d: %w", topic, p, cmp.Or(o.Err, missed))
			default:
				offsets.AddOffset(topic, p, o.Offset, -1)
			}
		}
	}
	return offsets, nil
}
