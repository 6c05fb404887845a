package restorepoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/restorepoint/rules"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

const (
	// retryBackoffMin is the pause after a failed round. It doubles with each failure, up to the interval between rounds.
	retryBackoffMin = 100 * time.Millisecond
	// intervalMin is the minimum pause between rounds, so that a tiny remote.storage.lag.max.ms cannot block the
	// coordinators continuously.
	intervalMin = 10 * time.Millisecond
)

// pointWriter is the state of the goroutine that writes and expires restore points.
type pointWriter struct {
	*Service
	inventory *inventory // nil unless this node is the active controller, and has read the newest point
	warned    bool       // the current failure has been logged
	check     storeCheck
	clock     rules.ExpiryClock
	announced bool          // see announce
	copyTime  time.Duration // how long the leaders last took to copy ahead, or 0
	// warnedOfUsers says that this node has logged that its points leave the users out.
	warnedOfUsers bool
	// failingSince is when the first of the failed attempts in a row began, or zero.
	failingSince time.Time
	// successorsAsked is when this node last looked for a node to hand the controller over to.
	successorsAsked time.Time
	stalls          []*stall // see noteOutcome
	// doubts is Owner.Doubts as of when the inventory was loaded, and doubtsAtPoint as of this node's last point.
	doubts, doubtsAtPoint int64
}

// loop runs a round every half of remote.storage.lag.max.ms while this node is the active controller, until ctx ends.
func (w *pointWriter) loop(ctx context.Context) {
	backoff := retryBackoffMin
	for ctx.Err() == nil {
		began := time.Now()
		sched := w.scheduleIn(w.Relay.Image())
		w.clock.Now(began, sched.RestoreRetention) // so that a later controller has seen a jump too
		interval := max(sched.LagMax/2, intervalMin)
		if sched.LagMax < 0 {
			interval = max(sched.SweepInterval, intervalMin) // writing is disabled, but existing points still have to expire
		}
		if !sched.active {
			w.inventory = nil
			w.warned = false
			w.announced = false
			w.check = storeCheck{}
			w.noteOutcome(sched, began, nil)
		}
		if sched.active && w.attempt(ctx, sched, began) != nil {
			w.pause(ctx, sched, min(backoff, interval))
			backoff = min(2*backoff, max(interval, retryBackoffMin))
			continue
		}
		backoff = retryBackoffMin
		w.awaitRound(ctx, sched, began.Add(interval), interval)
	}
}

// attempt writes a point if anything has changed, expires old points, and reports the outcome to the nodes.
func (w *pointWriter) attempt(ctx context.Context, sched schedule, began time.Time) error {
	image := w.Relay.Image()
	// An unused cluster may be the target of a coming restore, and should not add points of its own to the store.
	unused := image.Bucket.ID == "" && image.Topics.Len() == 0
	disabledAndExpired := sched.LagMax < 0 && image.Bucket.Newest.Key == ""
	if unused || disabledAndExpired {
		return w.announce(ctx)
	}
	err := w.write(ctx, sched)
	w.check.noteRound(err)
	w.noteOutcome(sched, began, err)
	if ctx.Err() != nil || w.Quorum.Leader() != w.Relay.Node {
		return err
	}
	if err := w.expire(ctx, sched); err != nil {
		w.Logger.Debug("expiring restore points failed", "error", err)
	}
	if sched.LagMax > 0 {
		w.report(ctx, sched, began, err)
	}
	if err != nil && time.Since(w.failingSince) >= 2*sched.grace() && time.Since(w.successorsAsked) >= 2*sched.grace() {
		w.successorsAsked = time.Now()
		if avoid := w.Owner.NodesToAvoid(ctx); avoid != nil {
			w.Logger.Warn("The active controller hands over to a node that has the object store, so that restore points and sweeps go on")
			w.Quorum.TransferLeadershipAvoiding(avoid)
		}
	}
	return err
}

