package restorepoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/restorepoint/rules"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// sweepCheckMax bounds the time until a new controller sweeps, and until a failed sweep is repeated.
	sweepCheckMax = 5 * time.Minute
	// sweepRetryMin is the pause after a failed sweep. It doubles with each failure.
	sweepRetryMin = time.Second
)

// sweeper is the state of the goroutine that periodically deletes unneeded objects from the store.
type sweeper struct {
	*Service
	// previousImage is the image at the time of the previous sweep. A cluster without restore points uses it as the
	// horizon, so that readers with older metadata have one sweep interval to finish.
	previousImage *meta.Image
	// needed is sweep.needed of the last sweep.
	needed map[groupDigest]bool
	// oldestLost is set if the last sweep has found the oldest kept point missing or damaged.
	oldestLost bool
	// clocks has the clock of each source's hold.
	clocks  map[string]*rules.ExpiryClock
	tickets tickets
}

func (s *sweeper) loop(ctx context.Context) {
	var swept time.Time
	for failures := 0; ctx.Err() == nil; {
		sched := s.scheduleIn(s.Relay.Image())
		free, holdErr := s.freeSources(ctx, sched)
		if !sched.active {
			s.previousImage = nil
			s.needed = nil
			s.tickets = tickets{}
		} else if time.Since(swept) < sched.SweepInterval {
			_ = s.watchTickets(ctx) // the next pass tries again
		}
		if began := time.Now(); sched.active && began.Sub(swept) >= sched.SweepInterval {
			done, err := s.sweepOnce(ctx, sched, free)
			err = cmp.Or(err, holdErr)
			attempted := done || err != nil
			if ctx.Err() == nil && attempted {
				s.recordOutcome(began, err)
				failures++
				if err == nil || errors.Is(err, errKept) {
					swept, failures = began, 0
				}
			}
		}
		wait := sched.SweepInterval
		if due := wait - time.Since(swept); due > 0 {
			wait = due
		} else if sched.active && failures > 0 && !s.oldestLost { // a missing point gets time to come back
			wait = min(wait, retry.Backoff{Min: sweepRetryMin, Max: sweepCheckMax}.Delay(failures))
		}
		s.pause(ctx, sched, min(max(wait, intervalMin), sweepCheckMax))
	}
}

// sweepOnce determines the horizon, and sweeps the own folder and the free sources. It returns false, nil if the cluster is not
// ready for a sweep: it has no folder, is being restored, or waits for its first point. Nor is it while the controller is cut off: the
// brokers go on by their older metadata then, which may name a manifest that has been replaced.
func (s *sweeper) sweepOnce(ctx context.Context, sched schedule, free []meta.BucketSource) (done bool, err error) {
	image := s.Relay.Image()
	if image.Bucket.ID == "" || image.Bucket.Restoring() || s.CutOff() {
		return false, nil
	}
	if _, err := s.Owner.ID(ctx); err != nil {
		return false, err
	}
	// Even if there is nothing to delete: a copy of the disks learns of an idle cluster only when that one finds the copy's
	// stamps, which has to be before the copy's next sweep.
	if err := s.Owner.Confirm(ctx); err != nil {
		return false, err
	}
	stall := s.stall.Load()
	stamped := s.Owner.Stamp(ctx) == nil // a full store takes no stamp, and has to be swept all the same
	if err := s.watchTickets(ctx); err != nil {
		return false, err
	}
	if stamped && stall == nil {
		s.renewTickets(ctx)
	}
	run := sweep{
		store: s.Store(image.Bucket.ID), bucket: s.Bucket, confirm: s.confirm, deleted: s.count,
		neededBefore: s.needed, needed: make(map[groupDigest]bool),
	}
	switch earlier := s.previousImage; {
	case image.Bucket.Oldest.Key != "":
		s.previousImage = nil
		if run.oldest, err = s.readOldest(ctx, image.Bucket); err != nil {
			return false, err
		}
		run.horizon = run.oldest.Image
		if stall != nil && stall.image.Bucket.Newest.Key == run.oldest.Key && image.Bucket.Newest.Key == run.oldest.Key {
			run.stall, run.claim = stall, func(ctx context.Context) error { return s.claim(ctx, sched) }
		}
	case sched.LagMax > 0 && stall == nil:
		s.previousImage = nil
		return false, nil // the first point is still to come
	default:
		s.previousImage = image
		if earlier == nil {
			return true, nil
		}
		run.horizon = earlier
		run.fence = func(ctx context.Context) error { return s.fence(ctx, sched) }
	}
	// Any horizon from after the restore names all that the cluster needs of a source, even if it predates the take-over.
	horizon := *run.horizon
	horizon.Bucket.Sources = slices.DeleteFunc(free, func(source meta.BucketSource) bool {
		return !slices.Contains(run.horizon.Bucket.Folders(), source.ID)
	})
	run.horizon = &horizon
	err = run.run(ctx, rules.Folders(run.horizon))
	s.needed = run.needed
	return true, err
}

