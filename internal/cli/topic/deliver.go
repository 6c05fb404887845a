package topic

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/cli"
)

// errDelivered ends a delivery that has succeeded.
var errDelivered = errors.New("all records are delivered")

// delivery counts records, and notices a cluster that acknowledges none. kgo's own timeout counts
// from a record's timestamp, which the input may put years back.
type delivery struct {
	patience time.Duration
	stalled  *time.Timer // runs while records are pending
	progress *cli.Progress
	end      context.CancelCauseFunc

	mu struct {
		sync.Mutex
		pending, acknowledged int64
	}
}

// deliver produces all records of a source, and returns how many were acknowledged. Records before
// a mistake in the input are delivered.
func deliver(ctx context.Context, producer *kgo.Client, patience time.Duration, progress *cli.Progress, next source) (int64, error) {
	ctx, end := context.WithCancelCause(ctx)
	d := delivery{patience: patience, progress: progress, end: end, stalled: time.AfterFunc(patience, func() {
		end(fmt.Errorf("nothing was acknowledged for %s (--timeout); chronik topic describe shows leaders and replicas in sync", patience))
	})}
	d.stalled.Stop()
	defer d.stalled.Stop()
	go func() { end(d.pump(ctx, producer, next)) }()
	<-ctx.Done()
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := context.Cause(ctx); !errors.Is(err, errDelivered) {
		return d.mu.acknowledged, err
	}
	return d.mu.acknowledged, nil
}

// pump returns why the delivery ends.
func (d *delivery) pump(ctx context.Context, producer *kgo.Client, next source) error {
	var answers sync.WaitGroup // Flush does not wait for a record that kgo refuses at once
	for n := 1; ctx.Err() == nil; n++ {
		r := new(kgo.Record)
		if err := next(r); err != nil {
			if err := producer.Flush(ctx); err != nil {
				return err
			}
			if answers.Wait(); errors.Is(err, io.EOF) {
				return errDelivered
			}
			return fmt.Errorf("record %d: %w", n, err)
		}
		d.sent()
		answers.Add(1)
		producer.Produce(ctx, r, func(_ *kgo.Record, err error) {
			defer answers.Done()
			switch {
			case errors.Is(err, kerr.MessageTooLarge):
				d.end(fmt.Errorf("record %d is larger than the topic's max.message.bytes", n))
			case err != nil:
				d.end(fmt.Errorf("record %d: %w", n, err))
			default:
				d.acknowledge()
			}
		})
	}
	return ctx.Err()
}

func (d *delivery) sent() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mu.pending++; d.mu.pending == 1 {
		d.stalled.Reset(d.patience)
	}
}

func (d *delivery) acknowledge() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.acknowledged++
	d.progress.Add(1)
	if d.mu.pending--; d.mu.pending == 0 {
		d.stalled.Stop()
	} else {
		d.stalled.Reset(d.patience)
	}
}
