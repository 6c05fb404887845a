package api

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/partition"
)

// waitingRead is the long poll of a Fetch or ShareFetch whose first read has found too little.
type waitingRead struct {
	watch      *partition.Watch
	waitMillis int32
	// stopping and hungUp end the wait early. The latter may be nil.
	stopping, hungUp <-chan struct{}
}

// run calls read whenever one of the logs has changed, until it is done. When the wait is over, it
// calls read with last set. A read that is not done keeps no memory. log may return nil.
func (w waitingRead) run(ctx context.Context, logs int, log func(int) *partition.Partition, read func(ctx context.Context, last bool) (done bool, err error)) error {
	// Watch first and read again: what arrived in between signals nobody.
	for i := range logs {
		if p := log(i); p != nil {
			p.Watch(w.watch)
			defer p.Unwatch(w.watch)
		}
	}
	timer := time.NewTimer(time.Duration(w.waitMillis) * time.Millisecond)
	defer timer.Stop()
	for last := false; ; {
		if done, err := read(ctx, last); err != nil || done || last {
			return err
		}
		select {
		case <-w.watch.C():
			resumeStopwatch(ctx)
		case <-timer.C:
			last = true
		case <-w.stopping:
			last = true
		case <-w.hungUp:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
