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

// localRetentionLoop applies local retention until ctx ends: it advances the local starts of the partitions that this
// node leads, and deletes the segments below the local start on leaders and followers. It runs after each change of a
// remote log, and periodically. It never contacts the store.
func (c *Copier) localRetentionLoop(ctx context.Context) {
	ticker := time.NewTicker(c.options.RetentionInterval)
	defer ticker.Stop()
	for {
		select {
		case <-c.retentionQueue.wake:
			changed := c.retentionQueue.take()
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
				c.checkQueue.add(l.partition)
			}
		case <-ctx.Done():
			return
		}
	}
}

// advanceLocalStarts computes and commits new local starts. Only the periodic run marks records as due for copying.
// Otherwise, with a short retention, each commit would trigger the next upload, and every batch would become an object.
func (c *Copier) advanceLocalStarts(ctx context.Context, led []*leadership, periodic bool) {
	var changes []controller.LocalStartChange
	for _, l := range led {
		if ctx.Err() != nil {
			return
		}
		p := l.partition
		s := c.settingsOf(l)
		tiers, err := p.Tiers()
		if err != nil {
			if !leadershipEnded(err) {
				c.options.Logger.Warn("Applying local retention to a log failed; it is retried later", "partition",
					p.Name(), "error", err)
			}
			continue
		}
		start, due := policy.LocalStart(&s, &tiers, model.TimestampOf(time.Now()))
		if periodic {
			l.due.Store(int64(due))
		}
		if start > tiers.Remote.LocalStart {
			changes = append(changes, controller.LocalStartChange{
				Topic: p.TopicID(), Partition: p.Name().Partition, LocalStart: start,
			})
		}
	}
	if err := c.options.Partitions.AdvanceLocalStarts(ctx, changes); err != nil {
		c.options.Logger.Debug("local starts are not advanced yet", "error", err)
	}
}

// totalRetentionLoop expires individual remote objects by retention.ms and retention.bytes, until ctx ends. That
// requires reading manifests. Package partition separately applies the retention that needs no manifest, so a hanging
// store blocks only this loop.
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

// listingFailuresMax is the number of failed manifest reads after which a retention pass stops contacting the store.
const listingFailuresMax = 16

// remoteObjects returns the function that lists a remote log's objects during one retention pass.
func (c *Copier) remoteObjects(ctx context.Context) partition.RemoteObjects {
	var failures atomic.Int64
	return func(remote *model.RemoteLog) iter.Seq[model.RemoteObject] {
		return policy.DatedObjects(func(yield func(model.RemoteObject, model.Timestamp) bool) {
			if failures.Load() >= listingFailuresMax {
				return
			}
			for o, err := range c.options.Bucket.Objects(ctx, remote) {
				if err != nil {
					failures.Add(1)
					c.options.Logger.Debug("cannot read a manifest; retention continues without it", "manifest",
						remote.Manifest, "error", err)
					return
				}
				if !yield(model.RemoteObject{End: o.End, Bytes: o.Bytes, MaxTimestamp: o.MaxTimestamp}, o.Uploaded()) {
					return
				}
			}
		}, model.TimestampOf(time.Now()))
	}
}
