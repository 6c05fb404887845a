package load

import (
	"cmp"
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// RunStrict runs a plan in which nothing may fail. Unlike Run, it returns an error if a record has failed or ctx has ended.
func RunStrict(ctx context.Context, o Options) (Outcome, error) {
	out, err := Run(ctx, o)
	return out, cmp.Or(err, context.Cause(ctx), out.CheckFailures())
}

// Send sends a number of records through a client at full speed, and waits until all are acknowledged.
// Values are random and have valueBytes, unless the hooks replace them.
func Send(ctx context.Context, producer *kgo.Client, records, valueBytes int, hooks Hooks) (Outcome, error) {
	if records <= 0 {
		return Outcome{}, nil
	}
	plan := AsyncPlan(valueBytes, min(records, sendBuffered))
	plan.Records = int64(records)
	return RunStrict(ctx, Options{Plan: plan, Producer: producer, Hooks: hooks})
}

// sendBuffered is how many records Send may have in flight, if its client allows as many.
const sendBuffered = 50_000

// Background is a load that runs until it is stopped, and in which nothing may fail.
type Background struct {
	endWindow func()
	cancel    context.CancelFunc
	ended     chan struct{} // closed when outcome and err are set
	outcome   Outcome
	err       error
}

// Start runs a plan in a goroutine. It replaces o.Early. The caller must call Stop or Abort.
func Start(ctx context.Context, o Options) *Background {
	ctx, cancel := context.WithCancel(ctx)
	early := make(chan struct{})
	o.Early = early
	b := &Background{endWindow: sync.OnceFunc(func() { close(early) }), cancel: cancel, ended: make(chan struct{})}
	go func() {
		defer close(b.ended)
		defer cancel()
		b.outcome, b.err = RunStrict(ctx, o)
	}()
	return b
}

// Stop ends the load, and waits for the records in flight. If ctx ends first, those records fail.
func (b *Background) Stop(ctx context.Context) (Outcome, error) {
	defer context.AfterFunc(ctx, b.cancel)()
	b.endWindow()
	<-b.ended
	return b.outcome, b.err
}

// Abort ends the load at once. It does nothing after Stop.
func (b *Background) Abort() {
	b.cancel()
	<-b.ended
}
