//go:build linux

package load

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/test/faults/history"

	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// finalMax bounds the wait for the next records of the final read.
	finalMax = 30 * time.Second
	lastName = "last"
)

// Ends are end offsets by partition.
type Ends map[int32]int64

// ReadAll is the final read: it reads the whole topic with a new client, after all producers have stopped, and returns the
// listed end offsets. Records that it cannot get are left for the checker to report.
func ReadAll(ctx context.Context, o Options) (Ends, error) {
	client, err := o.client()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	told, err := endsOf(ctx, client, o)
	if err != nil {
		return nil, fmt.Errorf("the ends of %s: %w", o.Topic, err)
	}
	ends := maps.Clone(told)
	from := map[int32]kgo.Offset{}
	for partition := range ends {
		now := history.Now()
		o.History.Add(history.Op{Began: now, Ended: now, Client: lastName, Kind: history.End,
			Topic: o.label(), Partition: partition, Offset: ends[partition]})
		from[partition] = kgo.NoResetOffset().At(0)
	}
	client.AddConsumePartitions(map[string]map[int32]kgo.Offset{o.Topic: from})
	for left(ends) {
		next, cancel := context.WithTimeout(ctx, finalMax)
		began := history.Now()
		fetches := client.PollFetches(next)
		cancel()
		fetches.EachError(func(_ string, partition int32, err error) {
			if !errors.Is(err, context.DeadlineExceeded) {
				recordError(o.History, lastName, partition, err)
			}
		})
		got := byPartition(fetches)
		if len(got) == 0 && next.Err() != nil {
			return told, nil
		}
		for partition, p := range got {
			o.History.Add(history.Op{Began: began, Ended: history.Now(), Client: lastName, Kind: history.Final,
				Topic: o.label(), Partition: partition, Offset: p.next, Records: p.records})
			if p.next >= ends[partition] {
				delete(ends, partition)
			}
		}
	}
	return told, nil
}

// left reports whether there are partitions that have not been read to their ends.
func left(ends Ends) bool {
	for _, end := range ends {
		if end > 0 {
			return true
		}
	}
	return false
}

// endsOf lists the end offsets of all partitions, retrying until it has all.
func endsOf(ctx context.Context, client *kgo.Client, o Options) (Ends, error) {
	ctx, cancel := context.WithTimeout(ctx, finalMax)
	defer cancel()
	for {
		ends := Ends{}
		listed, err := kadm.NewClient(client).ListEndOffsets(ctx, o.Topic)
		if err == nil {
			err = listed.Error()
		}
		listed.Each(func(l kadm.ListedOffset) { ends[l.Partition] = l.Offset })
		if err == nil && len(ends) == int(o.Partitions) {
			return ends, nil
		}
		_ = retry.Sleep(ctx, 200*time.Millisecond)
		if ctx.Err() != nil {
			return nil, errors.Join(ctx.Err(), err)
		}
	}
}