// write runs one round, uploads the resulting point, and commits the point's key to the metadata.
func (w *pointWriter) write(ctx context.Context, sched schedule) error {
	if err := w.Relay.Image().CheckNeeded(w.Relay.Node, settings.StoreEncryption, settings.StoreKeyID); err != nil {
		return err
	}
	if err := w.prepare(ctx); err != nil {
		return err
	}
	if err := w.checkStored(ctx, sched, &w.check); err != nil {
		return err
	}
	began := model.TimestampOf(time.Now()) // taken first, so that the image includes everything acknowledged by then
	image, err := w.confirmedImage(ctx)    // as late as possible: any later leader change invalidates the cut
	switch {
	case err != nil:
		return err
	case sched.LagMax < 0 || image.Bucket.Restoring():
		return w.Owner.Stamp(ctx)
	case !w.inventory.isCurrent(&image.Bucket):
		return errBucketChanged
	}
	p, err := w.newRound(image, sched, began).run(ctx)
	// A crash or a failure may have come between a commit and its stamp.
	if err = cmp.Or(err, w.Owner.Stamp(ctx)); err != nil || p == nil {
		return err
	}
	if err := w.Owner.Confirm(ctx); err != nil {
		return err
	}
	secret := w.secretIn(image)
	bytes, err := p.Write(ctx, w.Store(p.Folder), secret)
	if err == nil {
		err = w.Owner.CheckMarker(ctx) // the point may have gone into an empty mount point
	}
	if err == nil && w.Owner.Doubts() != w.doubts {
		err = errors.New("the object store was in doubt during the round")
	}
	if err != nil {
		return err
	}
	oldest := p.History.Oldest(image.Bucket.Oldest, w.clock.Now(time.Now(), sched.RestoreRetention), sched.RestoreRetention)
	if err := w.setPoints(ctx, image.Bucket, meta.RestorePoint{Key: p.Key, Time: p.Time}, oldest); err != nil {
		return err
	}
	if was, is := len(w.inventory.HeldBack), len(p.HeldBack); is > was {
		w.Logger.Warn("Restore points go on without the newest records of some partitions; a restore would abort the transactions that touch those",
			"partitions", is, "error", p.HeldBack[0].Reason)
	} else if is == 0 && was > 0 {
		w.Logger.Info("Restore points hold no partition back any more")
	}
	if secret == "" && !w.warnedOfUsers && len(image.Users.Names()) > 0 {
		w.warnedOfUsers = true
		w.Logger.Warn("Restore points leave the users out, because nothing would encrypt their keys; " +
			"give all nodes the same remote.restore.secret.key")
	}
	w.inventory = inventoryOf(p, p.Image, image.Bucket.Generation+1)
	w.doubtsAtPoint = w.doubts
	w.update(func(s *Status) {
		s.Written++
		s.PointBytes = int64(bytes)
	})
	w.Logger.Debug("wrote a restore point", "key", p.Key, "bytes", bytes, "tail_objects", len(p.Tails))
	return nil
}

// expire advances the oldest kept point, which lets the sweep delete the objects that only earlier points need. If
// writing points is disabled, the newest point eventually expires too.
func (w *pointWriter) expire(ctx context.Context, sched schedule) error {
	bucket := w.Relay.Image().Bucket
	now := w.clock.Now(time.Now(), sched.RestoreRetention)
	if !w.inventory.isCurrent(&bucket) || bucket.Newest.Key == "" {
		return nil
	}
	all := sched.LagMax < 0 && w.clock.Expired(bucket.Newest, time.Now(), sched.RestoreRetention)
	oldest := w.inventory.History.Oldest(bucket.Oldest, now, sched.RestoreRetention)
	if !all && oldest == bucket.Oldest {
		return nil
	}
	if err := w.Owner.Confirm(ctx); err != nil {
		return err
	}
	if all {
		w.inventory = nil
		return w.setPoints(ctx, bucket, meta.RestorePoint{}, meta.RestorePoint{})
	}
	err := w.setPoints(ctx, bucket, bucket.Newest, oldest)
	if err == nil {
		w.inventory.generation++
	}
	return err
}

// report sends an attempt's outcome to the nodes, and logs a warning if failures persist.
func (w *pointWriter) report(ctx context.Context, sched schedule, began time.Time, err error) {
	image := w.Relay.Image()
	before := w.Status()
	report := request{step: stepReport, failure: w.inventory.describeHeldBack()}
	if err != nil {
		report.failure = err.Error()
		w.update(func(s *Status) { s.Failed++ })
	}
	if report.failure != "" {
		if before.Failure != "" { // the failures began earlier, possibly under another controller
			began = before.FailingSince
		}
		report.failingFor = time.Since(began)
	}
	switch {
	case err == nil && w.warned:
		w.Logger.Info("Restore points are written again", "after", time.Since(before.FailingSince).Round(time.Second))
		w.warned = false
	case err != nil && !w.warned && time.Since(w.failingSince) >= sched.LagMax/2:
		w.Logger.Warn("No restore point can be written: a restore would lack what has changed since. It is tried again",
			"since", began.UTC().Format(time.RFC3339), "error", err)
		w.warned = true
	case err != nil:
		w.Logger.Debug("writing a restore point failed", "error", err)
	}
	tasks := map[model.NodeID][]task{w.Relay.Node: nil}
	for broker := range image.Brokers.All() {
		if !broker.Fenced {
			tasks[broker.ID] = nil
		}
	}
	if w.inventory != nil {
		w.inventory.addCuts(tasks, image)
	}
	w.callAll(ctx, report, tasks) // errors are ignored: the next round reports again
}

