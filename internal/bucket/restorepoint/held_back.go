package restorepoint

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// A partition whose leader is missing, or cannot upload, is held back: new points have what the store had of it, and go on
// for the rest. A point that covers all is worth a short wait, so rounds first fail for a while.

// graceMin is the least time for which rounds fail before they hold a partition back. An election takes less.
const graceMin = 2 * time.Second

// grace returns that time. With the pause before the round and the backoff, it keeps within remote.storage.lag.max.ms.
func (s schedule) grace() time.Duration { return max(s.LagMax/4, graceMin) }

// hasWaited reports whether rounds have failed for long enough to go on without a partition. A controller that is stopping leaves
// that to its successor. If the whole cluster stops, there is none, and the last point that covers all stays the newest.
func (r *round) hasWaited() bool {
	if self := r.image.Brokers.ByID(r.Relay.Node); self != nil && self.Leaving {
		return false
	}
	return !r.failingSince.IsZero() && time.Since(r.failingSince) >= r.schedule.grace()
}

// holdBack lets the round go on without a partition's leader, or else returns cause. The partition gets the newest point's
// tail back, if that is the longer one.
func (r *round) holdBack(e *entry, cause error) error {
	inv := r.inventory
	if !r.hasWaited() && e.stored.Coverage != point.FirstCopy {
		return cause
	}
	if last := inv.lastTail(e); e.stored.Uploaded() < last.end && last.runs != nil {
		e.stored.Runs, e.stored.Epoch = slices.Clone(last.runs), last.epoch
		e.stored.BeginAt(e.stored.From)
	}
	e.kept = tailExtent{}
	if e.coverage != point.Covered {
		return nil
	}
	e.coverage, e.held = point.FirstCopy, &point.HeldBack{Topic: e.topic.ID, Partition: e.number, Reason: fmt.Sprintf("%.300s", cause)}
	if before := inv.held[e.id()]; before != nil {
		e.held.Since, e.held.Transactions = before.Since, before.Transactions
	} else if e.stored.Coverage == point.Covered || e.stored.Coverage == unlisted {
		e.held.Since = inv.upToDate
	}
	return nil
}

// heldBack returns point.Point.HeldBack. A point has all records of a transaction whose decision it has, so none can be
// split for as long as the coordinators' log stays as it was in the last point that covered a partition.
func (r *round) heldBack() (all []point.HeldBack) {
	moved := slices.ContainsFunc(r.entries, func(e *entry) bool { return e.topic.Name == point.TransactionTopic && e.cut != e.stored.Cut })
	used := r.image.Topics.ByName(point.TransactionTopic) != nil
	for _, e := range r.entries {
		if e.held != nil {
			h := *e.held
			h.Producers = nil // see passOnBase
			h.Transactions = h.Transactions || moved || used && h.Since == 0
			all = append(all, h)
		}
	}
	return all
}

// passOnBase gives a new point the base that it needs. Damage must not stop the points: they go on without a base, which a
// restore reports.
func (r *round) passOnBase(ctx context.Context, p *point.Point) error {
	if !p.NeedsBase() || r.image.Bucket.Newest.Key == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, uploadTimeout)
	defer cancel()
	last, err := r.readPoint(ctx, p.Folder, r.image.Bucket.Newest.Key)
	if err == nil {
		reader := point.LogReader{Remote: r.Bucket, StoreOf: func(string) objstore.Store { return r.Store(p.Folder) }}
		err = reader.PassOnBase(ctx, last, p)
	}
	if point.IsDamage(err) {
		r.Logger.Warn("Restore points cannot tell which transactions touch the partitions that they hold back", "error", err)
		return nil
	}
	return err
}

// describeHeldBack returns why the newest point holds partitions back, or "". inv may be nil.
func (inv *inventory) describeHeldBack() string {
	if inv == nil || len(inv.HeldBack) == 0 {
		return ""
	}
	return fmt.Sprintf("restore points go on without the newest records of %d partition(s): %s", len(inv.HeldBack), inv.HeldBack[0].Reason)
}

// repackOldTails copies the old tails that their leaders have not uploaded anew into new objects, within the store.
func (r *round) repackOldTails(ctx context.Context) error {
	var entries []*entry
	tasks := make(map[partitionID]int)
	for _, e := range r.entries {
		if r.hasOldTail(e) {
			tasks[e.id()], entries = len(entries), append(entries, e)
		}
	}
	if len(entries) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, uploadTimeout)
	defer cancel()
	u, stored := uploader{Service: r.Service, name: r.name}, r.inventory.Point
	stored.Image = r.image
	err := stored.ReadTails(ctx, r.Store(r.name.Folder), func(topic model.TopicID, n model.Partition) bool {
		_, old := tasks[partitionID{topic, n}]
		return old
	}, func(piece point.Piece) error {
		i := tasks[partitionID{piece.Topic, piece.Partition}]
		u.large.add(piece, tailExtension{task: i, end: piece.End, epoch: entries[i].stored.Epoch})
		return u.flush(ctx, &u.large, objectBytes)
	})
	if err == nil {
		err = u.flush(ctx, &u.large, 1)
	}
	if err == nil {
		err = r.Owner.CheckMarker(ctx) // as after any upload
	}
	if err != nil {
		return err
	}
	for _, e := range entries {
		e.stored.Runs = nil
	}
	r.record(u.written, entries)
	return nil
}
