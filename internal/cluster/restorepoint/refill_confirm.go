package restorepoint

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
)

// A refill that starts a log over takes records off the disk, which may have their only copy. So it first confirms that
// the store has them.

// check reads a range of the remote log back. It returns the damage, and the reader for the rest.
func (f *logRefill) check(ctx context.Context, from, to model.Offset) (*tier.Bucket, []tier.Damage, error) {
	reader := f.service.Bucket
	if from >= min(to, f.remote.End) {
		return reader, nil, nil
	}
	c := tier.Check{From: from, To: to, Deep: true}
	damage, err := reader.Check(ctx, f.remote, c)
	if !slices.ContainsFunc(damage, func(d tier.Damage) bool { return d.Manifest }) {
		return reader, damage, err
	}
	if reader, err = reader.Rebuilt(ctx, f.remote, f.image.Bucket.Folders()); err == nil {
		damage, err = reader.Check(ctx, f.remote, c)
	}
	return reader, damage, err
}

// confirm returns an error unless the store has the log's records from an offset on. It writes lost objects again if the
// disk has their exact bytes.
func (f *logRefill) confirm(ctx context.Context, from model.Offset) error {
	reader, damage, err := f.check(ctx, max(from, f.Log().StartOffset()), f.Log().EndOffset())
	if len(damage) == 0 {
		return err
	}
	// The objects must go neither into another cluster's folder, nor into an empty mount point.
	if owner := f.service.Owner; owner.Confirm(ctx) == nil {
		left := reader.PutBack(ctx, f.remote, tier.Repair{
			Damage: damage, Start: f.start, Disk: f.Partition.Eviction.ReadUnreleased, DiskStart: f.Partition.Eviction.FirstSegment(),
			Folders: f.image.Bucket.Folders(),
		})
		if len(left) < len(damage) && owner.CheckMarker(ctx) == nil {
			f.service.Logger.Info("Put lost objects back from the elected replica's log", "partition", f.Partition.Name())
			damage = left
		}
	}
	if len(damage) > 0 {
		return fmt.Errorf("%w: %s", errUnreadable, damage[0])
	}
	return nil
}

// maySkip reports whether the log may begin at the end of the remote log. That makes the other replicas give up their
// records unchecked, so it is the last resort if there are any.
func (f *logRefill) maySkip() bool {
	return !f.whole && (f.overdue || f.Partition.State().ReplicaCount() == 1)
}

// skipIfConfirmed skips the remote log, unless the disk has offsets that the store lacks. The log then has to be
// continued, so that its leader can copy them again.
func (f *logRefill) skipIfConfirmed(ctx context.Context) (skipped bool, _ error) {
	switch err := f.confirm(ctx, f.start); {
	case errors.Is(err, errUnreadable), f.repairedUnconfirmed:
		return false, nil
	case err != nil:
		return false, err
	}
	return true, f.skipRemoteLog(replica.AgreedEnd(f.Log(), f.remote))
}

// skipUnconfirmed skips the remote log, and sets the disk's records aside without an expiry.
func (f *logRefill) skipUnconfirmed() error {
	if err := f.KeepAll(); err != nil {
		return err
	}
	return f.skipRemoteLog(math.MaxInt64)
}

// skipRemoteLog starts the log over at the end of the remote log, whose records are then read from the store. keepFrom is
// as in Cut.
func (f *logRefill) skipRemoteLog(keepFrom model.Offset) error {
	end := f.remote.End
	if f.Holes() != nil {
		keepFrom = math.MaxInt64
		if err := f.SaveRepaired(end); err != nil {
			return err
		}
	}
	if err := f.Cut(replica.StartPlan{Start: end, StartOver: true}, keepFrom); err != nil {
		return err
	}
	f.agreed = end
	return nil
}