// addCuts adds a stepReport task for each partition whose leader is a key of tasks. task.to is the offset up to which
// the newest point includes the partition's records.
func (inv *inventory) addCuts(tasks map[model.NodeID][]task, image *meta.Image) {
	for topic := range image.Topics.All() {
		stored := inv.Partitions[topic.ID]
		for n := range topic.Partitions {
			t := task{partitionID: partitionID{topic.ID, model.Partition(n)}}
			switch {
			case n >= len(stored) || stored[n].Coverage == unlisted:
			case stored[n].Coverage == point.Covered:
				t.to = stored[n].Cut
			default:
				t.to = max(stored[n].From, inv.tails[t.partitionID].end)
			}
			leader := topic.Partitions[n].Leader
			if led, ok := tasks[leader]; ok {
				tasks[leader] = append(led, t)
			}
		}
	}
}

// NewestGeneration is tiering.FolderOptions.NewestPoint.
func NewestGeneration(ctx context.Context, store objstore.Store, folder string) (int64, error) {
	newest, _, err := point.ReadNewest(ctx, store, folder)
	switch {
	case point.IsDamage(err):
		return 0, nil // the next point rewrites the object
	case err != nil:
		return 0, fmt.Errorf("read %s: %w", point.NewestKey(folder), err)
	}
	return newest.Generation, nil
}

// GenerationOf is tiering.FolderOptions.PointGeneration.
func GenerationOf(key string) int64 {
	name, _ := point.ParseKey(key)
	return name.Generation
}

// announce shows a cluster that writes no points to copies of its disks, once for each time that this node becomes the
// active controller.
func (w *pointWriter) announce(ctx context.Context) error {
	if w.announced || w.Relay.Image().Bucket.ID == "" {
		return nil
	}
	err := w.Owner.Confirm(ctx)
	if err == nil {
		err = w.Owner.Advance(ctx)
	}
	w.announced = err == nil
	return err
}

// prepare makes the inventory current, and fails while the folder is in doubt.
func (w *pointWriter) prepare(ctx context.Context) error {
	if _, err := w.Owner.ID(ctx); err != nil {
		return err
	}
	bucket, doubts := w.Relay.Image().Bucket, w.Owner.Doubts()
	if !w.inventory.isCurrent(&bucket) || doubts != w.doubts {
		err := w.Owner.Confirm(ctx)
		if err == nil {
			w.inventory, err = w.loadInventory(ctx, &bucket)
		}
		if err != nil {
			return err
		}
		w.doubts = doubts
		if doubts != w.doubtsAtPoint {
			// The last objects may be in another store, and another cluster's point may be the newest.
			w.check.failed, w.inventory.dirty = true, true
		}
	}
	return nil
}

// Records in a tail are uploaded a second time, into their remote log. So shortly before a round is due, the leaders copy
// their busy partitions, and the round begins as soon as they have. It never begins later than it is due, so the copies
// cannot add to what a restore loses.

// awaitRound returns when the next round is to begin: at due, or earlier if the schedule has changed or the leaders have
// copied ahead. interval is the time between two rounds.
func (w *pointWriter) awaitRound(ctx context.Context, sched schedule, due time.Time, interval time.Duration) {
	if sched.active && sched.LagMax > 0 {
		lead := interval / 4
		if w.copyTime > 0 {
			lead = min(max(2*w.copyTime, interval/8), interval/2)
		}
		w.pause(ctx, sched, max(time.Until(due)-lead, intervalMin))
		if w.scheduleIn(w.Relay.Image()) == sched && w.haveLeadersCopy(ctx, due) {
			return
		}
	}
	w.pause(ctx, sched, max(time.Until(due), intervalMin))
}

// haveLeadersCopy runs stepCopyAhead until due at the latest, and reports whether the metadata has changed meanwhile.
func (w *pointWriter) haveLeadersCopy(ctx context.Context, due time.Time) bool {
	image, began := w.Relay.Image(), time.Now()
	if !began.Before(due) {
		return false
	}
	ctx, cancel := context.WithDeadline(ctx, due)
	defer cancel()
	nodes := make(map[model.NodeID][]task)
	for broker := range image.Brokers.All() {
		if !broker.Fenced {
			nodes[broker.ID] = nil
		}
	}
	w.callAll(ctx, request{step: stepCopyAhead}, nodes) // a node that fails uploads longer tails
	changed := w.Relay.Image().Index != image.Index
	if changed || ctx.Err() != nil {
		w.copyTime = max(time.Since(began), time.Nanosecond)
	}
	return changed
}

// copyAhead serves stepCopyAhead.
func (s *Service) copyAhead(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, s.scheduleIn(s.Relay.Image()).LagMax/4)
	defer cancel()
	s.mu.Lock()
	cuts := s.mu.cuts
	s.mu.Unlock()
	s.Copier.CopyAhead(ctx, func(topic model.TopicID, n model.Partition) model.Offset { return cuts[partitionID{topic, n}] })
}
