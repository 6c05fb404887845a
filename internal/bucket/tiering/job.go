package tiering

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	backoffMin = 20 * time.Millisecond
	backoffMax = 5 * time.Second
	// commitBackoffMax limits the pause before a commit is repeated. That is cheap, and erasure waits for it.
	commitBackoffMax = 500 * time.Millisecond
	// copiersMax caps remote.log.manager.copier.thread.pool.size.
	copiersMax = 256
	// slotUnits is the capacity of Copier.uploadSlots. With n copiers an upload acquires slotUnits/n, so exactly n
	// uploads fit, and n can change without resizing the semaphore.
	slotUnits = copiersMax * (copiersMax + 1)
)

// errObsolete ends a job whose plan no longer fits the partition's state.
var errObsolete = errors.New("the partition has changed meanwhile")

// job is the execution of one tierpolicy.Plan. It records its progress, so that a retry repeats only the failed step.
type job struct {
	*leadership
	plan tierpolicy.Plan
	base *model.RemoteLog // the remote log that the plan is based on

	edit    *tier.Edit
	dropped bool // the objects below plan.Start have been removed from edit
	// uploadedTo is the offset at which the next object starts: [plan.From, uploadedTo) is in edit, but is not
	// committed yet. If a job for [100, 400) fails after its object [100, 250), the retry resumes at 250.
	uploadedTo model.Offset
	gap        bool // compaction has left no batch in [uploadedTo, plan.To)
	objects    int
	bytes      int64
	// removed is the cleaner's state from before the plan was made, or from when the rewrite began. job.source uses
	// it to detect that tombstones were removed during the job.
	removed partition.Removed

	next *model.RemoteLog // the remote log to commit; nil until the uploads are complete
}

// uploads reports whether the job writes to the store, as opposed to changing only the metadata.
func (j *job) uploads() bool {
	return j.plan.Action == tierpolicy.Extend || j.plan.Action == tierpolicy.Rewrite
}

// needsObject reports whether the job has to upload another data object.
func (j *job) needsObject() bool {
	withinObjectLimit := j.plan.Action == tierpolicy.Rewrite || j.objects < j.plan.Objects
	return j.uploadedTo < j.plan.To && !j.gap && withinObjectLimit
}

// runJob retries a job with backoff until the job succeeds or becomes obsolete, or ctx ends.
func (c *Copier) runJob(ctx context.Context, j *job) {
	for {
		err := c.attempt(ctx, j)
		if err == nil && j.gap {
			_ = retry.Sleep(ctx, backoff(j.gaps.Add(1))) // the next plan may hit the same gap, so avoid a busy loop
		} else if err == nil && j.uploads() {
			j.gaps.Store(0)
		}
		if err == nil || ctx.Err() != nil {
			return
		}
		if errors.Is(err, errObsolete) || leadershipEnded(err) {
			_ = retry.Sleep(ctx, backoffMin) // avoid a busy loop if the next plan ends the same way
			return
		}
		pause := backoff(c.noteFailure(j.leadership, err))
		if !j.uploads() || j.next != nil { // only the commit is left
			pause = min(pause, commitBackoffMax)
		}
		_ = retry.Sleep(ctx, pause)
	}
}

