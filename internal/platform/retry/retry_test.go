package retry

import (
	"context"
	"errors"
	"fmt"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

func TestDelaysGrowUpToTheMaximum(t *testing.T) {
	f := func(b Backoff, n int, want time.Duration) {
		t.Helper()
		if got := b.Delay(n); got != want {
			t.Errorf("delay %d is %v, want %v", n, got, want)
		}
	}
	f(Backoff{Min: 4, Max: 20}, 0, 4)
	f(Backoff{Min: 4, Max: 20}, 2, 16)
	f(Backoff{Min: 4, Max: 20}, math.MaxInt, 20)
	f(Backoff{Min: 4, Max: 20, Factor: 1.5}, 2, 9)
	f(Every(4), 7, 4)
}

func TestDoReturnsTheLastAttemptsError(t *testing.T) {
	busy, denied := errors.New("busy"), errors.New("denied")
	f := func(wantElapsed time.Duration, results ...error) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			began, attempts := time.Now(), 0
			isBusy := func(err error) bool { return errors.Is(err, busy) }
			err := Backoff{Min: time.Second, Max: time.Minute}.Do(ctx, isBusy, func() error {
				attempts++
				return results[attempts-1]
			})
			if attempts != len(results) || err != results[attempts-1] || time.Since(began) != wantElapsed {
				t.Errorf("%v: %v after %d attempts and %v", results, err, attempts, time.Since(began))
			}
		})
	}
	f(0, nil)
	f(3*time.Second, busy, busy, nil)
	f(time.Second, busy, denied)
	f(0, fmt.Errorf("send: %w", Permanent(busy)))
	f(5*time.Second, busy, busy, busy) // the deadline interrupts the third delay
}

// A coordinator that has resigned relies on this: its loop must not go round again because the timer was ready too.
func TestSleepReportsAnEndedContextEvenIfTheTimeHasPassed(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for d := range 200 * time.Nanosecond {
		if err := Sleep(ctx, d); !errors.Is(err, context.Canceled) {
			t.Fatalf("a sleep of %v returned %v", d, err)
		}
	}
}
