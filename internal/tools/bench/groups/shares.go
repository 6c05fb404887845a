package groups

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/platform/retry"
)

// drainWait is how long a fetch of a backlog waits for records. It is short because the last
// acknowledgement is confirmed by a fetch that finds none.
const drainWait = 20 * time.Millisecond

// queue makes a share group consume two backlogs of the same size. The first is the warm-up.
func (r *run) queue(ctx context.Context) error {
	b, err := r.newBacklog(ctx, r.Plan.Partitions, r.Plan.Members, nil)
	if err != nil {
		return err
	}
	defer b.close()
	for _, round := range []string{"to warm up", "to measure"} {
		r.Note(fmt.Sprintf("producing and working off %d records, %s", r.Plan.Records, round))
		if err := b.fill(ctx, r.Plan.Records); err != nil {
			return err
		}
		watch := newStopwatch()
		count := func(got fetched) {
			watch.recorder.Read(time.Since(watch.began), int(got.confirmed), int(got.confirmed)*recordBytes)
		}
		sessions, ctx := errgroup.WithContext(ctx)
		for _, s := range b.sessions {
			sessions.Go(func() error { return s.drain(ctx, drainWait, count) })
		}
		if err := sessions.Wait(); err != nil {
			return err
		}
		r.found.WarmUp = r.found.Seconds // of the previous round
		watch.stop(&r.found, "confirmed")
	}
	r.found.Verified = b.ledger.verified()
	r.found.Verified.Seconds = r.found.WarmUp + r.found.Seconds
	return nil
}

// earlyMax is how long before its lock expires a record may be redelivered, because brokers count in milliseconds.
const earlyMax = 5 * time.Millisecond

// redelivery measures the time from the expiry of a stalled member's locks until a second member has the records. The
// stalled member keeps its connection open, because otherwise the broker would release the records at once.
func (r *run) redelivery(ctx context.Context) error {
	b, err := r.newBacklog(ctx, 1, 2, map[string]string{"share.record.lock.duration.ms": strconv.FormatInt(r.Plan.Lock.Milliseconds(), 10)})
	if err != nil {
		return err
	}
	defer b.close()
	silent, receiver := b.sessions[0], b.sessions[1]
	r.Note(fmt.Sprintf("one member takes records and goes silent, another waits for their locks of %s to end", r.Plan.Lock))
	ends, err := r.acquireAndHold(ctx, silent)
	if err != nil {
		return err
	}
	watch := newStopwatch()
	if err := receiver.drain(ctx, fetchWait, func(got fetched) {
		for _, s := range got.acquired {
			for _, end := range ends[s.first:s.end] {
				if early := time.Until(end); early > earlyMax {
					r.fail(fmt.Errorf("a record was delivered again %s before its lock ended", early))
				}
				watch.done(end, recordBytes)
			}
		}
	}); err != nil {
		return err
	}
	watch.stop(&r.found, "redelivered")
	r.found.Verified = b.ledger.verified()
	r.found.Verified.Seconds = r.found.Seconds
	return nil
}

// acquireAndHold acquires records one by one, so that each has its own lock, and returns the locks' expiry times by offset.
// A lock is counted from when its fetch was sent, so on the broker it expires no earlier.
//
// The records are spread over a third of the lock duration. On a slow cluster it stops after two thirds, because the member
// has to be idle before the first lock expires.
func (r *run) acquireAndHold(ctx context.Context, s *session) ([]time.Time, error) {
	var ends []time.Time
	third := r.Plan.Lock / 3
	for len(ends) == 0 || len(ends) < r.Plan.Records && time.Until(ends[0]) > third {
		next := time.Now().Add(third / time.Duration(r.Plan.Records))
		if err := s.fill(ctx, 1); err != nil {
			return nil, err
		}
		ends = append(ends, time.Time{})
		for ends[len(ends)-1].IsZero() { // until the new record is acquired
			sent := time.Now()
			if sent.Sub(s.filled) > stepTimeout {
				return nil, fmt.Errorf("a record was not delivered within %s", stepTimeout)
			}
			got, err := s.fetch(ctx, nil, drainWait)
			if err != nil {
				return nil, err
			}
			for _, a := range got.acquired {
				for offset := a.first; offset < a.end; offset++ {
					ends[offset] = sent.Add(got.lock)
				}
			}
		}
		_ = retry.Sleep(ctx, time.Until(next))
	}
	return ends, nil
}
