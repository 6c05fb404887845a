package restorepoint

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// sweepCheckMax bounds the time until a new controller sweeps, and until a failed sweep is repeated.
const sweepCheckMax = 5 * time.Minute

// sweeper is the state of the goroutine that sweeps.
type sweeper struct {
	*Service
	// earlier is an image from the last sweep. It is the horizon of a cluster without restore points, so that readers with
	// older metadata have time to finish.
	earlier *meta.Image
	// needed is sweep.needed of the last sweep.
	needed map[groupDigest]bool
}

func (s *sweeper) loop(ctx context.Context) {
	var swept time.Time
	for ctx.Err() == nil {
		d := s.dutyIn(s.Relay.Image())
		if !d.active {
			s.earlier, s.needed = nil, nil
		}
		if began := time.Now(); d.active && began.Sub(swept) >= d.SweepInterval {
			if done, err := s.sweepOnce(ctx, d); ctx.Err() == nil && (done || err != nil) {
				s.note(began, err)
				if err == nil {
					swept = began
				}
			}
		}
		wait := d.SweepInterval
		if due := wait - time.Since(swept); due > 0 {
			wait = due
		}
		s.pause(ctx, d, min(max(wait, intervalMin), sweepCheckMax))
	}
}

// sweepOnce sweeps by the present horizon. done is false if there is none yet.
func (s *sweeper) sweepOnce(ctx context.Context, d duty) (done bool, err error) {
	image := s.Relay.Image()
	if image.Bucket.ID == "" || image.Bucket.Restoring() {
		return false, nil
	}
	if _, err := s.Folder(ctx); err != nil {
		return false, err
	}
	run := sweep{store: s.Store, bucket: s.Bucket, earlier: s.needed, needed: make(map[groupDigest]bool), deleted: s.count}
	switch earlier := s.earlier; {
	case image.Bucket.Oldest.Key != "":
		s.earlier = nil
		if run.oldest, err = point.Read(ctx, s.Store(image.Bucket.ID), image.Bucket.Oldest.Key); err != nil {
			return false, err
		}
		run.horizon = run.oldest.Image
	case d.LagMax > 0:
		return false, nil // the first point is still to come
	default:
		s.earlier = image
		if earlier == nil {
			return true, nil
		}
		run.horizon, run.fence = earlier, s.fence
	}
	err = run.run(ctx)
	s.needed = run.needed
	return true, err
}

// fence makes sure that no restore point exists, and that none is committed whose round has already begun. It might name
// what the horizon no longer needs.
func (s *sweeper) fence(ctx context.Context) error {
	bucket := s.Relay.Image().Bucket
	if bucket.Newest.Key != "" || bucket.Restoring() {
		return errBucketChanged
	}
	return s.setPoints(ctx, bucket, meta.RestorePoint{}, meta.RestorePoint{})
}

func (s *sweeper) count(objects, bytes int64) {
	s.update(func(status *Status) {
		status.Sweep.DeletedObjects += objects
		status.Sweep.DeletedBytes += bytes
	})
}

// note puts the end of a sweep into the status, and logs the first failure in a row.
func (s *sweeper) note(began time.Time, err error) {
	var failed bool
	s.update(func(status *Status) {
		sweep := &status.Sweep
		failed = sweep.Failure != ""
		if err == nil {
			sweep.Completed++
			sweep.Finished, sweep.Failure, sweep.FailingSince = time.Now(), "", time.Time{}
			return
		}
		sweep.Failed++
		sweep.Failure = err.Error()
		if !failed {
			sweep.FailingSince = began
		}
	})
	switch {
	case err != nil && !failed:
		s.Logger.Warn("The sweep is not complete: some deleted records stay in the object store. It is tried again",
			"since", began.UTC().Format(time.RFC3339), "error", err)
	case err == nil && failed:
		s.Logger.Info("The sweep of the object store is complete again")
	}
}
