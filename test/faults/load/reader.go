//go:build linux

package load

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/test/faults/history"

	"github.com/chronik/chronik/internal/platform/retry"
)

// reader consumes all partitions from their start, without a group. It never resets an offset, because an out-of-range error
// is a finding.
type reader struct {
	o            Options
	name         string
	restartEvery time.Duration // how often it starts over; 0 means never

	session int64
	next    map[int32]int64
}

func newReader(o Options, name string, again time.Duration) *reader {
	return &reader{o: o, name: name, restartEvery: again}
}

// run reads until ctx ends.
func (r *reader) run(ctx context.Context) error {
	for ctx.Err() == nil {
		r.session++
		r.next = map[int32]int64{}
		turn, cancel := ctx, context.CancelFunc(func() {})
		if r.restartEvery > 0 {
			turn, cancel = context.WithTimeout(ctx, r.restartEvery)
		}
		for turn.Err() == nil {
			if err := r.follow(turn); err != nil {
				cancel()
				return err
			}
			_ = retry.Sleep(turn, 200*time.Millisecond)
		}
		cancel()
	}
	return nil
}

// follow consumes with one client, until ctx ends or the client gets an error, after which it would stall.
func (r *reader) follow(ctx context.Context) error {
	from := map[int32]kgo.Offset{}
	for partition := range r.o.Partitions {
		from[partition] = kgo.NoResetOffset().At(r.next[partition])
	}
	client, err := r.o.client(
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{r.o.Topic: from}),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.FetchMaxWait(500*time.Millisecond),
	)
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		began := history.Now()
		fetches := client.PollFetches(ctx)
		failed := false
		fetches.EachError(func(_ string, partition int32, err error) {
			if ctx.Err() == nil && !errors.Is(err, context.Canceled) {
				failed = true
				recordError(r.o.History, r.name, partition, err)
			}
		})
		for partition, got := range byPartition(fetches) {
			r.o.History.Add(history.Op{Began: began, Ended: history.Now(), Client: r.name, Kind: history.Read, Topic: r.o.label(),
				Partition: partition, Session: r.session, Records: got.records})
			r.next[partition] = got.next
		}
		if failed {
			return nil
		}
	}
	return nil
}

// fetched is the part of a poll that belongs to one partition.
type fetched struct {
	records []history.Record
	next    int64 // the next offset to fetch, after any trailing markers
}

func byPartition(fetches kgo.Fetches) map[int32]fetched {
	got := map[int32]fetched{}
	fetches.EachRecord(func(r *kgo.Record) {
		p := got[r.Partition]
		p.next = r.Offset + 1
		if !r.Attrs.IsControl() {
			p.records = append(p.records, history.Record{Offset: r.Offset, Value: Parse(r.Value)})
		}
		got[r.Partition] = p
	})
	return got
}

func recordError(h *history.Recorder, client string, partition int32, err error) {
	now := history.Now()
	h.Add(history.Op{Began: now, Ended: now, Client: client, Kind: history.ConsumerError, Partition: partition, Note: err.Error()})
}
