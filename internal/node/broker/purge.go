package broker

import (
	"context"
	"time"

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

// deleteGrace returns how long a topic stays soft-deleted if it is deleted while this node is the active
// controller.
func (b *Broker) deleteGrace(image *meta.Image) time.Duration {
	values, _ := image.TopicLayers(new(meta.Topic), b.config.NodeID, b.config.Static).TopicValues() // checked when they were set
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
// controller is. Records that are in the object store make room first, since nothing is lost with them.
func (b *Broker) purgeSoftDeleted(ctx context.Context) error {
	for ctx.Err() == nil {
		b.evictCopied(ctx)
		var due <-chan time.Time
		image := b.appliedImage.Load()
		if at, ok := controller.NextPurge(image); ok {
			wait := time.Until(at.Time())
			if topic := b.partitions.OldestSoftDeletedOnFullDisk(image); topic != nil || wait <= 0 {
				if wait <= 0 || !b.evictCopied(ctx) { // the disk may have become low only just now
					b.purge(ctx, topic)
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

// purge sends one request, and pauses if nothing has changed. forRoom, if not nil, is the topic whose space is
// needed.
func (b *Broker) purge(ctx context.Context, forRoom *meta.SoftDeletedTopic) {
	var command controller.PurgeTopics
	if forRoom != nil {
		command.ForRoom = forRoom.ID
	}
	before := b.appliedImage.Load().SoftDeleted.Len()
	asking, cancel := context.WithTimeout(ctx, purgeTimeout)
	defer cancel()
	if _, err := b.router.Submit(asking, command); err != nil {
		b.logger.Debug("soft-deleted topics are not purged yet", "error", err)
	}
	after := b.appliedImage.Load()
	if forRoom != nil && !after.Holds(forRoom.ID) {
		b.logger.Warn("A soft-deleted topic was purged and cannot be undeleted: a disk of this node needs the space",
			"topic", forRoom.Name, "id", forRoom.ID)
	} else if after.SoftDeleted.Len() >= before {
		_ = retry.Sleep(ctx, purgeBackoff)
	}
}
