package broker

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// yieldPauseMin and yieldPauseMax bound how long a node with a full disk waits before it gives up leadership again.
	// The pause doubles while leadership keeps coming back: the other disks may be full too, and then changing leaders does not help.
	yieldPauseMin, yieldPauseMax = time.Second, 10 * time.Minute
	// yieldPauseReset is how long a node must have had nothing to give up after a pause, for the next one to be the shortest.
	yieldPauseReset = time.Minute
	// yieldCheckInterval is how often a node that had nothing to give up looks again. It may have become a leader since.
	yieldCheckInterval = time.Second
)

// yieldWhileFull moves leadership to other nodes while a disk of this node is full, until ctx ends. A leader with
// a full disk has to refuse its producers; a follower with a full disk blocks nobody.
func (b *clustered) yieldWhileFull(ctx context.Context) error {
	pauses, yields, pausedUntil := retry.Backoff{Min: yieldPauseMin, Max: yieldPauseMax}, 0, time.Time{}
	for {
		select {
		case <-b.full:
		case <-ctx.Done():
			return nil
		}
		for b.diskFull() != nil {
			wait := yieldCheckInterval
			if b.leadsOnFullDisk() {
				if time.Since(pausedUntil) > yieldPauseReset {
					yields = 0
				}
				wait = pauses.Delay(yields)
				yields, pausedUntil = yields+1, time.Now().Add(wait)
				b.logger.Warn("Moving leadership to other nodes: this node's disk is full", "error", b.diskFull())
				if err := b.member.Yield(ctx); err != nil && ctx.Err() == nil {
					b.logger.Warn("Cannot move leadership away from a full disk", "error", err)
				}
			}
			select {
			case <-time.After(wait):
			case <-b.full: // it had free space in between
			case <-ctx.Done():
				return nil
			}
		}
	}
}

// becameFull is called by a disk that has become full. It does not block. A standalone node ignores it.
func (b *Broker) becameFull() {
	select {
	case b.full <- struct{}{}:
	default:
	}
}

// leadsOnFullDisk reports whether this node refuses producers that another replica could serve.
func (b *clustered) leadsOnFullDisk() bool {
	for topic, i := range controller.TransferableLeaderships(b.quorum.Image(), b.config.NodeID) {
		if topic.Internal {
			continue // internal topics are written even on a full disk
		}
		if p := b.partitions.Get(model.TopicPartition{Topic: topic.Name, Partition: i}); p != nil && p.Full() != nil {
			return true
		}
	}
	return false
}