// fence checks that no restore point exists, and raises the bucket's generation so that a round in progress cannot
// commit. That round's point could refer to objects that the sweep is about to delete. Without a stamp, it needs a claim.
func (s *sweeper) fence(ctx context.Context, sched schedule) error {
	bucket := s.Relay.Image().Bucket
	if bucket.Newest.Key != "" || bucket.Restoring() {
		return errBucketChanged
	}
	if err := s.setPoints(ctx, bucket, meta.RestorePoint{}, meta.RestorePoint{}); err != nil || s.Owner.Stamp(ctx) == nil {
		return err
	}
	return s.claim(ctx, sched)
}

func (s *sweeper) count(objects, bytes int64) {
	s.update(func(status *Status) {
		status.Sweep.DeletedObjects += objects
		status.Sweep.DeletedBytes += bytes
	})
}

// recordOutcome updates the status after a sweep, and logs when sweeps start or stop failing.
func (s *sweeper) recordOutcome(began time.Time, err error) {
	var failed bool
	s.update(func(status *Status) {
		sweep := &status.Sweep
		failed = sweep.Failure != ""
		if err == nil {
			sweep.Completed++
			sweep.Finished = time.Now()
			sweep.Failure = ""
			sweep.FailingSince = time.Time{}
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

// readOldest reads the oldest kept point. If two sweeps in a row find it missing or damaged, the next point that can be
// read takes its place, so that erasure goes on.
func (s *sweeper) readOldest(ctx context.Context, bucket meta.Bucket) (*point.Point, error) {
	p, lost := s.readPoint(ctx, bucket.ID, bucket.Oldest.Key)
	lostBefore := s.oldestLost
	s.oldestLost = point.IsDamage(lost)
	if !s.oldestLost || !lostBefore {
		return p, lost
	}
	p, err := s.firstReadable(ctx, &bucket)
	if err == nil {
		err = s.Owner.ConfirmAll(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("%w; %w", lost, err)
	}
	// Points may have been added meanwhile. If some have expired, p is an outdated horizon at worst.
	if now := s.Relay.Image().Bucket; now.Oldest == bucket.Oldest {
		if err := s.setPoints(ctx, now, now.Newest, meta.RestorePoint{Key: p.Key, Time: p.Time}); err != nil {
			return nil, err
		}
	}
	s.Logger.Warn("The oldest restore point is missing or damaged; the next one takes its place", "point", p.Key, "error", lost)
	return p, nil
}

// firstReadable returns the first point after the oldest kept one that can be read. It fails unless that point is known
// to be committed, as the metadata or a later point shows: later points do not build on an abandoned one.
func (s *Service) firstReadable(ctx context.Context, bucket *meta.Bucket) (*point.Point, error) {
	listed, err := point.List(ctx, s.Store(bucket.ID), bucket.ID)
	if err != nil {
		return nil, err
	}
	oldest, _ := point.ParseKey(bucket.Oldest.Key)
	newest, _ := point.ParseKey(bucket.Newest.Key)
	var first point.Name // of the points that could be read
	for _, name := range listed.Points {
		if name.Generation <= oldest.Generation || name.Generation > newest.Generation {
			continue
		}
		p, err := s.readPoint(ctx, bucket.ID, name.Key)
		if point.IsDamage(err) {
			continue
		}
		if err == nil {
			p, err = s.firstPredecessor(ctx, p, oldest.Generation)
		}
		if err != nil {
			return nil, err
		}
		if first.Key == "" {
			first = name
		}
		if committed := p.Key != name.Key || name == newest; !committed {
			continue
		}
		if p.Generation <= first.Generation {
			return p, nil
		}
		break
	}
	return nil, errors.New("the sweep goes on once a later point can take its place")
}

// firstPredecessor goes back from p through the points that each builds on, while they can be read and are not older
// than a generation. Unlike a listing, that is never out of date.
func (s *Service) firstPredecessor(ctx context.Context, p *point.Point, generation int64) (*point.Point, error) {
	for {
		name, ok := point.ParseKey(p.Image.Bucket.Newest.Key)
		if !ok || name.Generation < generation || name.Generation >= p.Generation {
			return p, nil
		}
		before, err := s.readPoint(ctx, p.Folder, name.Key)
		if point.IsDamage(err) {
			return p, nil
		}
		if err != nil {
			return nil, err
		}
		p = before
	}
}
