package load

import (
	"context"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

// asyncBytesMax bounds the memory of one client's records in flight.
const asyncBytesMax = 64 << 20

// asyncSender sends records as fast as its client accepts them.
type asyncSender struct {
	sender
	slots   *slots
	failing atomic.Bool // a record has failed since run last checked
}

// newAsyncSender creates a sender with at most buffered records in flight.
func newAsyncSender(w sender, buffered int) *asyncSender {
	f := &asyncSender{sender: w, slots: newSlots(buffered, w.maker)}
	for _, s := range f.slots.all {
		s.done = func(_ *kgo.Record, err error) { f.finished(s, err) }
	}
	return f
}

// buffered returns how many records an asyncSender may have in flight.
func (p *Plan) buffered() int {
	return max(1, min(p.Buffered, asyncBytesMax/(p.Shape.Size+p.Keys.Bytes())))
}

// run writes until the window has ended and the last record's outcome is known.
func (f *asyncSender) run(ctx context.Context) {
	timer := newTimer()
	for ctx.Err() == nil {
		s := f.slots.take() // first, because without a rate a record is due as soon as a slot is free
		due, ok := f.schedule.nextDue(timer)
		if !ok {
			f.slots.give(s)
			break
		}
		s.due, s.sequence = due, f.page.Next()
		f.maker.Make(s.Slot, s.sequence, int64(due))
		s.record = kgo.Record{Key: s.Key, Value: s.Value}
		f.hooks.prepare(s.sequence, &s.record)
		f.to.Produce(ctx, &s.record, s.done)
		if f.failing.Load() && f.failing.Swap(false) {
			f.schedule.afterFailure(ctx)
		}
	}
	f.slots.await()
}

// finished is the client's callback for a record.
func (f *asyncSender) finished(s *slot, err error) {
	now := f.schedule.now()
	f.hooks.finished(&s.record, now-s.due, err)
	if err != nil {
		f.recorder.Failed(s.due, now, errorKind(err))
		f.failing.Store(true)
	} else {
		f.page.Acknowledge(s.sequence)
		f.recorder.Done(s.due, now, f.maker.Bytes())
	}
	f.slots.give(s)
}
