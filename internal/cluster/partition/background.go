package partition

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/log/producers"
)

// Maintenance configures the background work on logs: retention, producer expiration and compaction.
type Maintenance struct {
	// RetentionInterval is the time between two searches for segments beyond retention.ms or
	// retention.bytes (log.retention.check.interval.ms).
	RetentionInterval time.Duration
	// ProducerExpirationInterval is the time between two searches for producers that have expired
	// (producer.id.expiration.check.interval.ms). 0 stands for RetentionInterval.
	ProducerExpirationInterval time.Duration
	// Producers is the budget of the logs' producer states, or nil.
	Producers *producers.Budget
	// Compaction is false if log.cleaner.enable is.
	Compaction bool
	// CompactionBackoff is the pause after a search that found nothing to compact
	// (log.cleaner.backoff.ms).
	CompactionBackoff time.Duration
	// CompactionMapBytes limits the memory for keys (log.cleaner.dedupe.buffer.size).
	CompactionMapBytes int
	Scrub              Scrub
}

// Run maintains the logs until ctx ends. It has a goroutine each for retention, for producers that expire, for compaction
// (so that a long one does not let the disk run full), for saving normal epochs, for the replica state, for reporting losses, for
// followers that start over, and two for each directory: for the logs that move there, and for the background check.
func (s *Set) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { s.normalEpochs.run(ctx); return nil })
	group.Go(func() error { s.normalEpochs.replicaStateLoop(ctx); return nil })
	group.Go(func() error { s.Losses.run(ctx); return nil })
	group.Go(func() error {
		s.Retention.run(ctx, func() {
			s.Asides.removeExpired(time.Now())
			signal(s.normalEpochs.replicaState.wake)
		})
		return nil
	})
	group.Go(func() error { s.Retention.runExpiration(ctx); return nil })
	group.Go(func() error { s.Retention.runInheritedStarts(ctx); return nil })
	group.Go(func() error { completeStartOvers(ctx, s.startOvers); return nil })
	for _, d := range s.Dirs.all {
		group.Go(func() error { s.Moves.run(ctx, d); return nil })
		group.Go(func() error { runScrubber(ctx, s.host, d); return nil })
	}
	if s.options.Maintenance.Compaction {
		group.Go(func() error { s.Cleaner.run(ctx); return nil })
	}
	return group.Wait()
}

// confirmWait bounds the wait for the controller in a round of retention or compaction.
const confirmWait = 10 * time.Second

// settingsAreCurrent reports whether this node has applied every setting that was acknowledged before the
// call. A node that was paused or cut off must delete nothing by the settings that it remembers.
func (h *host) settingsAreCurrent(ctx context.Context) bool {
	if h.options.Metadata == nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, confirmWait)
	defer cancel()
	_, err := h.options.Metadata.Newest(ctx)
	return err == nil
}
