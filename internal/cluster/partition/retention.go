package partition

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/pacing"
	"github.com/chronik/chronik/internal/log/storage"
)

// Retention moves the starts of a node's logs, for retention, DeleteRecords and full disks, and removes the segments below them.
type Retention struct {
	*host
	dirs *LogDirs
}

// run deletes old records until ctx ends. It calls checked after each search for them.
func (r *Retention) run(ctx context.Context, checked func()) {
	retention := time.NewTicker(r.options.Maintenance.RetentionInterval)
	defer retention.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-retention.C:
			r.apply(ctx, model.TimestampOf(time.Now()))
			r.removeBelowStarts(ctx)
			checked()
		}
	}
}

// runExpiration forgets silent producers until ctx ends.
func (r *Retention) runExpiration(ctx context.Context) {
	upkeep := r.options.Maintenance
	expiration := time.NewTicker(cmp.Or(upkeep.ProducerExpirationInterval, upkeep.RetentionInterval))
	defer expiration.Stop()
	var earliest time.Time     // of the next expiration out of turn
	var again <-chan time.Time // while the producers' budget is crowded
	for {
		select {
		case <-ctx.Done():
			return
		case <-expiration.C:
			again = r.expireProducers()
		case <-again:
			again = r.expireProducers()
		case <-upkeep.Producers.Crowded():
			if began := time.Now(); began.After(earliest) {
				again = r.expireProducers()
				earliest = began.Add(max(time.Second, 100*time.Since(began))) // at most a hundredth of a core
			} else {
				again = time.After(earliest.Sub(began))
			}
		}
	}
}

// reclaimInterval is how often a node that is short of room looks for producers that have become idle.
const reclaimInterval = 15 * time.Second

// expireProducers forgets the producers that have expired, and idle ones if the room is needed. If it is still needed then, the
// result receives when it is time to look again.
func (r *Retention) expireProducers() <-chan time.Time {
	now, budget := model.TimestampOf(time.Now()), r.options.Maintenance.Producers
	var logs []*storage.Log
	var idleMin time.Duration // the same in all topics
	for p := range r.table.all() {
		p.log().ExpireProducers(now)
		logs = append(logs, p.log())
		if values := p.Values(); values != nil {
			idleMin = values.ProducerIdleMin
		}
	}
	budget.ExpireReservations(now, idleMin)
	if storage.ReclaimProducers(budget, logs, now) {
		return time.After(reclaimInterval)
	}
	return nil
}

// apply moves the starts of the partitions that this node leads past the records that exceed retention.ms or retention.bytes.
func (r *Retention) apply(ctx context.Context, now model.Timestamp) {
	r.deleteExpired(ctx, r.table.all(), 1, func(p *Partition) model.Offset { return p.retentionStart(now, p.State().rules) })
}

// deleteExpired moves the starts of partitions to where startOf says, which it calls for up to parallelism of them at once.
//
// A record is deleted only if it has expired by the same clock reading both before and after the settings were confirmed.
// So it had expired under the settings in force, however long the node is held up.
func (r *Retention) deleteExpired(ctx context.Context, partitions iter.Seq[*Partition], parallelism int, startOf func(*Partition) model.Offset) {
	var due []*Deletion
	for p := range partitions {
		due = append(due, &Deletion{Partition: p, Before: openEnd, epoch: p.State().LeaderEpoch})
	}
	if due = keepExpired(due, parallelism, startOf); len(due) == 0 || !r.settingsAreCurrent(ctx) {
		return
	}
	due = keepExpired(due, parallelism, startOf)
	ctx, cancel := context.WithTimeout(ctx, confirmWait)
	defer cancel()
	r.advanceStarts(ctx, due) // what fails is found again by the next round
}

// keepExpired lowers deletions to what retention calls for, and returns those that still delete something.
func keepExpired(all []*Deletion, parallelism int, startOf func(*Partition) model.Offset) []*Deletion {
	inParallel(all, parallelism, func(d *Deletion) { d.Before = min(d.Before, startOf(d.Partition)) })
	return slices.DeleteFunc(all, func(d *Deletion) bool { return d.Before == model.NoOffset })
}

// retentionStart returns the log start offset that retention calls for, or NoOffset if there is no change or another
// replica decides. Only records below the high watermark are deleted, since the others are not committed yet.
func (p *Partition) retentionStart(now model.Timestamp, by rules) model.Offset {
	state, log := p.State(), p.log()
	limits := p.limits()
	if !state.Leading || limits.noRetention {
		return model.NoOffset
	}
	start, err := by.expiredBelow(log, now, min(p.Offsets().HighWatermark, limits.keptFrom))
	p.logRetentionFailure(err)
	if err != nil || start <= state.Start {
		return model.NoOffset
	}
	return start
}

// removeBelowStarts removes the segments below the starts of all logs, spread over some time.
func (r *Retention) removeBelowStarts(ctx context.Context) {
	all := slices.Collect(r.table.all())
	plan := pacing.Spread{Began: time.Now(), Within: min(storage.DeletionsWithin, r.options.Maintenance.RetentionInterval)}
	for i, p := range all {
		if ctx.Err() == nil && p.RemoveBelowStart() {
			p.log().AwaitRemoval(ctx, plan, i+1, len(all))
		}
	}
}

// RemoveBelowStart removes the segments whose records are all below the log's start, unless the rules keep them. It reports
// whether there were any.
func (p *Partition) RemoveBelowStart() bool {
	// applyRole raises the log's start before it publishes the State that the rules go by. Under role the two match.
	p.role.RLock()
	start, keep := p.log().StartOffset(), p.limits().keepSegments
	p.role.RUnlock()
	if keep {
		return false
	}
	removed, err := p.log().RemoveBelow(start)
	p.logRetentionFailure(err)
	if err == nil && removed.Segments > 0 {
		p.set.logger.Info("Deleted old segments", "partition", p.name, "segments", removed.Segments,
			"bytes", removed.Bytes, "start", removed.StartOffset)
	}
	return removed.Segments > 0
}

// limits returns what retention and compaction have to leave alone at this moment.
func (p *Partition) limits() limits {
	start, _ := p.starts(p.log().StartOffset())
	return p.State().rules.limits(p.set.image.Load(), start)
}

func (p *Partition) logRetentionFailure(err error) {
	if err != nil && !errors.Is(err, storage.ErrClosed) && !errors.Is(err, storage.ErrFenced) {
		p.set.logger.Warn("Applying retention to a log failed; it is retried later", "partition", p.name, "error", err)
	}
}
