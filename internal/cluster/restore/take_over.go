package restore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/jobs"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// defaultQuietPeriod is how old a cluster's newest point must be before a take-over, if the cluster's
// remote.storage.lag.max.ms is unknown or disabled. Otherwise the period is twice that setting, up to two days.
const defaultQuietPeriod = 2 * time.Minute

// checkSourceStopped returns an error if a folder's cluster has written a restore point recently, and so may still be
// running. It cannot detect an idle cluster, which writes no points. It returns the older folders that the cluster has
// taken over.
func (s *Service) checkSourceStopped(
	ctx context.Context, store objstore.Store, folder string,
) (owned []meta.BucketSource, _ error) {
	c, err := point.List(ctx, store, folder)
	if err != nil {
		return nil, err
	}
	name, err := c.At(model.NoTimestamp)
	if err != nil {
		return nil, fmt.Errorf("%w: another cluster may have taken it over", err)
	}
	quiet := defaultQuietPeriod
	newest, err := point.Read(ctx, store, name.Key)
	if err == nil { // a damaged point is tolerated, or it would block the take-over forever
		owned = slices.DeleteFunc(slices.Clone(newest.Image.Bucket.Sources), func(s meta.BucketSource) bool { return !s.Owned })
		if lag := s.lagMax(newest.Image); lag > 0 {
			quiet = 2 * min(lag, 24*time.Hour)
		}
	} else if !isDamage(err) {
		return nil, err
	}
	if until := name.Time.Time().Add(quiet); time.Now().Before(until) {
		return nil, fmt.Errorf("the cluster of folder %s has written a restore point at %s, and may still run: restore without "+
			"--take-over, and repeat the command with it once that cluster is gone, at %s or later",
			folder, formatTime(name.Time), formatTime(model.TimestampOf(until)))
	}
	return owned, nil
}

// takeOver marks the source's folder, and the folders that the source owned, as owned by this cluster. The sweep then
// deletes unneeded objects there too.
func (s *Service) takeOver(ctx context.Context, _ *jobs.Tracker, r bucketjob.Restore) error {
	store, err := s.Open(r.From)
	if err != nil {
		return err
	}
	for {
		next := s.Relay.Image().Bucket
		if next.Sources[0].Owned {
			return nil
		}
		inherited, err := s.checkSourceStopped(ctx, store, next.Sources[0].ID)
		if err != nil {
			return err
		}
		next = s.Relay.Image().Bucket // a new restore point may have raised the generation meanwhile
		next.Generation++
		next.Sources = takenOver(next.Sources, inherited)
		if _, err := s.Submit(ctx, controller.UpdateBucket{Next: next}); err != nil {
			return err
		}
	}
}

// takenOver returns a copy of sources in which the direct source and the inherited folders are Owned. A folder under
// another URL is not inherited: the direct source may be a copy of a bucket whose cluster still runs and reads that
// folder.
func takenOver(sources, inherited []meta.BucketSource) []meta.BucketSource {
	next := slices.Clone(sources)
	for i, source := range next {
		inherits := source.URL == next[0].URL &&
			slices.ContainsFunc(inherited, func(o meta.BucketSource) bool { return o.ID == source.ID })
		next[i].Owned = i == 0 || inherits
	}
	return next
}

// checkTakeOver returns an error if the take-over would be refused. It changes nothing.
func (s *Service) checkTakeOver(ctx context.Context, r bucketjob.Restore, sources []meta.BucketSource, _ *bucketjob.Restored) error {
	store, err := s.Open(r.From)
	if err == nil && !sources[0].Owned {
		_, err = s.checkSourceStopped(ctx, store, sources[0].ID)
	}
	return err
}

// takesOtherFolders reports whether a request to a restored cluster is for an earlier folder of its chain of restores,
// or for a folder at another URL than that of the restore.
func takesOtherFolders(r bucketjob.Restore, direct meta.BucketSource) bool {
	return r.TakeOver && (r.From != direct.URL || r.Folder != "" && r.Folder != direct.ID)
}

// storeRetryMax is how long a take-over repeats a request that the store fails.
const storeRetryMax = 30 * time.Second
