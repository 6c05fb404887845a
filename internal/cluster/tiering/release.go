package tiering

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/retry"
)

// releaseLoop removes the queued partitions' segments below their local starts, until ctx ends. A node that was away
// when a local start was committed has confirmed nothing, and may have come back with another store.
func (c *Copier) releaseLoop(ctx context.Context, queue *partitionQueue) {
	for failures := int64(0); queue.wait(ctx); {
		held := make(partition.Evictions)
		for _, p := range queue.take() {
			if p.AwaitsRelease() && c.isOpen(p) {
				held[p] = p.State().Remote.LocalStart
			}
		}
		if len(held) == 0 {
			continue
		}
		folderErr := c.options.Folder.confirmUnlessRecent(ctx)
		down := folderErr != nil && !c.options.Folder.hasResponded()
		var group errgroup.Group
		group.SetLimit(readBackParallelism)
		for p, start := range held {
			group.Go(func() error {
				if err := errors.Join(c.releasable(ctx, p, folderErr, down), ctx.Err()); err != nil {
					p.MissEviction(start)
					queue.add(p)
					return err
				}
				p.ReleaseBelow(start)
				p.RemoveBelowStart()
				return nil
			})
		}
		err := group.Wait()
		if err == nil {
			failures = 0
			continue
		}
		failures++
		if failures == failuresBeforeWarning {
			c.options.Logger.Warn("This node keeps old segments until it can confirm their copy in the object store", "error", err)
		}
		_ = retry.Sleep(ctx, backoff(failures))
	}
}

// releasable returns nil if a partition's segments below its local start may go. folderErr is the result of the folder's
// check. A follower that has to start over waits neither for other nodes, nor for a store that is down.
func (c *Copier) releasable(ctx context.Context, p *partition.Partition, folderErr error, down bool) error {
	switch state := p.State(); {
	case folderErr == nil:
	case !p.StartOverAwaitsRelease(), c.options.Folder.found().own() != nil, down && state.Leader == model.NoNode:
		return folderErr
	case down:
		return nil
	}
	return c.saveUnconfirmed(ctx, p)
}

// saveUnconfirmed looks for a partition's unconfirmed records in the store. It writes lost objects again if this disk has
// their exact bytes, which needs no leader and no commit. It sets the records of the others aside.
func (c *Copier) saveUnconfirmed(ctx context.Context, p *partition.Partition) error {
	from, to, ok := p.Unconfirmed()
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, evictionTimeout)
	defer cancel()
	if _, found, err := c.findLost(ctx, p.State().Remote, from, to); err != nil || len(found) == 0 {
		return err
	}
	// The mount may have gone, or the records may have been deleted.
	if err := errors.Join(c.options.Folder.confirmOwner(ctx), c.confirmMetadata(ctx)); err != nil {
		return err
	}
	state := p.State()
	bucket, found, err := c.findLost(ctx, state.Remote, max(from, state.Start), to)
	if err != nil || len(found) == 0 {
		return err
	}
	left, repair := found, tier.Repair{Start: state.Start, Disk: p.ReadUnreleased, DiskStart: p.FirstSegment(), Folders: c.folders()}
	for attempt := 0; attempt < putBackAttempts && len(left) > 0; attempt++ {
		repair.Damage = left
		left = bucket.PutBack(ctx, state.Remote, repair)
	}
	c.suspect(p, RangesOf(found...)...)
	if err := c.options.Folder.CheckMarker(ctx); err != nil {
		return err
	}
	if len(left) > 0 {
		return p.KeepUnreleased(left[0].Start, left[len(left)-1].End)
	}
	c.noteRepair()
	c.options.Logger.Info("Put lost objects back from this replica's old segments", "partition", p.Name(), "first_object", found[0].Key)
	return nil
}

// putBackAttempts keeps one failed request from having records set aside.
const putBackAttempts = 3

// findLost returns the damage of the data objects in a range, and a bucket that needs no lost manifest. It downloads
// readBackBytesMax, and checks only the lengths of further objects, since a replica may be waiting to catch up.
func (c *Copier) findLost(ctx context.Context, remote *model.RemoteLog, from, to model.Offset) (*tier.Bucket, []tier.Damage, error) {
	check := func(bucket *tier.Bucket) ([]tier.Damage, error) {
		read := to
		found, err := bucket.Check(ctx, remote, tier.Check{
			From: from, To: to, Deep: true, Patience: checkPatience, Skip: skipAfter(new(int64(readBackBytesMax)), &read),
		})
		if err != nil {
			return nil, err
		}
		more, err := bucket.Check(ctx, remote, tier.Check{From: read, To: to, Patience: checkPatience})
		return append(found, more...), err
	}
	bucket := c.options.Bucket
	found, err := check(bucket)
	if slices.ContainsFunc(found, func(d tier.Damage) bool { return d.Manifest }) {
		if bucket, err = bucket.Rebuilt(ctx, remote, c.folders()); err == nil {
			found, err = check(bucket)
		}
	}
	return bucket, found, err
}

// hasResponded reports whether the marker was read at about the time of the last check.
func (f *Folder) hasResponded() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return time.Since(f.mu.markerSeen) < probeTimeout+markerAgeMax
}

// confirmUnlessRecent is ConfirmAll, unless this node is in doubt or has just taken part in one.
func (f *Folder) confirmUnlessRecent(ctx context.Context) error {
	f.mu.Lock()
	err, recent := f.mu.first(), time.Since(f.mu.agreed) < agreementAgeMax
	f.mu.Unlock()
	if err != nil || recent && f.examined.Load() {
		return err
	}
	return f.ConfirmAll(ctx)
}
