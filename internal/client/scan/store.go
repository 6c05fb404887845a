package scan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// StoreThrottle is the throttle time of a fetch that is empty because of the object store. It is no quota.
const StoreThrottle = time.Millisecond

// StoreWaitMax is how long a read waits for the object store before its user is told.
const StoreWaitMax = 3 * time.Second

// StoreError says that records are only in the object store, and that their leader has not got them.
type StoreError struct {
	Failed bool // otherwise the download still runs, or waits for its turn
}

func (e StoreError) Error() string {
	what := "has not delivered them yet"
	if e.Failed {
		what = "fails or has lost them"
	}
	return "the records are only in the object store, which " + what + "; see chronik cluster health"
}

func (e StoreError) Unwrap() error { return kerr.KafkaStorageError }

// storeWait is a cursor's wait for the object store.
type storeWait struct {
	StoreError
	since    time.Time // zero if it does not wait
	reported bool
}

// needsStore recognizes the answer for records that the object store has not delivered. Unlike that of a quota or of a
// failed disk, it has a watermark above the cursor.
func (s *readState) needsStore(f *fetch, c *cursor, answer *kmsg.FetchResponseTopicPartition) bool {
	return f.throttled && f.bytes == 0 && answer != nil && s.watermark(answer) > c.From &&
		(answer.ErrorCode == 0 || answer.ErrorCode == kerr.KafkaStorageError.Code)
}

// awaitStore notes such an answer. A store that is only slow never ends a read, since the node's rate may be limited.
func (s *readState) awaitStore(c *cursor, failed bool) error {
	w := &c.store
	if w.since.IsZero() || failed && !w.Failed {
		*w = storeWait{Failed: failed, since: time.Now()}
	}
	if w.Failed && c.To != Endless && time.Since(w.since) > s.RetryTimeout {
		return c.failure(w.StoreError)
	}
	if s.visitor.Stalled != nil && !w.reported && time.Since(w.since) > StoreWaitMax {
		w.reported = true
		s.visitor.Stalled(c.failure(w.StoreError))
	}
	return nil
}

// interruption returns why a context has ended. If a cursor was waiting for the store at a deadline, it says that too.
func interruption(ctx context.Context, cursors []*cursor) error {
	var waiting error
	i := slices.IndexFunc(cursors, func(c *cursor) bool { return !c.store.since.IsZero() })
	if i >= 0 && errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		waiting = fmt.Errorf("%w: %w", context.Cause(ctx), cursors[i].failure(cursors[i].store.StoreError))
	}
	return cmp.Or(waiting, context.Cause(ctx))
}
