package tiering

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/retry"
)

// releaseLoop removes the queued partitions' segments below their local starts, until ctx ends. A node that was away
// when a local start was committed has confirmed nothing, and may have come back with another store.
func (c *Copier) releaseLoop(ctx context.Context, queue *partitionQueue) {
	for failures := int64(0); queue.wait(ctx); {
		held := make(partition.Evictions)
		for _, p := range queue.take() {
			if p.Eviction.AwaitsRelease() && c.isOpen(p) {
				held[p] = p.State().Remote.LocalStart
			}
		}
		if len(held) == 0 {
			continue
		}
		folderErr := c.confirmForRelease(ctx, held)
		down := folderErr != nil && !c.options.Folder.hasResponded()
		var group errgroup.Group
		group.SetLimit(readBackParallelism)
		for p, start := range held {
			group.Go(func() error {
				if err := errors.Join(c.releasable(ctx, p, folderErr, down), ctx.Err()); err != nil {
					p.Eviction.MissEviction(start)
					queue.add(p)
					return err
				}
				p.Eviction.ReleaseBelow(start)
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

// confirmForRelease confirms the folder. A follower that has to start over stays out of the ISR meanwhile, so it does not
// wait for requests that hang: after responseAgeMax the store counts as down.
func (c *Copier) confirmForRelease(ctx context.Context, held partition.Evictions) error {
	awaits := func(p *partition.Partition) bool { return p.Eviction.StartOverAwaitsRelease() }
	if slices.ContainsFunc(slices.Collect(maps.Keys(held)), awaits) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, responseAgeMax)
		defer cancel()
	}
	return c.options.Folder.confirmUnlessRecent(ctx)
}

// releasable returns nil if a partition's segments below its local start may go. folderErr is the result of the folder's
// check. A follower that has to start over stays out of the ISR until then, so it waits neither for other nodes nor for
// the store: what the store does not confirm within responseAgeMax, it sets aside for asideLoop.
func (c *Copier) releasable(ctx context.Context, p *partition.Partition, folderErr error, down bool) error {
	startsOver, hasLeader := p.Eviction.StartOverAwaitsRelease(), p.State().Leader != model.NoNode
	wrongStore := func() bool { return c.options.Folder.found().own() != nil }
	if folderErr != nil && (!startsOver || wrongStore() || down && !hasLeader) {
		return folderErr
	}
	if !startsOver || !hasLeader {
		return c.saveUnconfirmed(ctx, p)
	}
	if !down {
		limited, cancel := context.WithTimeout(ctx, responseAgeMax)
		defer cancel()
		if err := c.saveUnconfirmed(limited, p); err == nil || ctx.Err() != nil || wrongStore() {
			return err
		}
	}
	defer signal(c.newAside)
	return p.Eviction.SetUnconfirmedAside()
}

// saveUnconfirmed looks for a partition's unconfirmed records in the store. It writes lost objects again if this disk has
// their exact bytes, which needs no leader and no commit. It sets the records of the others aside.
func (c *Copier) saveUnconfirmed(ctx context.Context, p *partition.Partition) error {
	from, to, ok := p.Eviction.Unconfirmed()
	if !ok {
		return nil
	}
	found, left, err := c.putBackLost(ctx, from, to, OriginalOf(p, func() (*model.RemoteLog, model.Offset) {
		state := p.State()
		return state.Remote, state.Start
	}))
	if len(found) > 0 {
		c.suspect(p, RangesOf(found...)...)
	}
	if err != nil || len(left) == 0 {
		return err
	}
	return p.Eviction.KeepUnreleased(left[0].Start, left[len(left)-1].End)
}

// OriginalOf returns a replica's records, including those below the local start that it still has.
func OriginalOf(p *partition.Partition, log func() (*model.RemoteLog, model.Offset)) tier.Original {
	return tier.Original{
		Log: log, Open: func() (tier.Source, func()) { return p.Eviction.ReadUnreleased, func() {} }, Start: p.Eviction.FirstSegment(),
	}
}

// putBackLost is tier.Bucket.Heal. It downloads readBackBytesMax, and checks only the lengths of further objects, since a
// replica may be waiting to catch up.
func (c *Copier) putBackLost(ctx context.Context, from, to model.Offset, disk tier.Original) (found, left []tier.Damage, err error) {
	ctx, cancel := objstore.WithStallTimeout(ctx, evictionTimeout)
	defer cancel()
	check := tier.Check{From: from, To: to, Deep: true, DeepBytes: readBackBytesMax, Patience: checkPatience}
	if found, left, err = c.options.Bucket.Heal(ctx, c.options.Folder, check, disk); len(found) > 0 && len(left) == 0 {
		c.noteRepair()
		c.options.Logger.Info("Put lost objects back from this replica's old segments", "first_object", found[0].Key)
	}
	return found, left, err
}

// responseAgeMax is how long a check of a store that works may take after it has read the marker.
const responseAgeMax = probeTimeout + markerAgeMax

// hasResponded reports whether the marker was read at about the time of the last check.
func (f *Folder) hasResponded() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return time.Since(f.mu.markerSeen) < responseAgeMax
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

// asideLoop settles the records that replicas have set aside while the store was down, also before a restart, until ctx
// ends. It makes no request while there are none.
func (c *Copier) asideLoop(ctx context.Context) {
	for failures := int64(0); ctx.Err() == nil; {
		if err := c.settleAsides(ctx); err != nil {
			c.options.Logger.Debug("records that are set aside cannot be confirmed yet", "error", err)
			failures++
			_ = retry.Sleep(ctx, backoff(failures))
			continue
		}
		failures = 0
		select {
		case <-c.newAside:
		case <-ctx.Done():
		}
	}
}

func (c *Copier) settleAsides(ctx context.Context) error {
	asides := c.options.Partitions.Asides.Unconfirmed()
	if len(asides) == 0 {
		return nil
	}
	if err := c.confirmMetadata(ctx); err != nil { // a stale image may lack a topic
		return err
	}
	var errs []error
	var needed []storage.Aside
	for _, a := range asides {
		if remote, start := c.remoteOf(a.Evicted); remote.Exists() && start < a.Evicted.To {
			needed = append(needed, a)
		} else { // deleted records do not wait for the store
			errs = append(errs, c.options.Partitions.Asides.Remove(a))
		}
	}
	for _, a := range needed {
		if err := c.options.Folder.confirmUnlessRecent(ctx); err != nil {
			return err
		}
		errs = append(errs, c.settleAside(ctx, a))
	}
	return errors.Join(errs...)
}

// settleAside removes a directory once the store has its records, which it puts back if need be. If a store that works
// still lacks some, it leaves the directory to an operator.
func (c *Copier) settleAside(ctx context.Context, a storage.Aside) error {
	e, partitions := a.Evicted, c.options.Partitions
	found, left, err := c.putBackLost(ctx, e.From, e.To, tier.Original{
		Log: func() (*model.RemoteLog, model.Offset) { return c.remoteOf(e) }, Start: e.From,
		Open: func() (tier.Source, func()) {
			r := a.Open()
			return r.Read, r.Close
		},
	})
	if p := partitions.Find(e.Topic, e.Partition); p != nil && len(found) > 0 {
		c.suspect(p, RangesOf(found...)...)
	}
	switch {
	case err != nil:
		return err
	case len(left) == 0:
		return partitions.Asides.Remove(a)
	}
	if err := c.options.Folder.ConfirmAll(ctx); err != nil { // the outage may not be over
		return err
	}
	return partitions.Asides.Keep(a)
}

// remoteOf returns the remote log and the log start of a partition, whose topic may be soft-deleted or gone.
func (c *Copier) remoteOf(e storage.Evicted) (*model.RemoteLog, model.Offset) {
	image := c.options.Folder.options.Image()
	t := image.Topics.ByID(e.Topic)
	if deleted := image.SoftDeleted.ByID(e.Topic); deleted != nil {
		t = &deleted.Topic
	}
	if t == nil {
		return new(model.RemoteLog), 0
	}
	return t.RemoteOf(e.Partition), t.StartOf(e.Partition)
}
