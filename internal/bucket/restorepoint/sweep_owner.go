package restorepoint

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/restorepoint/rules"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/printable"
)

// confirm is sweep.confirm. It asks no other node, which would take a write: what the horizon does not need is garbage in any
// copy of the cluster's folder.
func (s *sweeper) confirm(ctx context.Context, folder string) error {
	if err := s.Owner.Confirm(ctx); err != nil {
		return err
	}
	bucket := s.Relay.Image().Bucket
	for _, source := range bucket.Sources {
		if source.ID == folder {
			return ConfirmSource(ctx, s.Store(bucket.ID), s.URL, bucket.ID, source)
		}
	}
	return nil
}

// freeSources returns the folders that were taken over and may be swept. A hold lasts for the longer of both clusters' retentions.
// It also covers the earlier folders of the chain, whose objects the held points name. Every node calls this, for Status.HeldUntil.
func (s *sweeper) freeSources(ctx context.Context, sched schedule) (free []meta.BucketSource, _ error) {
	bucket, held := s.Relay.Image().Bucket, false
	var until time.Time
	for _, source := range bucket.Sources {
		if !source.Owned {
			continue
		}
		h, err := s.holdOf(ctx, sched, bucket.ID, source)
		if err != nil {
			return free, err
		}
		s.clocks[source.ID] = cmp.Or(s.clocks[source.ID], new(rules.ExpiryClock))
		now, retention := time.Now(), max(h.Retention, sched.RestoreRetention)
		if h.Since != 0 && !s.clocks[source.ID].Expired(meta.RestorePoint{Time: h.Since}, now, retention) {
			held = true
			if end := min(h.Since, model.TimestampOf(now)).Time().Add(retention); end.After(until) {
				until = end
			}
		}
		if !held {
			free = append(free, source)
		}
	}
	s.update(func(status *Status) { status.HeldUntil, status.holdsRead = until, sched.owned })
	return free, nil
}

// holdOf returns a source's hold. If points have none, since it is lost or an earlier release has taken the folder over, the
// controller begins one. It also adds the fence then, which ConfirmSource cannot once the bucket has been moved.
func (s *sweeper) holdOf(ctx context.Context, sched schedule, own string, source meta.BucketSource) (point.Hold, error) {
	store := s.Store(own)
	h, err := point.ReadHold(ctx, store, source.ID)
	if err != nil || h.Since != 0 {
		return h, err
	}
	if h, err = point.NewHold(ctx, store, source.ID); err != nil || h.Since == 0 || !sched.active {
		return h, err
	}
	if err := s.confirm(ctx, source.ID); err != nil {
		return h, err
	}
	return h, h.Write(ctx, store, source.ID)
}

// ConfirmSource checks that the cluster whose folder is own may delete in a folder that it has taken over, in the store
// at url. Earlier releases wrote no fence, so it adds a missing one. It does not if the take-over was at another URL and
// the folder still has restore points here, since this may be the original, with a cluster that runs.
func ConfirmSource(ctx context.Context, store objstore.Store, url, own string, source meta.BucketSource) error {
	owners, fenced, err := tiering.Owners(ctx, store, source.ID)
	switch {
	case err != nil || slices.Equal(owners, []string{own}):
		return err
	case fenced:
		return fmt.Errorf("%w: folder %s is now taken over by %s, which deletes what it does not need itself. "+
			"`chronik cluster verify` shows whether this cluster has lost records", errKept, source.ID, strings.Join(owners, " and "))
	case source.URL != url:
		c, err := point.List(ctx, store, source.ID)
		if err != nil {
			return err
		}
		if len(c.Points) > 0 {
			return fmt.Errorf("%w: folder %s was taken over at %s, but not here. If no other cluster uses it, run `%s`",
				errKept, source.ID, source.URL, printable.Command("chronik cluster restore --from %s --folder=%s --take-over", url, source.ID))
		}
	}
	return tiering.TakeOver(ctx, store, source.ID, own, nil)
}

// SweepSources is sweepStalled for --delete-old-points in a full store, where the restored point stands for the newest one. It deletes, in
// some of an image's sources, the records that the image does not have. confirm must succeed before each request that deletes.
func SweepSources(
	ctx context.Context, store objstore.Store, reader *tier.Bucket, folders []string, restored *point.Point, image *meta.Image,
	confirm func(ctx context.Context, folder string) error,
) error {
	owner := *image
	owner.Bucket = meta.Bucket{ID: cmp.Or(image.Bucket.ID, "none")} // the store may have had no room for a folder
	s := sweep{
		store: store, bucket: reader, horizon: restored.Image, oldest: restored, stall: &stall{at: time.Now(), image: &owner},
		confirm: confirm, needed: make(map[groupDigest]bool), deleted: func(int64, int64) {},
	}
	for _, s.folder = range folders {
		owner.Bucket.Sources = []meta.BucketSource{{ID: s.folder, Owned: true}}
		if err := s.sweepStalled(ctx); err != nil {
			return err
		}
	}
	return cmp.Or(s.manifestErr, s.incomplete, s.refusal)
}
