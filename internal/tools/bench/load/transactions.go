package load

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// transactor is the part of a transactional kgo.Client that transactions uses.
type transactor interface {
	producer
	BeginTransaction() error
	Flush(context.Context) error
	EndTransaction(context.Context, kgo.TransactionEndTry) error
}

// transactions writes one transaction after the other. A record counts as acknowledged
// when its transaction has been committed.
type transactions struct {
	sender
	in    transactor
	slots []*slot
	// endMax bounds EndTransaction, which would wait for a coordinator forever.
	endMax time.Duration
	// unended is how the last transaction has yet to be ended, or nil. Until then the client begins no other.
	unended *kgo.TransactionEndTry
}

func newTransactions(w sender, in transactor, records int, endMax time.Duration) *transactions {
	t := &transactions{sender: w, in: in, endMax: endMax}
	for range records {
		t.slots = append(t.slots, &slot{Slot: w.maker.NewSlot()})
	}
	return t
}

// run writes until the window has ended, and ends the last transaction.
func (t *transactions) run(ctx context.Context) {
	timer := newTimer()
	for ctx.Err() == nil {
		sent, err := t.transaction(ctx, timer)
		if len(sent) == 0 {
			if err == nil {
				return
			}
			// The transaction could not begin. One error is counted, for the next record that is due.
			due, ok := t.schedule.nextDue(timer)
			if !ok {
				return
			}
			t.recorder.Failed(due, t.schedule.now(), errorKind(err))
		}
		now := t.schedule.now()
		for _, s := range sent {
			if err != nil {
				t.recorder.Failed(s.due, now, errorKind(err))
				continue
			}
			t.page.Acknowledge(s.sequence)
			t.recorder.Done(s.due, now, t.maker.Bytes())
		}
		if err != nil {
			t.schedule.afterFailure(ctx)
		}
	}
}

// transaction runs one transaction and returns its records. No records and no error mean that the window has ended.
func (t *transactions) transaction(ctx context.Context, timer *time.Timer) (sent []*slot, err error) {
	if t.unended != nil {
		if err := t.end(ctx, *t.unended); err != nil {
			return nil, err
		}
	}
	if err := t.in.BeginTransaction(); err != nil {
		return nil, err
	}
	var failed error // written by the client's goroutine until Flush returns
	done := func(_ *kgo.Record, err error) {
		if failed == nil {
			failed = err
		}
	}
	for _, s := range t.slots {
		due, ok := t.schedule.nextDue(timer)
		if !ok {
			break
		}
		s.due, s.sequence = due, t.page.Next()
		t.maker.Make(s.Slot, s.sequence, int64(due))
		s.record = kgo.Record{Key: s.Key, Value: s.Value}
		t.to.Produce(ctx, &s.record, done)
		sent = append(sent, s)
	}
	// Flush does not wait for the records that the client has refused because ctx had ended.
	if err := cmp.Or(t.in.Flush(ctx), ctx.Err()); err != nil {
		return sent, err
	}
	end := kgo.TryCommit
	if failed != nil || len(sent) == 0 {
		end = kgo.TryAbort
	}
	return sent, errors.Join(failed, t.end(ctx, end))
}

// end ends the transaction, and notes what the client wants next if that fails.
func (t *transactions) end(ctx context.Context, how kgo.TransactionEndTry) error {
	ctx, cancel := context.WithTimeout(ctx, t.endMax)
	defer cancel()
	err := t.in.EndTransaction(ctx, how)
	switch {
	case errors.Is(err, kerr.OperationNotAttempted), errors.Is(err, kerr.TransactionAbortable):
		t.unended = new(kgo.TryAbort)
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, kerr.UnknownServerError): // the outcome is unknown
		t.unended = new(how)
	default:
		t.unended = nil
	}
	return err
}