// attempt runs a job's remaining uploads, and commits the result.
func (c *Copier) attempt(ctx context.Context, j *job) error {
	if err := j.editing.Acquire(ctx, 1); err != nil {
		return err
	}
	defer j.editing.Release(1)
	for j.uploads() && j.next == nil {
		if err := c.uploadWithSlot(ctx, j); err != nil {
			return err
		}
	}
	if j.plan.Action == tierpolicy.Drop { // a node that was paused must not delete records because of stale settings
		if err := c.confirmMetadata(ctx); err != nil {
			return err
		}
	}
	if err := c.checkPlan(j); err != nil {
		return err
	}
	if j.plan.Action == tierpolicy.CommitStart {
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
	if j.plan.Action == tierpolicy.Rewrite && len(j.knownDamage()) > 0 {
		c.noteDamage(j.leadership, nil)
		c.noteRepair()
	}
	return nil
}

// checkPlan asks tierpolicy.Decide again, and returns errObsolete if the job's plan no longer fits the partition.
func (c *Copier) checkPlan(j *job) error {
	s, log, err := c.policyInputs(j.leadership)
	if err != nil {
		return err
	}
	if log.Remote.Generation != j.base.Generation {
		return errObsolete
	}
	now := tierpolicy.Decide(&s, &log, model.TimestampOf(time.Now()))
	planChanged := now.Action != j.plan.Action || now.Compacted != j.plan.Compacted
	nextRecordsDeleted := j.needsObject() && log.Start > j.uploadedTo
	if planChanged || nextRecordsDeleted {
		return errObsolete
	}
	return nil
}

// uploadWithSlot waits for an upload slot, and uploads the job's next object while holding the slot.
func (c *Copier) uploadWithSlot(ctx context.Context, j *job) error {
	copiers := c.copiers()
	if err := c.uploadSlots.Acquire(ctx, slotUnits/copiers); err != nil {
		return err
	}
	defer c.uploadSlots.Release(slotUnits / copiers)
	if err := c.checkPlan(j); err != nil {
		return err
	}
	err := c.upload(ctx, j)
	if errors.Is(err, storage.ErrOffsetOutOfRange) {
		return cmp.Or(c.checkPlan(j), fmt.Errorf("this node lacks the records from offset %d on; give the partition another leader, "+
			"or delete the records below %d: %w", j.uploadedTo, j.partition.Offsets().LocalStart, err))
	}
	if errors.Is(err, errObsolete) || leadershipEnded(err) {
		return errObsolete
	}
	if tier.ProblemOf(err) != "" { // in a manifest, or in the object to trim
		c.suspect(j.partition, Range{j.plan.Start, j.plan.Start + 1})
		return err
	}
	// While all uploads fail, back off without releasing the slot. Otherwise thousands of partitions would read their
	// logs for uploads that cannot succeed.
	if rounds := c.noteUpload(j.leadership, err) / copiers; rounds > 1 {
		_ = retry.Sleep(ctx, backoff(rounds))
	}
	return err
}

// copiers returns the current number of upload slots.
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
	if !j.dropped && j.plan.Action == tierpolicy.Extend && j.base.Exists() {
		err := j.edit.DropBelow(ctx, j.plan.Start, j.plan.Trim)
		if tier.ProblemOf(err) != "" && len(j.knownDamage()) > 0 { // an object that cannot be trimmed must not stop the copy
			err = j.edit.DropBelow(ctx, j.plan.Start, false)
		}
		if err != nil {
			return err
		}
		j.dropped = true
	}
	if j.needsObject() {
		end, bytes, err := j.edit.Append(ctx, j.source(), j.uploadedTo, j.plan.To)
		if err != nil {
			return j.partition.ReportDamage(err)
		}
		j.gap = end == j.uploadedTo
		if !j.gap {
			j.uploadedTo = end
			j.objects++
			j.bytes += bytes
		}
		if j.plan.Action == tierpolicy.Rewrite {
			j.partition.Source().NoteCopied(j.uploadedTo)
		}
	}
	if j.needsObject() {
		return nil
	}
	written, err := j.edit.Finish(ctx, j.plan.Time)
	if err == nil && j.plan.Action == tierpolicy.Rewrite { // a good copy must not be replaced by one in another store
		err = c.options.Folder.CheckMarker(ctx)
	}
	if err == nil {
		next := j.plan.Next(j.base, written, j.partition.Source().Epochs())
		j.next = &next
	}
	return err
}

// beginEdit sets j.edit. An Extend starts from the current manifest, and a Rewrite from an empty one.
func (c *Copier) beginEdit(ctx context.Context, j *job) error {
	name, err := c.nextName(ctx, j)
	if err != nil {
		return err
	}
	from := j.base
	if j.plan.Action == tierpolicy.Rewrite {
		from = new(model.RemoteLog)
		j.removed = j.partition.Source().RemovedTombstones()
	}
	j.uploadGeneration.Store(name.Generation)
	j.edit, err = c.options.Bucket.Edit(ctx, from, name)
	return err
}

// nextName returns the name for a job's objects.
func (c *Copier) nextName(ctx context.Context, j *job) (tier.Name, error) {
	folder, err := c.options.Folder.ID(ctx)
	p := j.partition
	return tier.Name{
		Bucket: folder, Topic: p.TopicID(), Partition: p.Name().Partition, Generation: j.base.Generation + 1, LeaderEpoch: j.epoch,
		Index: c.image.Load().Index,
	}, err
}

