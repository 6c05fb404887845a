package restorepoint

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/cluster/restorepoint/rules"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

const (
	// retryBackoffMin is the pause after a round that has failed. It doubles up to the time between rounds.
	retryBackoffMin = 100 * time.Millisecond
	// intervalMin keeps a tiny remote.storage.lag.max.ms from holding the coordinators back all the time.
	intervalMin = 10 * time.Millisecond
)

// rounds is the state of the goroutine that writes restore points.
type rounds struct {
	*Service
	ledger *ledger // nil unless this node is the active controller, and has read the newest point
	warned bool    // the present failure is in the log
}

func (r *rounds) loop(ctx context.Context) {
	backoff := retryBackoffMin
	for ctx.Err() == nil {
		began, d := time.Now(), r.dutyIn(r.Relay.Image())
		interval := max(d.LagMax/2, intervalMin)
		if d.LagMax < 0 {
			interval = max(d.SweepInterval, intervalMin) // points only expire
		}
		if !d.active {
			r.ledger, r.warned = nil, false
		}
		if d.active && r.attempt(ctx, d, began) != nil {
			r.pause(ctx, d, min(backoff, interval))
			backoff = min(2*backoff, max(interval, retryBackoffMin))
			continue
		}
		backoff = retryBackoffMin
		r.pause(ctx, d, max(interval-time.Since(began), intervalMin))
	}
}

// attempt writes a point if one is due, lets old ones expire, and tells the nodes.
func (r *rounds) attempt(ctx context.Context, d duty, began time.Time) error {
	image := r.Relay.Image()
	// A cluster without topics that has written nothing may be about to be restored, and its points would only be in the way.
	if image.Bucket.ID == "" && image.Topics.Len() == 0 || d.LagMax < 0 && image.Bucket.Newest.Key == "" {
		return nil
	}
	err := r.write(ctx, d)
	if ctx.Err() != nil || r.Quorum.Leader() != r.Relay.Node {
		return err
	}
	if err := r.expire(ctx, d); err != nil {
		r.Logger.Debug("restore points do not expire yet", "error", err)
	}
	if d.LagMax > 0 {
		r.report(ctx, d, began, err)
	}
	return err
}

// write runs one round.
func (r *rounds) write(ctx context.Context, d duty) error {
	if _, err := r.Folder(ctx); err != nil {
		return err
	}
	if bucket := r.Relay.Image().Bucket; !r.ledger.follows(&bucket) {
		err := r.checkOnlyWriter(ctx)
		if err == nil {
			r.ledger, err = r.loadLedger(ctx, &bucket)
		}
		if err != nil {
			return err
		}
	}
	began := model.TimestampOf(time.Now()) // the image has all that was acknowledged by then
	image, err := r.confirmedImage(ctx)    // as late as possible: the cut is void if a leader changes from here on
	switch {
	case err != nil:
		return err
	case d.LagMax < 0 || image.Bucket.Restoring():
		return nil
	case !r.ledger.follows(&image.Bucket):
		return errBucketChanged
	}
	p, err := r.newRound(image, d, began).run(ctx)
	if p == nil {
		return err
	}
	bytes, err := p.Write(ctx, r.Store(p.Folder), r.Secret)
	if err != nil {
		return err
	}
	oldest := p.History.Oldest(image.Bucket.Oldest, model.TimestampOf(time.Now()), d.RestoreRetention)
	if err := r.setPoints(ctx, image.Bucket, meta.RestorePoint{Key: p.Key, Time: p.Time}, oldest); err != nil {
		return err
	}
	r.ledger = ledgerOf(p, p.Image, image.Bucket.Generation+1)
	r.update(func(s *Status) { s.Written, s.PointBytes = s.Written+1, int64(bytes) })
	r.Logger.Debug("wrote a restore point", "key", p.Key, "bytes", bytes, "tail_objects", len(p.Tails))
	return nil
}

// expire moves the oldest kept point on, which lets the sweep delete what only earlier ones need. If no more points are
// written, the newest expires too.
func (r *rounds) expire(ctx context.Context, d duty) error {
	bucket, now := r.Relay.Image().Bucket, model.TimestampOf(time.Now())
	if !r.ledger.follows(&bucket) || bucket.Newest.Key == "" {
		return nil
	}
	if d.LagMax < 0 && rules.Expired(bucket.Newest, now, d.RestoreRetention) {
		r.ledger = nil
		return r.setPoints(ctx, bucket, meta.RestorePoint{}, meta.RestorePoint{})
	}
	oldest := r.ledger.History.Oldest(bucket.Oldest, now, d.RestoreRetention)
	if oldest == bucket.Oldest {
		return nil
	}
	err := r.setPoints(ctx, bucket, bucket.Newest, oldest)
	if err == nil {
		r.ledger.generation++
	}
	return err
}

// report tells the nodes how an attempt has ended, and logs a failure that lasts.
func (r *rounds) report(ctx context.Context, d duty, began time.Time, err error) {
	image, before := r.Relay.Image(), r.Status()
	report := request{step: stepReport}
	if err != nil {
		if before.Failure != "" { // also under an earlier controller
			began = before.FailingSince
		}
		report.failure, report.failingFor = err.Error(), time.Since(began)
		r.update(func(s *Status) { s.Failed++ })
	}
	switch {
	case err == nil && r.warned:
		r.Logger.Info("Restore points are written again", "after", time.Since(before.FailingSince).Round(time.Second))
		r.warned = false
	case err != nil && !r.warned && report.failingFor >= d.LagMax/2:
		r.Logger.Warn("No restore point can be written: a restore would lack what has changed since. It is tried again",
			"since", began.UTC().Format(time.RFC3339), "error", err)
		r.warned = true
	case err != nil:
		r.Logger.Debug("a restore point is not written", "error", err)
	}
	tasks := map[model.NodeID][]task{r.Relay.Node: nil}
	for broker := range image.Brokers.All() {
		if !broker.Fenced {
			tasks[broker.ID] = nil
		}
	}
	if r.ledger != nil {
		r.ledger.addCuts(tasks, image)
	}
	r.callAll(ctx, report, tasks) // a node that misses it gets the next
}

// addCuts adds a task for each partition whose leader is in tasks, with the offset up to which the newest point has it.
func (l *ledger) addCuts(tasks map[model.NodeID][]task, image *meta.Image) {
	for topic := range image.Topics.All() {
		known := l.Partitions[topic.ID]
		for n := range topic.Partitions {
			t := task{partitionID: partitionID{topic.ID, model.Partition(n)}}
			switch {
			case n >= len(known) || known[n].Coverage == unlisted:
			case known[n].Coverage == point.Covered:
				t.to = known[n].Cut
			default:
				t.to = known[n].From
			}
			leader := topic.Partitions[n].Leader
			if led, ok := tasks[leader]; ok {
				tasks[leader] = append(led, t)
			}
		}
	}
}
