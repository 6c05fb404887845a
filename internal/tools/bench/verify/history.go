package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/platform/retry"
)

// Ack is the acknowledgement of a numbered record.
type Ack struct {
	Partition      Partition
	Number, Offset int64
	At             time.Time
}

// History holds the outcomes of one producer's numbered records. The value of such a record is its number in decimal
// digits, which a client in any language can write. The zero value is an empty history.
type History struct {
	next atomic.Int64

	mu       sync.Mutex
	acks     []Ack // in order of arrival; guarded by mu, as is failures
	failures []error
}

// NextValue returns the value of the next record. Numbers count from 0.
func (h *History) NextValue() []byte { return strconv.AppendInt(nil, h.next.Add(1)-1, 10) }

// Record adds the outcome that franz-go has just reported for a record.
func (h *History) Record(r *kgo.Record, err error) {
	if err != nil {
		h.Fail(fmt.Errorf("record %s: %w", r.Value, err))
		return
	}
	h.Acknowledge(Ack{Partition: partitionOf(r), Number: numberOf(r), Offset: r.Offset, At: time.Now()})
}

// Acknowledge adds an acknowledgement.
func (h *History) Acknowledge(a Ack) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.acks = append(h.acks, a)
}

// Fail adds the failure of a record.
func (h *History) Fail(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.failures = append(h.failures, err)
}

// Acks returns the acknowledgements so far, in order of arrival. The caller must not modify them.
func (h *History) Acks() []Ack {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clip(h.acks)
}

// Err returns an error if a record has failed.
func (h *History) Err() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.failures) == 0 {
		return nil
	}
	return fmt.Errorf("%d records have failed, the first: %w", len(h.failures), h.failures[0])
}

// Await waits until count records in all have been acknowledged.
func (h *History) Await(ctx context.Context, count int) error {
	const pollInterval = 5 * time.Millisecond
	if err := retry.Every(pollInterval).Until(ctx, func() bool { return len(h.Acks()) >= count }); err != nil {
		return errors.Join(fmt.Errorf("%d of %d records are acknowledged: %w", len(h.Acks()), count, err), h.Err())
	}
	return nil
}

func partitionOf(r *kgo.Record) Partition { return Partition{Topic: r.Topic, Index: r.Partition} }

// numberOf returns a record's number, or -1 if its value is not a number.
func numberOf(r *kgo.Record) int64 {
	number, err := strconv.ParseInt(string(r.Value), 10, 64)
	if err != nil {
		return -1
	}
	return number
}
