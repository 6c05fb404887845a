//go:build linux

package load

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/test/faults/history"

	"github.com/chronik/chronik/internal/platform/retry"
)

// observeEvery is how often the group's offsets are asked for.
const observeEvery = 500 * time.Millisecond

// observe polls the group's offsets and records them, until ctx ends.
func observe(ctx context.Context, o Options) error {
	client, err := o.client()
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		_ = retry.Sleep(ctx, observeEvery)
		// There may be no coordinator just now.
		if o.groupLabel() == history.Share {
			_ = checkShareLag(ctx, client, o)
		} else {
			_, _ = askCommitted(ctx, client, o)
		}
	}
	return nil
}

// askCommitted fetches and records the group's offsets, and returns them by partition.
func askCommitted(ctx context.Context, client *kgo.Client, o Options) (map[int32]int64, error) {
	began := history.Now()
	answer, err := kadm.NewClient(client).FetchOffsets(ctx, o.Group)
	if err != nil {
		return nil, err
	}
	ended, offsets := history.Now(), map[int32]int64{}
	for partition := range o.Partitions {
		op := history.Op{Began: began, Ended: ended, Client: "observer", Kind: history.Committed, Group: o.groupLabel(),
			Topic: o.label(), Partition: partition, Offset: history.NoOffset}
		if offset, ok := answer.Lookup(o.Topic, partition); ok {
			if offset.Err != nil {
				return nil, offset.Err
			}
			op.Offset = offset.At
		}
		o.History.Add(op)
		offsets[partition] = op.Offset
	}
	return offsets, nil
}
