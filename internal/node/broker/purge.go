package broker

import (
	"cmp"
	"context"
	"maps"
	"math"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// purgeBackoff is the pause after the controller has not answered, or has found nothing due by its own clock.
	purgeBackoff = time.Second
	// purgeTimeout bounds the wait for its answer.
	purgeTimeout = 5 * time.Second
)

// deleteGrace returns how long a topic stays soft-deleted.
func (b *Broker) deleteGrace(image *meta.Image) time.Duration {
	values, _ := b.settings.In(image).TopicValues() // checked when they were set
	return values.DeleteGrace
}

// wakePurger wakes purgeSoftDeleted. It does not block.
func (b *Broker) wakePurger() {
	select {
	case b.purgeDue <- struct{}{}:
	default:
	}
}

// purgeSoftDeleted asks the controller to purge soft-deleted topics when their grace period is over, or when a
// disk of this node needs their space (ADR 28), until ctx ends. Every node does this, so none has to know who the
// controller is. Damaged files and records that are in the object store make room first, since nothing is lost
// with them.
func (b *Broker) purgeSoftDeleted(ctx context.Context) error {
	future := make(futureDeletions)
	for ctx.Err() == nil {
		b.partitions.Asides.MakeRoom()
		b.evictCopied(ctx)
		var due <-chan time.Time
		image := b.appliedImage.Load()
		misdated, misdatedWait := future.next(image, time.Now())
		if misdatedWait <= 0 {
			b.purge(ctx, misdated, "its deletion is dated in the future, and its grace period has passed")
			continue
		}
		if at, ok := controller.NextPurge(image); ok {
			wait := min(time.Until(at.Time()), misdatedWait)
			if topic := b.partitions.Dirs.OldestSoftDeletedOnFullDisk(image); topic != nil || wait <= 0 {
				if wait <= 0 || !b.evictCopied(ctx) { // the disk may have become low only just now
					b.purge(ctx, topic, "a disk of this node needs the space")
				}
				continue
			}
			due = time.After(wait)
		}
		select {
		case <-due:
		case <-b.purgeDue:
		case <-ctx.Done():
		}
	}
	return nil
}

// futureDeletions has, for each deletion that is dated in the future, when this node first saw it. The controller's clock
// was ahead then, and the topic would otherwise stay until this clock has caught up.
type futureDeletions map[deletion]time.Time

// deletion identifies one deletion of a topic, which may be undeleted and deleted again.
type deletion struct {
	topic model.TopicID
	at    model.Timestamp
}

// next returns the topic with such a deletion whose grace period ends first, and how long that still takes; nil and the
// longest duration if there is none. The period counts on the monotonic clock, so a wall clock that is behind now does
// not shorten it.
func (f futureDeletions) next(image *meta.Image, now time.Time) (first *meta.SoftDeletedTopic, wait time.Duration) {
	before := maps.Clone(f)
	clear(f)
	wait = math.MaxInt64
	for t := range image.SoftDeleted.All() {
		if t.Deleted <= model.TimestampOf(now) {
			continue
		}
		key := deletion{t.ID, t.Deleted}
		f[key] = cmp.Or(before[key], now)
		grace := controller.PurgeTime(image, t).Time().Sub(t.Deleted.Time())
		if left := grace - now.Sub(f[key]); left < wait {
			first, wait = t, left
		}
	}
	return first, wait
}

// purge sends one request, and pauses if nothing has changed. early, if not nil, is a topic that goes before the
// controller finds it due, for the given reason.
func (b *Broker) purge(ctx context.Context, early *meta.SoftDeletedTopic, reason string) {
	var command controller.PurgeTopics
	if early != nil {
		command.ForRoom = early.ID
	}
	before := b.appliedImage.Load().SoftDeleted.Len()
	asking, cancel := context.WithTimeout(ctx, purgeTimeout)
	defer cancel()
	if _, err := b.router.Submit(asking, command); err != nil {
		b.logger.Debug("soft-deleted topics are not purged yet", "error", err)
	}
	after := b.appliedImage.Load()
	if early != nil && !after.Holds(early.ID) {
		b.logger.Warn("A soft-deleted topic was purged and cannot be undeleted", "reason", reason, "topic", early.Name, "id", early.ID)
	} else if after.SoftDeleted.Len() >= before {
		_ = retry.Sleep(ctx, purgeBackoff)
	}
}
