package broker

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/controller"
	"github.com/chronik/chronik/internal/meta"
)

const (
	// purgeAgainAfter is the pause after the controller has not answered, or has found nothing
	// due by its own clock.
	purgeAgainAfter = time.Second
	// purgeWaitMax bounds the wait for its answer.
	purgeWaitMax = 5 * time.Second
)

// grace is how long a topic is kept that is deleted while this node is the active controller.
func (b *Broker) grace(image *meta.Image) time.Duration {
	values, _ := image.TopicLayers(new(meta.Topic), b.config.NodeID, b.config.Static).TopicValues() // checked when they were set
	return values.DeleteGrace
}

// reviewKept wakes purgeKept. It does not block.
func (b *Broker) reviewKept() {
	select {
	case b.review <- struct{}{}:
	default:
	}
}

// purgeKept asks the controller to give up deleted topics when their time has passed, or when a disk
// of this node needs their space (ADR 28), until ctx ends. Every node does so, and none has to know
// who leads.
func (b *Broker) purgeKept(ctx context.Context) error {
	for ctx.Err() == nil {
		var due <-chan time.Time
		image := b.placed.Load()
		if at, ok := controller.NextPurge(image); ok {
			wait := time.Until(at.Time())
			if topic := b.partitions.InTheWay(image); topic != nil || wait <= 0 {
				b.purge(ctx, topic)
				continue
			}
			due = time.After(wait)
		}
		select {
		case <-due:
		case <-b.review:
		case <-ctx.Done():
		}
	}
	return nil
}

// purge asks once, and pauses if nothing has changed. forRoom may be nil.
func (b *Broker) purge(ctx context.Context, forRoom *meta.KeptTopic) {
	var command controller.PurgeTopics
	if forRoom != nil {
		command.ForRoom = forRoom.ID
	}
	before := b.placed.Load().Kept.Len()
	asking, cancel := context.WithTimeout(ctx, purgeWaitMax)
	defer cancel()
	if _, err := b.router.Submit(asking, command); err != nil {
		b.logger.Debug("deleted topics stay for now", "error", err)
	}
	after := b.placed.Load()
	if forRoom != nil && !after.Holds(forRoom.ID) {
		b.logger.Warn("A deleted topic cannot be brought back any more: a disk of this node needs the room", "topic", forRoom.Name, "id", forRoom.ID)
	} else if after.Kept.Len() >= before {
		select {
		case <-time.After(purgeAgainAfter):
		case <-ctx.Done():
		}
	}
}
