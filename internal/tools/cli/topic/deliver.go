package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/refusal"
	"github.com/chronik/chronik/internal/tools/cli"
)

// errDelivered is the cancellation cause of a delivery that has succeeded.
var errDelivered = errors.New("all records are delivered")

// delivery counts pending and acknowledged records, and times out if the cluster acknowledges none. kgo's own timeout
// does not work here: it spares the records that an idempotent producer has sent.
type delivery struct {
	timeout  time.Duration
	stalled  *time.Timer // runs while records are pending
	progress *cli.Progress
	refusals *refusal.Watcher
	end      context.CancelCauseFunc

	mu struct {
		sync.Mutex
		pending, acknowledged int64
		failure               error         // no record is produced after it
		failed                map[int32]int // records, by partition
	}
}

// run produces all records of a source, and returns how many were acknowledged. Records before an error in the input
// are still delivered.
func (d *delivery) run(ctx context.Context, producer *kgo.Client, next source) (int64, error) {
	ctx, end := context.WithCancelCause(ctx)
	d.end, d.mu.failed = end, map[int32]int{}
	d.stalled = time.AfterFunc(d.timeout, func() {
		end(fmt.Errorf("nothing was acknowledged for %s (--timeout); chronik topic describe shows the leaders and the ISR", d.timeout))
	})
	d.stalled.Stop()
	defer d.stalled.Stop()
	go func() { end(d.pump(ctx, producer, next)) }()
	<-ctx.Done()
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := cmp.Or(d.mu.failure, context.Cause(ctx)); !errors.Is(err, errDelivered) {
		return d.mu.acknowledged, err
	}
	return d.mu.acknowledged, nil
}

// pump reads and produces records until the input ends or something fails. It returns errDelivered on success.
func (d *delivery) pump(ctx context.Context, producer *kgo.Client, next source) error {
	var answers sync.WaitGroup // Flush does not wait for a record that kgo rejects immediately
	for n := 1; ctx.Err() == nil; n++ {
		r := new(kgo.Record)
		if err := next(r); err != nil {
			if err := producer.Flush(ctx); err != nil {
				return err
			}
			answers.Wait()
			if errors.Is(err, io.EOF) {
				return errDelivered
			}
			return fmt.Errorf("record %d: %w", n, err)
		}
		if err := d.sent(); err != nil {
			answers.Wait()
			return err
		}
		answers.Add(1)
		producer.Produce(ctx, r, func(r *kgo.Record, err error) {
			defer answers.Done()
			switch {
			case errors.Is(err, kerr.MessageTooLarge):
				d.end(d.tooLarge(n, r.Partition))
			case err != nil:
				d.fail(n, r.Partition, err)
			default:
				d.acknowledge()
			}
		})
	}
	return ctx.Err()
}

// tooLarge returns the error for a record that the broker, or kgo for it, has refused for its size.
func (d *delivery) tooLarge(n int, partition int32) error {
	if refused, _ := d.refusals.Of(partition); strings.Contains(refused.Text, "max.decompressed.message.bytes") {
		return fmt.Errorf("record %d: %s", n, refused.Text)
	}
	return fmt.Errorf("record %d is larger than the topic's max.message.bytes", n)
}

// fail handles the failure of record n. A refused batch fails all its records in order, so the delivery ends with the one at fault.
func (d *delivery) fail(n int, partition int32, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	refused, _ := d.refusals.Of(partition)
	if code, ok := errors.AsType[*kerr.Error](refused.Err); ok && errors.Is(err, code) {
		err = fmt.Errorf("%s: %s", code.Message, refused.Text)
	} else {
		refused.Index = -1
	}
	err = fmt.Errorf("record %d: %w", n, err)
	index := d.mu.failed[partition]
	d.mu.failed[partition]++
	if d.mu.failure == nil || index == refused.Index {
		d.mu.failure = err
	}
	if index >= refused.Index {
		d.end(err)
	}
}

// sent counts a record as pending, unless an earlier one has failed.
func (d *delivery) sent() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mu.failure != nil {
		return d.mu.failure
	}
	d.mu.pending++
	if d.mu.pending == 1 {
		d.stalled.Reset(d.timeout)
	}
	return nil
}

func (d *delivery) acknowledge() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.acknowledged++
	d.progress.Add(1)
	d.mu.pending--
	if d.mu.pending == 0 {
		d.stalled.Stop()
	} else {
		d.stalled.Reset(d.timeout)
	}
}
