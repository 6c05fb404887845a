package httpstore

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestCredentialsAreRenewedEarlyAndOutliveFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fetches, fails := 0, error(nil)
		c := NewCredentials(func(context.Context) (int, time.Time, error) {
			fetches++
			return fetches, time.Now().Add(time.Hour), fails
		})
		f := func(after time.Duration, want, wantFetches int) {
			t.Helper()
			<-time.After(after)
			if got, err := c.Get(t.Context()); got != want || fetches != wantFetches || (err != nil) != (want == 0) {
				t.Errorf("got %d after %d fetches, %v", got, fetches, err)
			}
		}
		f(0, 1, 1)
		f(29*time.Minute, 1, 1)
		f(2*time.Minute, 2, 2)
		fails = errors.New("down")
		f(31*time.Minute, 2, 3)
		f(time.Second, 2, 3)
		f(30*time.Minute, 0, 4)
		fails = nil
		f(0, 5, 5)
	})
}
