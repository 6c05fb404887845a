package tiering

import (
	"context"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/retry"
)

// localRetentionLoop applies local retention until ctx ends, after each change of a remote log and periodically. It
// leaves all that needs the store to two goroutines of its own, so deleted records leave the disk while the store hangs.
//
// Only the periodic run marks records as due for copying. Otherwise, with a short retention, each commit would trigger
// the next upload, and every batch would become an object.
func (c *Copier) localRetentionLoop(ctx context.Context) {
	toEvict, toRelease := newPartitionQueue(), newPartitionQueue()
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { c.evictionLoop(ctx, toEvict) })
	running.Go(func() { c.releaseLoop(ctx, toRelease) })
	ticker := time.NewTicker(c.options.RetentionInterval)
	defer ticker.Stop()
	for {
		select {
		case <-c.retentionQueue.wake:
			for _, p := range c.retentionQueue.take() {
				toEvict.add(p)
				if p.Eviction.AwaitsRelease() {
					toRelease.add(p)
				} else if ctx.Err() == nil {
					p.RemoveBelowStart()
				}
			}
		case <-ticker.C:
			for _, l := range c.leaderships() {
				start, due := c.localStart(l)
				l.due.Store(int64(due))
				c.checkQueue.add(l.partition)
				if start > l.partition.State().Remote.LocalStart {
					toEvict.add(l.partition)
				}
			}
			for p := range c.options.Partitions.All() {
				if p.Eviction.AwaitsRelease() { // as for a replica that was reopened without a change of the metadata
					toRelease.add(p)
				}
			}
		case <-ctx.Done():
			return
		}
	}
}

// localStart returns the results of tierpolicy.LocalStart, or zeros if the log cannot be read.
func (c *Copier) localStart(l *leadership) (start, due model.Offset) {
	s := c.settingsOf(l)
	tiers, err := l.partition.Source().Tiers()
	if err != nil {
		if !leadershipEnded(err) {
			c.options.Logger.Warn("Applying local retention to a log failed; it is retried later", "partition",
				l.partition.Name(), "error", err)
		}
		return 0, 0
	}
	return tierpolicy.LocalStart(&s, &tiers, model.TimestampOf(time.Now()))
}

// totalRetentionLoop expires individual remote objects by retention.ms and retention.bytes, until ctx ends. That
// requires reading manifests. Package partition separately applies the retention that needs no manifest, so a hanging
// store blocks only this loop.
func (c *Copier) totalRetentionLoop(ctx context.Context) {
	for retry.Sleep(ctx, c.options.RetentionInterval) == nil {
		var tiered []*partition.Partition
		for _, l := range c.leaderships() {
			if l.partition.HasRemoteOnly() {
				tiered = append(tiered, l.partition)
			}
		}
		c.options.Partitions.Retention.ApplyToObjects(ctx, model.TimestampOf(time.Now()), slices.Values(tiered), c.remoteObjects(ctx))
	}
}

// listingFailuresMax is the number of failed manifest reads after which a retention pass stops contacting the store.
const listingFailuresMax = 16

// remoteObjects returns the function that lists a remote log's objects during one retention pass.
func (c *Copier) remoteObjects(ctx context.Context) partition.RemoteObjects {
	var failures atomic.Int64
	return func(remote *model.RemoteLog) iter.Seq[model.RemoteObject] {
		return tierpolicy.DatedObjects(func(yield func(model.RemoteObject, model.Timestamp) bool) {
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
