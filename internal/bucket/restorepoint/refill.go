package restorepoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// startReadTimeout limits how long the store can delay the start of a node.
	startReadTimeout = 3 * time.Second
	// pointReadTimeout limits a refill's wait for the newest point.
	pointReadTimeout = 30 * time.Second
	// refillBackoffMax is the longest pause between two attempts while the store fails.
	refillBackoffMax = 5 * time.Second
	// After an attempt that has met a lost object, the pause is this many times as long as the attempt, since the next one
	// reads the other objects again.
	damagePauseFactor = 10
	// refillGroupsMax limits the groups of refills at work, and refillDownloadsMax the remote logs that a group downloads
	// at a time. Each download holds one object in memory.
	refillGroupsMax    = 3
	refillDownloadsMax = 4
)

// StoredTails implements partition.Options.StoredTails. It returns nil if the newest point cannot be read in time: a node
// has to start while the store is down.
func (s *Service) StoredTails(image *meta.Image) partition.StoredTails {
	ctx, cancel := context.WithTimeout(context.Background(), startReadTimeout)
	defer cancel()
	p, err := s.readNewest(ctx, &image.Bucket)
	if err != nil {
		s.Logger.Warn("The logs without another replica are not compared with the newest restore point", "error", err)
		return nil
	}
	return func(t *meta.Topic, n model.Partition) replica.StoredTail { return storedTail(p, t, n) }
}

// readNewest returns the newest point, or nil. A restored cluster that has none uses the one that it was restored from,
// unless that has expired.
func (s *Service) readNewest(ctx context.Context, bucket *meta.Bucket) (*point.Point, error) {
	if bucket.Newest.Key != "" {
		return s.readPoint(ctx, bucket.ID, bucket.Newest.Key)
	}
	name, restored := point.ParseKey(bucket.Restore.Point.Key)
	if !restored || len(bucket.Sources) == 0 {
		return nil, nil
	}
	p, err := s.readPoint(ctx, name.Folder, name.Key)
	if point.IsDamage(err) {
		return nil, nil
	}
	return p, err
}

// storedTail returns what a point, which may be nil, has of a partition that is not void by now.
func storedTail(p *point.Point, t *meta.Topic, n model.Partition) replica.StoredTail {
	if p == nil || int(n) >= len(p.Partitions[t.ID]) {
		return replica.StoredTail{}
	}
	// A mirror creates a purged topic again with the same id. So an older point may have an earlier copy, and the records
	// are fetched from the source instead.
	if t.Mirror != nil && t.Mirror.Phase == model.MirrorFollowing && p.Time <= t.Mirror.Since {
		return replica.StoredTail{}
	}
	part, then := &p.Partitions[t.ID][n], p.Image.Topics.ByID(t.ID)
	tail := replica.StoredTail{End: part.Uploaded(), Epoch: part.Epoch, LeaderEpoch: then.Partitions[n].LeaderEpoch}
	switch covered := part.Coverage == point.Covered; {
	case !covered && len(part.Runs) == 0:
		return replica.StoredTail{}
	case !covered: // a kept tail is older than its point
		tail.LeaderEpoch = part.Epoch
	case len(part.Runs) == 0:
		tail.Epoch, _ = replica.RemoteEpochAt(then.RemoteOf(n), tail.End-1)
	}
	if cut := t.MirroredOf(n).Cut; cut.Epoch > tail.LeaderEpoch && cut.Offset < tail.End {
		tail.End, tail.Epoch = cut.Offset, model.NoLeaderEpoch
	}
	return tail
}

// RefillLogs carries out this node's refills (see partition.Refill) until ctx ends. lead has to apply the current
// metadata again for the partitions that are finished.
//
// The refills that are due together form a group, which reads the point and each tail object once. A long download
// delays only its own group.
func (s *Service) RefillLogs(ctx context.Context, lead func([]*partition.Partition)) {
	var groups sync.WaitGroup
	defer groups.Wait()
	slots := make(chan struct{}, refillGroupsMax)
	var begun map[*partition.Refill]bool
	for {
		select {
		case <-s.Relay.Partitions.Refills.Due():
		case <-ctx.Done():
			return
		}
		var group []*logRefill
		waiting := make(map[*partition.Refill]bool)
		for _, r := range s.Relay.Partitions.Refills.All() {
			waiting[r] = true
			if !begun[r] {
				group = append(group, &logRefill{Refill: r, service: s, endBefore: r.Log().EndOffset()})
			}
		}
		begun = waiting
		groups.Go(func() { s.refillUntilDone(ctx, group, slots, lead) })
	}
}

