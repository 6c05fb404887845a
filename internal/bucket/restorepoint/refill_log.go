package restorepoint

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

const (
	// downloadBytesMax is the size above which a partition's only replica leaves remote records in the store, as a
	// restore does. Otherwise its downtime would grow with its size.
	downloadBytesMax = 16 << 20
	// overdueFailuresMax is the number of failed attempts after which an overdue refill goes on without the store.
	overdueFailuresMax = 3
)

// logRefill is the progress of one partition.Refill. It outlives a failed attempt.
type logRefill struct {
	*partition.Refill
	service   *Service
	endBefore model.Offset

	// prepared is set once the log can be continued at agreed, below which it has the store's records.
	prepared bool
	agreed   model.Offset
	// superseded is set if the log has gone on since the point; see replica.StoredTail.
	superseded bool
	// repairedUnconfirmed is set if the store may lack records that SaveRepaired has moved out of the log.
	repairedUnconfirmed bool
	// gapped is set once lost offsets have been passed over.
	gapped bool
	// failures counts the failed attempts since the refill is overdue.
	failures int

	refillAttempt
}

// refillAttempt is the part of a logRefill that each attempt begins anew.
type refillAttempt struct {
	image *meta.Image
	start model.Offset
	// remote is the partition's remote log, or the point's if that ends later.
	remote *model.RemoteLog
	tail   replica.StoredTail
	// whole is set if all of the log has to be on disk.
	whole bool
	// overdue is set once remote.log.refill.timeout.ms has passed, which gives up what cannot be read.
	overdue bool
	// unreadable is the key of a lost object with the offsets that follow agreed, or "".
	unreadable string
	err        error
}

// begin starts an attempt. p may be nil.
func (f *logRefill) begin(image *meta.Image, p *point.Point, overdue bool) {
	t, n := image.Topics.ByID(f.Partition.TopicID()), f.Partition.Name().Partition
	if t == nil || t.Partitions[n].LeaderEpoch != f.Epoch {
		f.err = partition.ErrNotLeader
		return
	}
	f.refillAttempt = refillAttempt{image: image, start: t.StartOf(n), remote: t.RemoteOf(n), tail: storedTail(p, t, n), overdue: overdue}
	f.whole = f.remote.Compacted || f.Partition.Values().Compact || t.Internal
	// A repaired log needs the point's records even if it has later ones.
	continued := f.Holes() != nil && replica.HasRecord(f.Log(), f.tail.End-1, f.tail.Epoch)
	if !f.prepared {
		f.superseded = !continued && f.tail.Superseded(f.Log(), f.remote)
	}
	if f.superseded || f.tail.End <= f.start {
		f.tail = replica.StoredTail{}
		return
	}
	if then := *p.Image.Topics.ByID(t.ID).RemoteOf(n); then.End > f.remote.End { // metadata that release 0.4 wrote may have dropped a compacted copy
		then.LocalStart = f.remote.LocalStart
		f.remote, f.whole = &then, true
	}
}

// copyRemoteLog brings the log up to the end of the remote log.
func (f *logRefill) copyRemoteLog(ctx context.Context) error {
	if !f.prepared {
		if err := f.prepare(ctx); err != nil {
			return err
		}
		f.prepared = true
	}
	if f.agreed >= f.remote.End {
		return nil
	}
	err := f.download(ctx, f.service.Bucket, f.agreed, f.remote.End)
	if tier.ProblemOf(err) != "" {
		err = f.downloadAroundDamage(ctx)
	}
	if err != nil {
		return err
	}
	epoch, _ := replica.RemoteEpochAt(f.remote, f.remote.End-1)
	return f.endAt(f.remote.End, epoch)
}

// downloadAroundDamage goes on after a download has met a lost object.
func (f *logRefill) downloadAroundDamage(ctx context.Context) error {
	from := f.agreed
	found, err := f.service.Bucket.Examine(ctx, f.remote, f.image.Bucket.Folders(), tier.Check{From: from, To: f.remote.End, Deep: true})
	if err != nil {
		return err
	}
	if len(found.Lost) > 0 && f.maySkip() {
		if skipped, err := f.skipIfConfirmed(ctx); skipped || err != nil {
			return err
		}
		// Passing over a gap drops the remote log (see commit), which must not take evicted records with it.
		if f.overdue && max(f.remote.LocalStart, f.Log().StartOffset()) > f.start {
			if err := f.ReadRepaired(f.addRepaired); err != nil {
				return err
			}
			return f.skipUnconfirmed()
		}
	}
	for _, d := range found.Lost {
		if err := f.download(ctx, found.Reader, from, d.Start); err != nil {
			return err
		}
		f.unreadable, from = d.Key, d.End
	}
	return f.download(ctx, found.Reader, from, f.remote.End)
}

