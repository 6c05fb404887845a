package api

import (
	"context"
	"math"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/settings"
)

// longPoll is the wait of a Fetch or ShareFetch whose first read has found too little.
type longPoll struct {
	watch      *partition.Watch
	waitMillis int32
	// stopping and hungUp end the wait early. The latter may be nil.
	stopping, hungUp <-chan struct{}
}

// run calls read at once, and again whenever the watch is signalled, until read is done. When the time is up, it calls
// read once more with last set. read has to watch each partition before it reads it, and must release its memory if
// it is not done.
func (w longPoll) run(ctx context.Context, read func(ctx context.Context, last bool) (done bool, err error)) error {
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

// storeWaitMillis returns how long a fetch waits if it has nothing but records to come from the object store.
func (h *Handler) storeWaitMillis(asked int32) int32 {
	return max(asked, int32(min(h.remoteValues().FetchWaitMax.Milliseconds(), math.MaxInt32)))
}

// remoteValues returns this node's settings for tiered storage.
func (h *Handler) remoteValues() settings.RemoteValues {
	return h.brokerLayers(h.Image(), h.Node).RemoteValues()
}
