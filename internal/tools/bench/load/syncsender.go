package load

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/measure"
	"github.com/chronik/chronik/internal/tools/bench/payload"
	"github.com/chronik/chronik/internal/tools/bench/verify"
)

// producer is the part of kgo.Client that senders use. It calls done once for each record, with nil or the record's error,
// and never concurrently.
type producer interface {
	Produce(ctx context.Context, r *kgo.Record, done func(*kgo.Record, error))
}

// sender is the state of one producing goroutine.
type sender struct {
	schedule *schedule
	to       producer
	recorder *measure.Recorder
	page     *verify.Page
	maker    *payload.Maker
	hooks    Hooks
}

// syncSender sends one record at a time, and waits for its acknowledgement.
type syncSender struct {
	sender
	slot    payload.Slot
	record  kgo.Record
	outcome chan error
}

func newSyncSender(w sender) *syncSender {
	return &syncSender{sender: w, slot: w.maker.NewSlot(), outcome: make(chan error, 1)}
}

// run writes until the window has ended and the last record's outcome is known.
func (c *syncSender) run(ctx context.Context) {
	timer := newTimer()
	done := func(_ *kgo.Record, err error) { c.outcome <- err }
	for ctx.Err() == nil {
		due, ok := c.schedule.nextDue(timer)
		if !ok {
			return
		}
		sequence := c.page.Next()
		c.maker.Make(c.slot, sequence, int64(due))
		c.record = kgo.Record{Key: c.slot.Key, Value: c.slot.Value}
		c.hooks.prepare(sequence, &c.record)
		c.to.Produce(ctx, &c.record, done)
		err := <-c.outcome
		now := c.schedule.now()
		c.hooks.finished(&c.record, now-due, err)
		if err != nil {
			c.recorder.Failed(due, now, errorKind(err))
			c.schedule.afterFailure(ctx)
			continue
		}
		c.page.Acknowledge(sequence)
		c.recorder.Done(due, now, c.maker.Bytes())
	}
}

// backOff waits briefly after a failure.
func (k *timekeeper) backOff(ctx context.Context) { _ = retry.Sleep(ctx, failureBackoff) }
