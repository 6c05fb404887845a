package tiering

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/tiering/policy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	backoffMin, backoffMax = 20 * time.Millisecond, 5 * time.Second
	// badReadsMax is after how many reads a manifest counts as lost. Wrong bytes may come from the network.
	badReadsMax = 5
	// copiersMax limits remote.log.manager.copier.thread.pool.size. A turn takes its share of turnUnits, so that the setting
	// can change at any time.
	copiersMax = 256
	turnUnits  = copiersMax * (copiersMax + 1)
)

// errObsolete ends a job whose plan no longer fits the partition's state.
var errObsolete = errors.New("the partition has changed meanwhile")

// job is a plan under way. It keeps what it has done, so that a retry repeats only the step that has failed.
type job struct {
	*leadership
	plan policy.Plan
	base *model.RemoteLog // from which the plan was made

	badReads int // of the manifest
	edit     *tier.Edit
	dropped  bool         // the objects below the start are gone from edit
	at       model.Offset // all below it is in edit
	gap      bool         // compaction has left no batch between at and plan.To
	objects  int
	bytes    int64
	removed  partition.Removed // before the plan was made, or the rewrite began

	next *model.RemoteLog // ready to be committed
}

func (j *job) uploads() bool {
	return j.plan.Action == policy.Extend || j.plan.Action == policy.Rewrite
}

// more reports whether another object has to be appended.
func (j *job) more() bool {
	return j.at < j.plan.To && !j.gap && (j.plan.Action == policy.Rewrite || j.objects < j.plan.Objects)
}

// carryOut returns when the job is done or obsolete, or ctx has ended.
func (c *Copier) carryOut(ctx context.Context, j *job) {
	for {
		err := c.attempt(ctx, j)
		if err == nil && j.gap {
			_ = retry.Sleep(ctx, backoffMax) // the next plan may be the same
		}
		if err == nil || ctx.Err() != nil {
			return
		}
		if errors.Is(err, errObsolete) || ended(err) {
			_ = retry.Sleep(ctx, backoffMin) // whatever the cause, the next plan must not spin
			return
		}
		_ = retry.Sleep(ctx, backoff(c.noteFailure(j.leadership, err)))
	}
}

func (c *Copier) attempt(ctx context.Context, j *job) error {
	for j.uploads() && j.next == nil {
		if err := c.takeTurn(ctx, j); err != nil {
			return err
		}
	}
	if j.plan.Action == policy.Drop { // a node that was paused must delete nothing by the settings that it remembers
		if err := c.confirmMetadata(ctx); err != nil {
			return err
		}
	}
	if err := c.checkPlan(j); err != nil {
		return err
	}
	if j.plan.Action == policy.CommitStart {
		return c.commitStart(ctx, j.partition)
	}
	if j.next == nil {
		next := j.plan.Next(j.base, model.RemoteLog{}, nil)
		j.next = &next
	}
	if err := c.commit(ctx, j); err != nil {
		return err
	}
	c.noteCommit(j)
	return nil
}

// checkPlan returns errObsolete unless the partition still calls for what a job does.
func (c *Copier) checkPlan(j *job) error {
	s, log, err := c.state(j.leadership)
	if err != nil {
		return err
	}
	if log.Remote.Generation != j.base.Generation {
		return errObsolete
	}
	now := policy.Decide(&s, &log, model.TimestampOf(time.Now()))
	if now.Action != j.plan.Action || now.Compacted != j.plan.Compacted || j.more() && log.Start > j.at {
		return errObsolete
	}
	return nil
}

// takeTurn waits for the job's turn, and does its next step in the store.
func (c *Copier) takeTurn(ctx context.Context, j *job) error {
	copiers := c.copiers()
	if err := c.turns.Acquire(ctx, turnUnits/copiers); err != nil {
		return err
	}
	defer c.turns.Release(turnUnits / copiers)
	if err := c.checkPlan(j); err != nil {
		return err
	}
	err := c.upload(ctx, j)
	if errors.Is(err, storage.ErrOffsetOutOfRange) {
		return cmp.Or(c.checkPlan(j), fmt.Errorf("this node lacks the records from offset %d on; give the partition another leader, "+
			"or delete the records below %d: %w", j.at, j.partition.Offsets().LocalStart, err))
	}
	if errors.Is(err, errObsolete) || ended(err) {
		return errObsolete
	}
	// While all uploads fail, a turn is kept for a pause. Otherwise thousands of partitions would read their logs in vain.
	if rounds := c.noteUpload(j.leadership, err) / copiers; rounds > 1 {
		_ = retry.Sleep(ctx, backoff(rounds))
	}
	return err
}

