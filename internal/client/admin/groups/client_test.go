package groups

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestATimeoutKeepsTheCauseOfTheRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		attempts := 0
		err := Client{Timeout: time.Second}.retry(t.Context(), func(ctx context.Context) error {
			if attempts++; attempts == 1 {
				return kerr.CoordinatorNotAvailable
			}
			<-ctx.Done()
			return ctx.Err()
		})
		if !errors.Is(err, kerr.CoordinatorNotAvailable) || !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
	})
}
