package scan

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAReadSaysThatItWaitsForTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var told []error
		cursors := []*cursor{{To: 9}}
		s := readState{Reader: &Reader{RetryTimeout: time.Second}, queues: map[int32][]*cursor{},
			visitor: Visitor{Stalled: func(err error) { told = append(told, err) }}}
		answer := func(code int16) error {
			<-time.After(time.Minute)
			return s.handle(t.Context(), &fetch{throttled: true, cursors: cursors,
				answers: map[address]*kmsg.FetchResponseTopicPartition{{}: {ErrorCode: code, LastStableOffset: 9}}})
		}
		if err := errors.Join(answer(0), answer(0), answer(0)); err != nil || len(told) != 1 || !errors.Is(told[0], StoreError{}) {
			t.Errorf("a slow store: %v, and the visitor is told %v", err, told)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 0)
		defer cancel()
		if err := interruption(ctx, cursors); !errors.Is(err, StoreError{}) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("at a deadline: %v", err)
		}
		if first, next := answer(kerr.KafkaStorageError.Code), answer(0); first != nil || !errors.Is(next, StoreError{Failed: true}) {
			t.Errorf("a failing store: %v, and then %v", first, next)
		}
	})
}