// copiers returns how many jobs may have their turn at once.
func (c *Copier) copiers() int64 {
	values := c.values.Load()
	n := int64(min(values.Copiers, copiersMax))
	if memory := c.options.MemoryBytes; memory > 0 {
		n = min(n, memory/int64(values.ObjectBytes))
	}
	return max(n, 1)
}

// upload writes a job's next object, and the manifest after the last one.
func (c *Copier) upload(ctx context.Context, j *job) error {
	if j.edit == nil {
		if err := c.beginEdit(ctx, j); err != nil {
			return err
		}
	}
	if !j.dropped && j.plan.Action == policy.Extend && j.base.Exists() {
		if err := j.edit.DropBelow(ctx, j.plan.Start, j.plan.Trim); err != nil {
			return err
		}
		j.dropped = true
	}
	if j.more() {
		end, bytes, err := j.edit.Append(ctx, c.source(ctx, j), j.at, j.plan.To)
		if err != nil {
			return j.partition.ReportDamage(err)
		}
		j.gap = end == j.at
		if !j.gap {
			j.at, j.objects, j.bytes = end, j.objects+1, j.bytes+bytes
		}
		if j.plan.Action == policy.Rewrite {
			j.partition.NoteCopied(j.at)
		}
	}
	if j.more() {
		return nil
	}
	written, err := j.edit.Finish(ctx, j.plan.Time)
	if err == nil {
		next := j.plan.Next(j.base, written, j.partition.Epochs())
		j.next = &next
	}
	return err
}

func (c *Copier) beginEdit(ctx context.Context, j *job) error {
	folder, err := c.options.Folder.ID(ctx)
	if err != nil {
		return err
	}
	from := j.base
	if j.plan.Action == policy.Rewrite {
		from, j.removed = new(model.RemoteLog), j.partition.RemovedTombstones()
	}
	p, generation := j.partition, j.base.Generation+1
	j.uploaded.Store(generation)
	j.edit, err = c.options.Bucket.Edit(ctx, from, tier.Name{
		Bucket: folder, Topic: p.TopicID(), Partition: p.Name().Partition, Generation: generation, LeaderEpoch: j.epoch,
		Index: c.image.Load().Index,
	})
	if _, damaged := errors.AsType[*tier.DamagedError](err); damaged || errors.Is(err, objstore.ErrNotFound) {
		j.badReads++
		if j.badReads == badReadsMax {
			j.unreadable.Store(j.base.Generation)
		}
	}
	return err
}

// source reads a job's partition within the copy quota.
func (c *Copier) source(ctx context.Context, j *job) tier.Source {
	p := j.partition
	return func(from, to model.Offset, maxBytes int, buf []byte) ([]byte, []storage.Aborted, model.Offset, error) {
		batches, aborted, next, err := p.ReadLocal(from, to, maxBytes, buf)
		if err != nil {
			return nil, nil, from, err
		}
		// What was read before may have records whose tombstone or marker the cleaner has removed since.
		if removed := p.RemovedTombstones(); j.plan.Compacted && removed != j.removed && removed.End > from {
			return nil, nil, from, errObsolete
		}
		return batches, aborted, next, c.quota.Wait(ctx, len(batches))
	}
}

// commitStart has the metadata take the start that clients see.
func (c *Copier) commitStart(ctx context.Context, p *partition.Partition) error {
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	deletion := []partition.Deletion{{Partition: p, Before: p.Offsets().Start}}
	c.options.Partitions.DeleteRecords(ctx, deletion)
	if err := deletion[0].Err; err != nil {
		return fmt.Errorf("commit the log start offset: %v", err) //nolint:errorlint // ErrNotLeader here calls for a backoff
	}
	return nil
}

// backoff returns the pause after so many failures in a row.
func backoff(failures int64) time.Duration {
	longest := retry.Backoff{Min: backoffMin, Max: backoffMax}.Delay(int(failures))
	return longest/2 + rand.N(longest/2)
}
