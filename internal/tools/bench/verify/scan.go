package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// fetchTimeout is how long a read waits for the next record, or for the end offsets, before it fails.
	fetchTimeout = 30 * time.Second
	// listInterval is the time between two attempts to list the end offsets.
	listInterval = 50 * time.Millisecond
)

// Partition identifies a partition of a topic.
type Partition struct {
	Topic string
	Index int32
}

// span is the offsets [from, to) of a partition.
type span struct{ from, to int64 }

// ReadTopics calls visit for every record of the topics, from offset 0 to the present end of each partition. The records
// of a partition are visited in order. opts are the options to connect to the cluster.
func ReadTopics(ctx context.Context, opts []kgo.Opt, topics []string, visit func(*kgo.Record)) error {
	ends, err := listEnds(ctx, opts, topics)
	if err != nil {
		return fmt.Errorf("list the end offsets of %s: %w", strings.Join(topics, ", "), err)
	}
	spans := map[Partition]span{}
	ends.Each(func(end kadm.ListedOffset) {
		spans[Partition{Topic: end.Topic, Index: end.Partition}] = span{to: end.Offset}
	})
	if err := scan(ctx, opts, spans, visit); err != nil {
		return fmt.Errorf("read back %s: %w", strings.Join(topics, ", "), err)
	}
	return nil
}

// listEnds lists end offsets. It retries, because a leader may be changing or a node restarting.
func listEnds(ctx context.Context, opts []kgo.Opt, topics []string) (kadm.ListedOffsets, error) {
	admin, err := kadm.NewOptClient(append(slices.Clone(opts), kgo.MetadataMinAge(listInterval))...)
	if err != nil {
		return nil, err
	}
	defer admin.Close()
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	for {
		ends, err := admin.ListEndOffsets(ctx, topics...)
		err = cmp.Or(err, ends.Error())
		if err == nil || retry.Sleep(ctx, listInterval) != nil {
			return ends, err
		}
	}
}

// scan calls visit for every record in the spans, except for control records.
func scan(ctx context.Context, opts []kgo.Opt, spans map[Partition]span, visit func(*kgo.Record)) error {
	left := unread{}
	from := map[string]map[int32]kgo.Offset{}
	for p, s := range spans {
		if s.from >= s.to {
			continue
		}
		if from[p.Topic] == nil {
			from[p.Topic] = map[int32]kgo.Offset{}
		}
		from[p.Topic][p.Index] = kgo.NewOffset().At(s.from)
		left[p] = s.to
	}
	if len(left) == 0 {
		return nil
	}
	// Control records are kept, because the last offset may be one.
	consumer, err := kgo.NewClient(append(slices.Clone(opts), kgo.ConsumePartitions(from), kgo.KeepControlRecords())...)
	if err != nil {
		return err
	}
	defer consumer.Close()
	for len(left) > 0 {
		next, cancel := context.WithTimeout(ctx, fetchTimeout)
		fetches := consumer.PollFetches(next)
		silent := next.Err() != nil
		cancel()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		for _, e := range fetches.Errors() {
			if !errors.Is(e.Err, context.DeadlineExceeded) {
				return fmt.Errorf("partition %d: %w", e.Partition, e.Err)
			}
		}
		fetches.EachPartition(func(p kgo.FetchTopicPartition) { left.consume(p, visit) })
		if silent && fetches.Empty() {
			return fmt.Errorf("no record for %s, with %d partitions left to read", fetchTimeout, len(left))
		}
	}
	return nil
}

// unread holds the end offset of each partition that has not been read to its end.
type unread map[Partition]int64

// consume visits the fetched records of a partition, and removes the partition when its end is reached.
func (u unread) consume(fetched kgo.FetchTopicPartition, visit func(*kgo.Record)) {
	p := Partition{Topic: fetched.Topic, Index: fetched.Partition}
	end, wanted := u[p]
	if !wanted || len(fetched.Records) == 0 {
		return
	}
	for _, r := range fetched.Records {
		if !r.Attrs.IsControl() && r.Offset < end {
			visit(r)
		}
	}
	if fetched.Records[len(fetched.Records)-1].Offset+1 >= end {
		delete(u, p)
	}
}
