package tiering

import (
	"context"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/tiering/policy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
)

// localRetentionLoop advances the local starts of the partitions that this node leads, and removes the segments below
// those of all, until ctx ends. It looks at a partition after each change of its remote log, and regularly. It needs no store.
func (c *Copier) localRetentionLoop(ctx context.Context) {
	ticker := time.NewTicker(c.options.RetentionInterval)
	defer ticker.Stop()
	for {
		select {
		case <-c.copied.wake:
			changed := c.copied.take()
			var led []*leadership
			for _, p := range changed {
				if l := c.leadershipOf(p); l != nil {
					led = append(led, l)
				}
			}
			c.advanceLocalStarts(ctx, led, false)
			for _, p := range changed {
				if ctx.Err() == nil {
					p.RemoveBelowStart()
				}
			}
		case <-ticker.C:
			led := c.leaderships()
			c.advanceLocalStarts(ctx, led, true)
			for _, l := range led {
				c.changed.add(l.partition)
			}
		case <-ctx.Done():
			return
		}
	}
}

// advanceLocalStarts applies local retention. Only the regular check has records copied for it, or a short retention would
// make an object of every batch.
func (c *Copier) advanceLocalStarts(ctx context.Context, led []*leadership, regular bool) {
	var changes []controller.LocalStartChange
	for _, l := range led {
		if ctx.Err() != nil {
			return
		}
		p, s := l.partition, c.settingsOf(l)
		tiers, err := p.Tiers()
		if err != nil {
			if !ended(err) {
				c.options.Logger.Warn("Applying local retention to a log failed; it is retried later", "partition", p.Name(), "error", err)
			}
			continue
		}
		start, due := policy.LocalStart(&s, &tiers, model.TimestampOf(time.Now()))
		if regular {
			l.due.Store(int64(due))
		}
		if start > tiers.Remote.LocalStart && !l.lost(tiers.Remote) {
			changes = append(changes, controller.LocalStartChange{Topic: p.TopicID(), Partition: p.Name().Partition, LocalStart: start})
		}
	}
	if err := c.options.Partitions.AdvanceLocalStarts(ctx, changes); err != nil {
		c.options.Logger.Debug("local starts are not advanced yet", "error", err)
	}
}

// totalRetentionLoop applies total retention object by object, until ctx ends. The partitions do the part that needs no
// store themselves, so a store that hangs holds up only this.
func (c *Copier) totalRetentionLoop(ctx context.Context) {
	ticker := time.NewTicker(c.options.RetentionInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		var tiered []*partition.Partition
		for _, l := range c.leaderships() {
			if l.partition.HasRemoteOnly() {
				tiered = append(tiered, l.partition)
			}
		}
		c.options.Partitions.ApplyRetention(ctx, model.TimestampOf(time.Now()), slices.Values(tiered), c.remoteObjects(ctx))
	}
}

// listingFailuresMax is after how many manifests that cannot be read a round of retention goes on without the store.
const listingFailuresMax = 16

// remoteObjects reads manifests for one round of retention.
func (c *Copier) remoteObjects(ctx context.Context) partition.RemoteObjects {
	var failures atomic.Int64
	return func(remote *model.RemoteLog) iter.Seq[model.RemoteObject] {
		return func(yield func(model.RemoteObject) bool) {
			if failures.Load() >= listingFailuresMax {
				return
			}
			for o, err := range c.options.Bucket.Objects(ctx, remote) {
				if err != nil {
					failures.Add(1)
					c.options.Logger.Debug("retention goes on without a manifest", "manifest", remote.Manifest, "error", err)
					return
				}
				if !yield(model.RemoteObject{End: o.End, Bytes: o.Bytes, MaxTimestamp: o.MaxTimestamp}) {
					return
				}
			}
		}
	}
}