// source returns a reader of the job's local log.
func (j *job) source() tier.Source {
	p := j.partition
	return func(from, to model.Offset, maxBytes int, buf []byte) ([]byte, []storage.Aborted, model.Offset, error) {
		batches, aborted, next, err := p.Source().ReadLocal(from, to, maxBytes, buf)
		if err != nil {
			return nil, nil, from, err
		}
		// If the cleaner has removed tombstones or markers that the job has not read yet, the copy could keep a record
		// and lack the tombstone that deletes it.
		if removed := p.Source().RemovedTombstones(); j.plan.Compacted && removed != j.removed && removed.End > from {
			return nil, nil, from, errObsolete
		}
		return batches, aborted, next, nil
	}
}

// commitStart commits the partition's current log start offset to the metadata; see tierpolicy.CommitStart.
func (c *Copier) commitStart(ctx context.Context, p *partition.Partition) error {
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	deletion := []partition.Deletion{{Partition: p, Before: p.Offsets().Start}}
	c.options.Partitions.Retention.DeleteRecords(ctx, deletion)
	if err := deletion[0].Err; err != nil {
		return fmt.Errorf("commit the log start offset: %v", err) //nolint:errorlint // ErrNotLeader here calls for a backoff
	}
	return nil
}

// backoff returns the pause, with jitter, after a number of consecutive failures.
func backoff(failures int64) time.Duration {
	longest := retry.Backoff{Min: backoffMin, Max: backoffMax}.Delay(int(failures))
	return longest/2 + rand.N(longest/2)
}

const (
	// controllerTimeout limits the wait for the controller's response.
	controllerTimeout = 10 * time.Second
	// commitChangesMax limits the changes in one CommitRemoteLogs command, and so its size to a few hundred kilobytes.
	commitChangesMax = 1000
	// Between two commands, commitLoop pauses for commitPausePerJob per running job, up to commitPauseMax. So many busy
	// partitions share few metadata log entries, while a single partition is hardly delayed.
	commitPausePerJob = time.Millisecond
	commitPauseMax    = 250 * time.Millisecond
)

// commitRequest is a change of a remote log that is queued for the next CommitRemoteLogs command.
type commitRequest struct {
	change controller.RemoteLogChange
	done   chan error // receives the command's error or nil; capacity 1
}

// commit submits a job's new remote log to the controller. The outcome is read from the partition's state, because the
// controller skips stale changes without an error, and a command that timed out may still have been committed.
func (c *Copier) commit(ctx context.Context, j *job) error {
	p := j.partition
	request := &commitRequest{
		change: controller.RemoteLogChange{Topic: p.TopicID(), Partition: p.Name().Partition, LeaderEpoch: j.epoch, Log: *j.next},
		done:   make(chan error, 1),
	}
	select {
	case c.commits <- request:
	case <-ctx.Done():
		return ctx.Err()
	}
	err := <-request.done
	switch state := p.State(); {
	case state.Remote.Generation >= j.next.Generation && state.Remote.Manifest == j.next.Manifest:
		return nil
	case state.Remote.Generation >= j.next.Generation, state.LeaderEpoch != j.epoch, !c.isOpen(p):
		return errObsolete
	case err == nil:
		err = errors.New("the controller rejected the change")
	}
	return fmt.Errorf("commit the copy in the metadata: %w", err)
}

// commitLoop batches the queued changes into commands to the controller, until ctx ends.
func (c *Copier) commitLoop(ctx context.Context) {
	for {
		var waiting []*commitRequest
		select {
		case first := <-c.commits:
			waiting = append(waiting, first)
		case <-ctx.Done():
			return
		}
		for more := true; more && len(waiting) < commitChangesMax; {
			select {
			case next := <-c.commits:
				waiting = append(waiting, next)
			default:
				more = false
			}
		}
		c.submit(ctx, waiting)
		if len(waiting) < commitChangesMax {
			_ = retry.Sleep(ctx, min(time.Duration(c.runningJobs.Load())*commitPausePerJob, commitPauseMax))
		}
	}
}

func (c *Copier) submit(ctx context.Context, waiting []*commitRequest) {
	command := controller.CommitRemoteLogs{Node: c.options.Node}
	for _, w := range waiting {
		command.Changes = append(command.Changes, w.change)
	}
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	_, err := c.options.Metadata.Submit(ctx, command)
	for _, w := range waiting {
		w.done <- err
	}
}

// confirmMetadata waits until this node has applied all metadata that was committed before the call.
func (c *Copier) confirmMetadata(ctx context.Context) error {
	_, err := c.options.Folder.newestImage(ctx)
	return err
}
