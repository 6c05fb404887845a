// Package retry repeats operations that may fail for a while: a cancellable sleep, exponential backoff, and errors that
// end the retries. It keeps no state and starts no goroutine.
package retry

import (
	"cmp"
	"context"
	"errors"
	"time"
)

// Sleep waits until d has passed or ctx has ended, and returns ctx.Err().
func Sleep(ctx context.Context, d time.Duration) error {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// Backoff is a sequence of growing delays. Backoff{Min: 1s, Max: 5s} is 1 s, 2 s, 4 s, 5 s, 5 s and so on.
type Backoff struct {
	Min, Max time.Duration
	// Factor is the ratio of one delay to the previous one, above 1. Zero means 2.
	Factor float64
}

// Every returns a Backoff whose delays are all d.
func Every(d time.Duration) Backoff { return Backoff{Min: d, Max: d} }

// Delay returns the delay with index n. Delay(0) is Min.
func (b Backoff) Delay(n int) time.Duration {
	delay := b.Min
	for ; n > 0 && delay < b.Max; n-- {
		delay = time.Duration(float64(delay) * cmp.Or(b.Factor, 2))
	}
	return min(delay, b.Max)
}

// Until calls done, with a delay between the calls, until done returns true. If ctx ends first, Until returns ctx.Err().
// done is called at least once.
func (b Backoff) Until(ctx context.Context, done func() bool) error {
	for n := 0; !done(); n++ {
		if err := Sleep(ctx, b.Delay(n)); err != nil {
			return err
		}
	}
	return nil
}

// Do calls attempt until it succeeds, its error is not retriable, or ctx ends. Do returns the last attempt's error, even
// when ctx has ended: that error tells a user more than "deadline exceeded".
func (b Backoff) Do(ctx context.Context, retriable func(error) bool, attempt func() error) (err error) {
	_ = b.Until(ctx, func() bool {
		err = attempt()
		return err == nil || IsPermanent(err) || !retriable(err)
	})
	return err
}

type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// Permanent marks a non-nil error as one that no retry can cure. The error's text is unchanged.
func Permanent(err error) error { return permanentError{err} }

// IsPermanent reports whether err, or an error that it wraps, was marked by Permanent.
func IsPermanent(err error) bool { return errors.As(err, new(permanentError)) }