// refillUntilDone repeats a group's attempts. Each takes one of the slots.
func (s *Service) refillUntilDone(ctx context.Context, group []*logRefill, slots chan struct{}, lead func([]*partition.Partition)) {
	for attempts := 1; len(group) > 0 && ctx.Err() == nil; attempts++ {
		slots <- struct{}{}
		began, sched := time.Now(), s.scheduleIn(s.Relay.Image())
		group = s.refillGroup(ctx, group, lead)
		<-slots
		wait := retry.Backoff{Min: retryBackoffMin, Max: refillBackoffMax}.Delay(attempts)
		if slices.ContainsFunc(group, func(f *logRefill) bool { return errors.Is(f.err, errUnreadable) }) {
			wait = max(wait, damagePauseFactor*time.Since(began))
		}
		s.pause(ctx, sched, wait)
	}
}

// refillGroup makes one attempt, and returns the refills that need another.
func (s *Service) refillGroup(ctx context.Context, group []*logRefill, lead func([]*partition.Partition)) (left []*logRefill) {
	image, err := s.confirmedImage(ctx)
	if err != nil {
		return group
	}
	timeout := s.scheduleIn(image).RefillTimeout
	overdue := timeout >= 0 && time.Since(group[0].Since) >= timeout
	p, err := s.pointForRefill(ctx, &image.Bucket, overdue)
	points, errs := s.pointsWithTails(ctx, &image.Bucket, p, group, overdue)
	eachRefill(group, func(f *logRefill) {
		f.begin(image, points[f.Partition.TopicID()], overdue)
		f.err = cmp.Or(f.err, err, errs[f.Partition.TopicID()])
		if f.err == nil {
			f.err = f.copyRemoteLog(ctx)
		}
	})
	byPoint := make(map[*point.Point][]*logRefill)
	for _, f := range group {
		p := points[f.Partition.TopicID()]
		byPoint[p] = append(byPoint[p], f)
	}
	for p, refills := range byPoint {
		s.refillTails(ctx, p, refills)
	}
	eachRefill(group, func(f *logRefill) { f.err = f.finish(ctx) })
	var finished []*partition.Partition
	for _, f := range group {
		switch {
		case f.err == nil:
			finished = append(finished, f.Partition)
		case !errors.Is(f.err, partition.ErrNotLeader) && ctx.Err() == nil:
			left = append(left, f)
			if f.Fail(f.err) {
				s.Logger.Warn("A partition is offline until its leader has its records back from the object store",
					"partition", f.Partition.Name(), "error", f.err)
			}
		}
	}
	lead(finished)
	return left
}

func eachRefill(group []*logRefill, do func(*logRefill)) {
	var running errgroup.Group
	running.SetLimit(refillDownloadsMax)
	for _, f := range group {
		running.Go(func() error { do(f); return nil })
	}
	_ = running.Wait() // the functions return no error
}

// pointForRefill returns the newest point, or nil if there is none. If that is lost, an overdue refill gets the latest
// that can be read.
func (s *Service) pointForRefill(ctx context.Context, bucket *meta.Bucket, overdue bool) (*point.Point, error) {
	ctx, cancel := objstore.WithStallTimeout(ctx, pointReadTimeout)
	defer cancel()
	if overdue && bucket.ID != "" { // without its mount, all objects would count as lost
		if err := s.Owner.CheckMarker(ctx); err != nil && !errors.Is(err, tiering.ErrTakenOver) {
			return nil, fmt.Errorf("%w: %w", errStoreAbsent, err)
		}
	}
	p, err := s.readNewest(ctx, bucket)
	if !point.IsDamage(err) || !overdue {
		return p, err
	}
	s.Logger.Warn("The newest restore point is missing or damaged; logs are refilled without it", "error", err)
	var keys []string
	for entry, err := range s.Store(bucket.ID).List(ctx, point.PointsPrefix(bucket.ID)) {
		if err != nil {
			return nil, fmt.Errorf("list the restore points: %w", err)
		}
		keys = append(keys, entry.Key)
	}
	for _, key := range slices.Backward(keys) {
		if p, err := s.readPoint(ctx, bucket.ID, key); !point.IsDamage(err) {
			return p, err
		}
	}
	return nil, nil
}

