package failover

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/client/cut/search"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// The interval is stretched so that checkpoints add at most writtenPerSecond bytes to the metadata log, and searches read
	// at most readPerSecond from the source. The latter never stretches it beyond readPauseMax.
	writtenPerSecond, readPerSecond = 64 << 10, 8 << 20
	readPauseMax                    = 30 * time.Second
	// partitionBytes is about what a partition takes in a checkpoint, besides the detail.
	partitionBytes = 12
	// problemAfter is how long attempts may fail before the mirror's status says why.
	problemAfter = 30 * time.Second
	// dropAfter is how long a checkpoint that cannot be renewed holds back compaction and tiering.
	dropAfter = 10 * time.Minute
	// exactFor is how long a checkpoint with exact group offsets is preferred to newer ones with groups that are behind.
	exactFor = 10 * time.Second

	problemNote = "checkpoint/problem"
)

// Problem says why a mirror's checkpoint has not been renewed for some time. If it is "", an old checkpoint means that the
// source has not changed.
func Problem(m *meta.Mirror) string { return m.Notes[problemNote] }

// taker takes the checkpoints of one mirror.
type taker struct {
	*site.Mirror
	search search.Searcher
	// renewed is when the stored checkpoint was last known to be current, and exact when such a one had no group behind.
	renewed, exact time.Time
	// answering is since when the source's leaders have answered in every attempt; zero if they have not in the last.
	answering time.Time
	// absent has what the source has and this cluster lacks, with the time when that was first seen.
	absent map[model.TopicPartition]time.Time
}

// Checkpoints keeps a mirror's checkpoint current, until ctx ends.
func Checkpoints(ctx context.Context, m *site.Mirror) error {
	t := newTaker(m, time.Now())
	for {
		if err := retry.Sleep(ctx, t.step(ctx)); err != nil {
			return err
		}
	}
}

func newTaker(m *site.Mirror, now time.Time) *taker {
	return &taker{Mirror: m, renewed: now, search: search.Searcher{
		Cluster: m.Client, Reader: &scan.Reader{Cluster: m.Client, RetryTimeout: time.Second}, Physical: true,
	}}
}

// step makes one attempt, and returns how long to wait before the next.
func (t *taker) step(ctx context.Context) time.Duration {
	switch {
	case len(t.Topics(model.MirrorFollowing, model.MirrorHeld)) == 0:
		// If these topics are ever mirrored again, their logs have nothing to do with this checkpoint.
		t.renewed = time.Now()
		t.logFailure(errors.Join(dropCheckpoint(ctx, t.Mirror), t.Note(ctx, map[string]string{problemNote: ""})))
		return t.Interval()
	case len(t.Topics(model.MirrorFollowing)) == 0:
		t.renewed = time.Now()
		return t.Interval()
	}
	fetched := t.search.Reader.Fetched()
	written, err := t.renew(ctx)
	t.review(ctx, time.Now(), err)
	reading := min(time.Duration(t.search.Reader.Fetched()-fetched)*time.Second/readPerSecond, readPauseMax)
	return max(t.Interval(), reading, time.Duration(written)*time.Second/writtenPerSecond)
}

// renew finds a cut, waits until it is copied, and stores it if it is new. It returns about how many bytes it has written.
func (t *taker) renew(ctx context.Context) (written int, _ error) {
	next, d, err := t.find(ctx)
	if err != nil {
		return 0, err
	}
	if len(d.Behind) > 0 && time.Since(t.exact) < exactFor {
		return 0, search.ErrOffsetsMove
	}
	if next.Detail, err = pack(d); err != nil {
		return 0, err
	}
	if stored := t.Meta().Checkpoint; !sameState(stored, next) {
		if err := t.awaitCopy(ctx, next, d); err != nil {
			return 0, err
		}
		if stored != nil {
			next.Time = max(next.Time, stored.Time) // an earlier controller's clock may have been ahead
		}
		if _, err := t.Submit(ctx, controller.SetMirrorCheckpoint{Mirror: t.Name, Checkpoint: next}); err != nil {
			return 0, fmt.Errorf("store it: %w", err)
		}
		written = len(next.Detail)
		for _, topic := range next.Topics {
			written += partitionBytes * len(topic.Ends)
		}
	}
	if len(d.Behind) == 0 {
		t.exact = time.Now()
	}
	return written, nil
}

func sameState(stored, next *model.MirrorCheckpoint) bool {
	return stored != nil && bytes.Equal(stored.Detail, next.Detail) && maps.EqualFunc(stored.Topics, next.Topics,
		func(a, b model.CheckpointTopic) bool {
			return slices.Equal(a.Starts, b.Starts) && slices.Equal(a.Ends, b.Ends)
		})
}

// review notes the outcome of an attempt, and drops a checkpoint that has been outdated for too long. While the source does
// not answer the checkpoint stays, however old: that is when it is needed.
func (t *taker) review(ctx context.Context, now time.Time, failure error) {
	if ctx.Err() != nil {
		return
	}
	problem := Problem(t.Meta())
	switch {
	case failure == nil:
		t.renewed, problem = now, ""
	case problem == "" && now.Sub(t.renewed) >= problemAfter:
		problem = fmt.Sprintf("no new checkpoint since %s: %.500s", t.renewed.UTC().Format(time.RFC3339), failure)
		t.Logger.Warn("A mirror's checkpoint is not renewed", "error", failure)
	default:
		t.logFailure(failure)
	}
	outdated := now.Sub(t.renewed) >= dropAfter && !t.answering.IsZero() && now.Sub(t.answering) >= dropAfter
	if outdated && t.Meta().Checkpoint != nil && len(t.Topics(model.MirrorHeld)) == 0 {
		t.Logger.Error("Dropping a mirror's outdated checkpoint; until there is a new one, a failover is not consistent", "error", failure)
		t.logFailure(dropCheckpoint(ctx, t.Mirror))
	}
	t.logFailure(t.Note(ctx, map[string]string{problemNote: problem}))
}

func (t *taker) logFailure(err error) {
	if err != nil {
		t.Logger.Debug("A checkpoint has failed", "error", err)
	}
}

func dropCheckpoint(ctx context.Context, m *site.Mirror) (err error) {
	if m.Meta().Checkpoint != nil {
		_, err = m.Submit(ctx, controller.SetMirrorCheckpoint{Mirror: m.Name})
	}
	return err
}
