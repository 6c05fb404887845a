package partition

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// Retention moves the starts of a node's logs, for retention, DeleteRecords and full disks, and removes the segments below them.
type Retention struct {
	*host
	dirs *LogDirs
}

// run deletes old records and forgets silent producers, until ctx ends. It calls checked after each search for old records.
func (r *Retention) run(ctx context.Context, checked func()) {
	upkeep := r.options.Maintenance
	retention := time.NewTicker(upkeep.RetentionInterval)
	defer retention.Stop()
	expiration := time.NewTicker(cmp.Or(upkeep.ProducerExpirationInterval, upkeep.RetentionInterval))
	defer expiration.Stop()
	var earliest time.Time     // of the next expiration out of turn
	var again <-chan time.Time // while the producers' budget is crowded
	for {
		select {
		case <-ctx.Done():
			return
		case <-retention.C:
			r.Apply(ctx, model.TimestampOf(time.Now()), r.table.all(), nil)
			r.removeBelowStarts(ctx)
			checked()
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

// RemoteObjects yields the objects of a remote log; see tierpolicy.RetentionStart. It may be called concurrently.
type RemoteObjects func(*model.RemoteLog) iter.Seq[model.RemoteObject]

// retentionParallelism is how many partitions may wait for RemoteObjects at once.
const retentionParallelism = 16

// Apply moves the starts of those partitions that this node leads past the segments and objects that exceed
// retention.ms or retention.bytes. It is called regularly without objects, so that it does not depend on the object store.
//
// A record is deleted only if it has expired by the same clock reading both before and after the settings were confirmed.
// So it had expired under the settings in force, however long the node is held up.
func (r *Retention) Apply(ctx context.Context, now model.Timestamp, partitions iter.Seq[*Partition], objects RemoteObjects) {
	var due []*Deletion
	for p := range partitions {
		due = append(due, &Deletion{Partition: p, Before: math.MaxInt64, epoch: p.State().LeaderEpoch})
	}
	if due = keepExpired(due, now, objects); len(due) == 0 || !r.settingsAreCurrent(ctx) {
		return
	}
	due = keepExpired(due, now, objects)
	ctx, cancel := context.WithTimeout(ctx, confirmWait)
	defer cancel()
	r.advanceStarts(ctx, due) // what fails is found again by the next round
}

// keepExpired lowers deletions to what retention calls for, and returns those that still delete something.
func keepExpired(all []*Deletion, now model.Timestamp, objects RemoteObjects) []*Deletion {
	var group errgroup.Group
	group.SetLimit(retentionParallelism)
	for _, d := range all {
		if objects == nil {
			d.Before = min(d.Before, d.Partition.retentionStart(now, nil))
			continue
		}
		group.Go(func() error { d.Before = min(d.Before, d.Partition.retentionStart(now, objects)); return nil })
	}
	_ = group.Wait() // the functions return no error
	return slices.DeleteFunc(all, func(d *Deletion) bool { return d.Before == model.NoOffset })
}

// retentionStart returns the log start offset that retention calls for, or NoOffset if there is no change or another
// replica decides. Only records below the high watermark are deleted, since the others are not committed yet.
func (p *Partition) retentionStart(now model.Timestamp, objects RemoteObjects) model.Offset {
	state, log := p.State(), p.log()
	decided, decides := state.Start, state.Leading
	if !p.set.startsInMetadata.Load() {
		// A follower with a full disk does not listen to its leader, and would never get room.
		decided, decides = log.StartOffset(), decides || log.Full() != nil
	}
	if !decides || p.Mirror().followsSourceStart() {
		return model.NoOffset
	}
	start, err := log.RetentionStart(now, p.Mirror().belowCheckpoint(p.Offsets().HighWatermark))
	// Checked afterwards: if the log has given up records that are only remote, its result would delete them.
	if p.HasRemoteOnly() || tierpolicy.HasFuture(state.Remote, now) {
		start, err = p.tieredRetentionStart(now, objects)
	}
	p.logRetentionFailure(err)
	if err != nil || start <= decided {
		return model.NoOffset
	}
	return start
}

func (p *Partition) tieredRetentionStart(now model.Timestamp, objects RemoteObjects) (model.Offset, error) {
	tiers, err := p.Source().Tiers()
	if err != nil {
		return 0, err
	}
	var listed iter.Seq[model.RemoteObject]
	if objects != nil {
		listed = objects(tiers.Remote)
	}
	return tierpolicy.RetentionStart(tierpolicy.TotalRetention(p.Values()), &tiers, listed, now), nil
}

func (r *Retention) removeBelowStarts(ctx context.Context) {
	for p := range r.table.all() {
		if ctx.Err() == nil {
			p.Eviction.RemoveBelowStart()
		}
	}
}

func (p *Partition) logRetentionFailure(err error) {
	if err != nil && !errors.Is(err, storage.ErrClosed) && !errors.Is(err, storage.ErrFenced) {
		p.set.logger.Warn("Applying retention to a log failed; it is retried later", "partition", p.name, "error", err)
	}
}