// refillTails appends the point's tails to the logs that lack them. A lost object stops only the logs that need it.
func (s *Service) refillTails(ctx context.Context, p *point.Point, group []*logRefill) {
	wanted := make(map[partitionID]*logRefill)
	for _, f := range group {
		if f.err == nil && f.lacksTail() {
			wanted[partitionID{f.Partition.TopicID(), f.Partition.Name().Partition}] = f
		}
	}
	if len(wanted) == 0 {
		return
	}
	reader := point.TailReader{
		Download: func(t *point.Tail) ([]point.Piece, error) {
			pieces, err := t.Read(ctx, s.Store(p.Folder))
			if point.IsDamage(err) {
				err = point.ErrSkip
			}
			return pieces, err
		},
		Take: func(piece point.Piece) error {
			if f := wanted[partitionID{piece.Topic, piece.Partition}]; f.err == nil {
				f.err = f.add(piece.Batches, f.tail.End)
			}
			return nil
		},
		Lose: func(piece point.Piece, key string) {
			if f := wanted[partitionID{piece.Topic, piece.Partition}]; piece.End > f.agreed && piece.From < f.tail.End {
				f.unreadable = key
			}
		},
	}
	err := reader.Read(p, func(topic model.TopicID, n model.Partition) *point.TailPosition {
		if wanted[partitionID{topic, n}] == nil {
			return nil
		}
		return new(point.TailPosition)
	})
	for _, f := range wanted {
		f.err = cmp.Or(f.err, err)
		if f.err == nil {
			f.err = f.endAt(f.tail.End, f.tail.Epoch)
		}
	}
}

// pointsWithTails returns, for each topic of a group, the point that has its tails, or the error in reading it. That is
// newest, which may be nil, unless the topic has been undeleted since: a point has no tails of a soft-deleted topic.
func (s *Service) pointsWithTails(
	ctx context.Context, bucket *meta.Bucket, newest *point.Point, group []*logRefill, overdue bool,
) (points map[model.TopicID]*point.Point, errs map[model.TopicID]error) {
	ctx, cancel := objstore.WithStallTimeout(ctx, pointReadTimeout)
	defer cancel()
	points, errs = make(map[model.TopicID]*point.Point), make(map[model.TopicID]error)
	for _, f := range group {
		if id := f.Partition.TopicID(); points[id] == nil && errs[id] == nil {
			points[id], errs[id] = s.pointBeforeDeletion(ctx, bucket, newest, id, overdue)
		}
	}
	return points, errs
}

// pointBeforeDeletion returns p unless a topic is soft-deleted in it, and otherwise the last kept point from before the
// deletion, or nil. An overdue refill passes over points that are lost.
func (s *Service) pointBeforeDeletion(
	ctx context.Context, bucket *meta.Bucket, p *point.Point, id model.TopicID, overdue bool,
) (*point.Point, error) {
	if p == nil || p.Image.SoftDeleted.ByID(id) == nil {
		return p, nil
	}
	c, err := point.List(ctx, s.Store(bucket.ID), bucket.ID)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Backward(c.Points) {
		if name.Time < bucket.Oldest.Time { // the sweep may be deleting its tails
			break
		}
		if name.Generation >= p.Generation || name.Time > p.Image.SoftDeleted.ByID(id).Deleted {
			continue
		}
		earlier, err := s.readPoint(ctx, bucket.ID, name.Key)
		switch {
		case point.IsDamage(err) && overdue:
		case err != nil || earlier.Image.SoftDeleted.ByID(id) == nil:
			return earlier, err
		default: // its round began before the deletion, or the topic was deleted twice
			p = earlier
		}
	}
	return nil, nil
}