func (f *logRefill) download(ctx context.Context, reader *tier.Bucket, from, to model.Offset) error {
	for batches, err := range reader.BatchesBetween(ctx, f.remote, from, to) {
		if err == nil {
			err = f.add(batches, f.remote.End)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

var (
	errUnreadable  = errors.New("records cannot be read")
	errStoreAbsent = errors.New("the cluster's folder cannot be read")
)

// prepare cuts the log back to where the store's records continue it, and sets agreed.
func (f *logRefill) prepare(ctx context.Context) error {
	log := f.Log()
	var view replica.StartLog = log
	holes := f.Holes()
	if holes != nil && holes.From < max(f.remote.End, f.tail.End) {
		view = logPrefix{log, max(holes.From, log.StartOffset())}
	} else {
		holes = nil
	}
	keepFrom := model.Offset(math.MaxInt64)
	plan := replica.StartPlan{Start: max(view.EndOffset(), f.start), StartOver: view.EndOffset() < f.start}
	f.agreed = max(f.start, f.remote.End)
	if replica.LacksRemote(view, f.start, f.remote) {
		if from, to, unconfirmed := f.Partition.Eviction.Unconfirmed(); unconfirmed && !f.overdue {
			return fmt.Errorf("the copy of offsets %d to %d, which this disk still has, is not confirmed yet", from, to-1)
		}
		plan, keepFrom = replica.PlanRefill(view, f.start, f.remote), replica.AgreedEnd(view, f.remote)
		share := float64(f.remote.End-plan.Start) / float64(f.remote.End-f.remote.Start)
		if share*float64(f.remote.Bytes) > downloadBytesMax && f.maySkip() {
			if skipped, err := f.skipIfConfirmed(ctx); skipped || err != nil {
				return err
			}
		}
		if err := f.confirm(ctx, plan.Start); errors.Is(err, errUnreadable) && f.overdue {
			plan = replica.StartPlan{Start: max(keepFrom, plan.Start)} // the disk keeps what it has
			f.repairedUnconfirmed = holes != nil
		} else if err != nil {
			return err
		}
		f.agreed = plan.Start
	}
	if holes != nil {
		if err := f.SaveRepaired(plan.Start); err != nil {
			return err
		}
		keepFrom = math.MaxInt64
	}
	return f.Cut(plan, keepFrom)
}

// logPrefix is a log up to an offset.
type logPrefix struct {
	*storage.Log
	end model.Offset
}

func (l logPrefix) EndOffset() model.Offset { return min(l.end, l.Log.EndOffset()) }

// lacksTail reports whether the point's tail has to be read. If the log has it, agreed moves to its end.
func (f *logRefill) lacksTail() bool {
	if replica.HasRecord(f.Log(), f.tail.End-1, f.tail.Epoch) {
		f.agreed = max(f.agreed, f.tail.End)
	}
	return f.agreed < f.tail.End
}

// finish completes an attempt, and returns nil if the replica can lead.
func (f *logRefill) finish(ctx context.Context) error {
	err := f.err
	if err == nil {
		err = f.ReadRepaired(f.addRepaired)
	}
	if err == nil {
		err = f.endStoredTransactions(ctx)
	}
	if err != nil && f.overdue && ctx.Err() == nil && !errors.Is(err, partition.ErrNotLeader) {
		f.failures++
		if f.failures >= overdueFailuresMax {
			err = f.giveUp(err)
		}
	}
	if err == nil {
		err = f.commit(ctx)
	}
	if err == nil {
		err = f.Finish(ctx, f.agreed)
	}
	if end := f.Log().EndOffset(); err == nil && end != f.endBefore {
		f.service.Logger.Info("Refilled a log from the object store", "partition", f.Partition.Name(), "from", f.endBefore, "to", end)
	}
	return err
}

// giveUp prepares the log for going on without the store.
func (f *logRefill) giveUp(cause error) error {
	// Only the store has the keys' values, and commit would drop them all. An outage is no reason for that.
	outage := errors.Is(cause, errStoreAbsent) || !errors.Is(cause, errUnreadable) && tier.ProblemOf(cause) == "" && objstore.Transient(cause)
	if outage && f.whole && replica.LacksRemote(f.Log(), f.start, f.remote) {
		return fmt.Errorf("a compacted log cannot go on without its copy (if the store is gone for good, configure an empty one, and run "+
			"`chronik cluster store accept`): %w", cause)
	}
	if !f.prepared {
		f.agreed = 0
	}
	if err := f.ReadRepaired(f.addRepaired); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if !f.whole && replica.LacksRemote(f.Log(), f.start, f.remote) {
		if err := f.skipUnconfirmed(); err != nil {
			return err
		}
	}
	f.service.Logger.Error("A partition goes on without its newest records in the object store, as remote.log.refill.timeout.ms allows",
		"partition", f.Partition.Name(), "from", f.Log().EndOffset(), "error", cause)
	return nil
}

// commit makes the metadata fit the refilled log. It raises the local start if the remote log was skipped. It drops a
// remote log whose records were given up, which a later refill would otherwise prefer to newer ones.
func (f *logRefill) commit(ctx context.Context) error {
	topic, n, log, state := f.Partition.TopicID(), f.Partition.Name().Partition, f.Log(), f.Partition.State()
	var command controller.Command
	switch remote := state.Remote; {
	case replica.LacksRemote(log, state.Start, remote):
		command = controller.CommitRemoteLogs{Node: f.service.Relay.Node, Changes: []controller.RemoteLogChange{{
			Topic: topic, Partition: n, LeaderEpoch: f.Epoch, Log: model.RemoteLog{Generation: remote.Generation + 1},
		}}}
	case remote.Exists() && log.StartOffset() > max(state.Start, remote.LocalStart):
		command = controller.AdvanceLocalStarts{Changes: []controller.LocalStartChange{{Topic: topic, Partition: n, LocalStart: log.StartOffset()}}}
	default:
		return nil
	}
	return f.Submit(ctx, command)
}

// A refill that starts a log over takes records off the disk, which may have their only copy. So it first confirms that
// the store has them.

// confirm returns an error unless the store has the log's records from an offset on. It writes lost objects again if the
// disk has their exact bytes.
func (f *logRefill) confirm(ctx context.Context, from model.Offset) error {
	check := tier.Check{From: max(from, f.Log().StartOffset()), To: f.Log().EndOffset(), Deep: true}
	disk := tiering.OriginalOf(f.Partition, func() (*model.RemoteLog, model.Offset) { return f.remote, f.start })
	found, left, err := f.service.Bucket.Heal(ctx, f.service.Owner, check, disk)
	if len(left) < len(found) {
		f.service.Logger.Info("Put lost objects back from the elected replica's log", "partition", f.Partition.Name())
	}
	if len(left) > 0 {
		return fmt.Errorf("%w: %s", errUnreadable, left[0])
	}
	return err
}

// maySkip reports whether the log may begin at the end of the remote log. That makes the other replicas give up their
// records unchecked, so it is the last resort if there are any.
func (f *logRefill) maySkip() bool {
	return !f.whole && (f.overdue || f.Partition.State().ReplicaCount() == 1)
}

// skipIfConfirmed skips the remote log, unless the disk has offsets that the store lacks. The log then has to be
// continued, so that its leader can copy them again.
func (f *logRefill) skipIfConfirmed(ctx context.Context) (skipped bool, _ error) {
	switch err := f.confirm(ctx, f.start); {
	case errors.Is(err, errUnreadable), f.repairedUnconfirmed:
		return false, nil
	case err != nil:
		return false, err
	}
	return true, f.skipRemoteLog(replica.AgreedEnd(f.Log(), f.remote))
}

// skipUnconfirmed skips the remote log, and sets the disk's records aside without an expiry.
func (f *logRefill) skipUnconfirmed() error {
	if err := f.KeepAll(); err != nil {
		return err
	}
	return f.skipRemoteLog(math.MaxInt64)
}

// skipRemoteLog starts the log over at the end of the remote log, whose records are then read from the store. keepFrom is
// as in Cut.
func (f *logRefill) skipRemoteLog(keepFrom model.Offset) error {
	end := f.remote.End
	if f.Holes() != nil {
		keepFrom = math.MaxInt64
		if err := f.SaveRepaired(end); err != nil {
			return err
		}
	}
	if err := f.Cut(replica.StartPlan{Start: end, StartOver: true}, keepFrom); err != nil {
		return err
	}
	f.agreed = end
	return nil
}
