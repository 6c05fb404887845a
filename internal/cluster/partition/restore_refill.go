package partition

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// An elected replica may lack records that the object store has, after an unclean election or the loss of its log. It
// then refills its log before it leads:
//
//  1. Its replica enters the epoch as refilling, without a leader. So it serves nobody, copies nothing, and answers
//     in no round of restore points, which keeps the remote log and the newest point as they are.
//  2. Package restorepoint appends the store's records, and calls Finish.
//  3. The same metadata is applied again, and the replica leads.
//
// Its normal epoch is saved only after step 3. So after a crash, or on the next elected replica, lifecycle.NeedsRefill
// decides the same again.

// Refill is a replica that waits to lead in an epoch. Its methods return ErrNotLeader once that epoch has ended.
type Refill struct {
	Partition *Partition
	Epoch     model.LeaderEpoch
	Since     time.Time

	before   *State // from before the election
	finished atomic.Bool
	failure  atomic.Pointer[error]
}

// refiller has what a partition knows about refills. It changes with Partition.role held exclusively.
type refiller struct {
	p *Partition
	// current is set while this node is elected, and waits for records from the object store. due stays set if the epoch ends meanwhile.
	current atomic.Pointer[Refill]
	due     bool
	// holes is the note of `chronik log repair`.
	holes atomic.Pointer[storage.Holes]
}

// StoredTails looks a partition up in a restore point.
type StoredTails func(*meta.Topic, model.Partition) replica.StoredTail

// Refills has the refills of a node.
type Refills struct {
	*host
	// begun is set from when a Refill begins until announce signals due, which has capacity 1.
	begun atomic.Bool
	due   chan struct{}
}

// announce is called when an image is applied.
func (f *Refills) announce() {
	if f.begun.Swap(false) {
		signal(f.due)
	}
}

// Due receives a value when All may have more.
func (f *Refills) Due() <-chan struct{} { return f.due }

// All returns the refills that are not finished.
func (f *Refills) All() (all []*Refill) {
	for p := range f.table.all() {
		if r := p.refiller.current.Load(); r != nil && !r.finished.Load() {
			all = append(all, r)
		}
	}
	return all
}

// addStoredTails gives the placements whose only copy this node may have their tails in the newest restore point. It is
// called at the start, since a disk can lose records without a trace: by a power loss, or as an old snapshot.
func (f *Refills) addStoredTails(image *meta.Image, placements []placement) {
	if f.options.StoredTails == nil || !hasPoint(&image.Bucket) {
		return
	}
	read := sync.OnceValue(func() StoredTails { return f.options.StoredTails(image) })
	for i := range placements {
		if to := &placements[i]; to.tiered && slices.Equal(to.next.ISR, []model.NodeID{f.node}) {
			lookUp := read()
			to.tailUnknown = lookUp == nil
			if lookUp != nil {
				to.tail = lookUp(image.Topics.ByID(to.topic), to.name.Partition)
			}
		}
	}
}

// hasPoint reports whether a restore point may have tails: the cluster's own, or the one that it was restored from.
func hasPoint(b *meta.Bucket) bool { return b.Newest.Key != "" || len(b.Sources) > 0 }

// mayHaveLostEnd reports whether the disk itself suggests that a log which was just opened has lost committed records.
func (f *refiller) mayHaveLostEnd(to *placement) bool {
	p := f.p
	if p.log().EndOffset() < p.set.normalEpochs.knownBefore(p.id()).committed {
		return true
	}
	return hasUnskippedLoss(p) || p.dir.Load().Rebooted && settings.FlushRelaxed(to.values.FlushMessages, to.values.FlushInterval)
}

// holdForRefill takes the leader out of a transition while the log has to be refilled, and sets what the new state says of refills.
func holdForRefill(p *Partition, to *transition) error {
	finished, err := p.refiller.update(to.prev, &to.placement)
	if err != nil {
		return err
	}
	to.Refilling, to.RefilledIn = p.refiller.current.Load() != nil, to.prev.RefilledIn
	to.leaderChanged = to.leaderChanged || to.prev.Refilling
	if finished != nil {
		to.RefilledIn, to.beforeElection = finished.Epoch, finished.before
	} else if to.Remote.Exists() {
		to.RefilledIn = max(to.RefilledIn, to.view.Decisions.Unclean)
	}
	if to.Refilling {
		next := *to.next
		next.Leader = model.NoNode
		to.next, to.view.Leader, to.view.Refilling = &next, model.NoNode, true
	}
	return nil
}

// update begins, keeps or ends the current refill for a new placement. It returns the one that has just finished, if any.
func (f *refiller) update(prev *State, to *placement) (finished *Refill, _ error) {
	p := f.p
	if p.set.options.StoredTails == nil {
		return nil, nil
	}
	r := f.current.Load()
	f.due = f.due || replica.LacksTail(p.log(), to.start, to.Remote, to.tail) || to.tailUnknown && f.mayHaveLostEnd(to)
	current := r != nil && r.Epoch == to.next.LeaderEpoch
	switch {
	case to.next.Leader == model.NoNode:
		f.current.Store(nil)
	case current && !r.finished.Load():
	case !current && lifecycle.NeedsRefill(f.election(prev, to)):
		if err := f.rememberRefill(to); err != nil {
			return nil, err
		}
		f.due = true
		f.current.Store(&Refill{Partition: p, Epoch: to.next.LeaderEpoch, Since: time.Now(), before: prev})
		p.set.Refills.begun.Store(true)
	default:
		if current {
			finished = r
		}
		f.due = false
		f.current.Store(nil)
		return finished, f.forgetHoles(current)
	}
	return nil, nil
}

// election describes the replica at the start of a leader epoch.
func (f *refiller) election(prev *State, to *placement) lifecycle.Election {
	p := f.p
	image := p.set.image.Load()
	normal := p.set.normalEpochs.of(p.id())
	if prev.Leading {
		normal = prev.LeaderEpoch // it may not be saved yet
	}
	unclean := to.view.Decisions.Unclean > max(normal, 0)
	// The logs that a restore has just built are new too, but have the records of its point.
	built := image.Bucket.Newest.Key == "" && to.next.LeaderEpoch <= to.undeleted
	return lifecycle.Election{
		Elected:    to.next.Leader == p.set.node && to.next.LeaderEpoch > 0,
		HandedOver: prev.Leader != model.NoNode && to.next.LeaderEpoch <= prev.LeaderEpoch+1,
		Unclean:    unclean, Alone: len(to.next.ISR) == 1, HasEpoch: normal != model.NoLeaderEpoch, HasHoles: f.holes.Load() != nil,
		Due: f.due, HasRemote: to.Remote.Exists(), LacksRemote: replica.LacksRemote(p.log(), to.start, to.Remote),
		HasTail: to.tiered && hasPoint(&image.Bucket) && !built,
	}
}

// Log returns the log, for reading.
func (r *Refill) Log() *storage.Log { return r.Partition.log() }

// edit changes the log, and tells the replica.
func (r *Refill) edit(change func(*storage.Log) error) error {
	p := r.Partition
	p.role.Lock()
	defer p.role.Unlock()
	if p.refiller.current.Load() != r || p.failure() != nil {
		return ErrNotLeader
	}
	err := change(p.log())
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.replica.CutDone()
	return err
}

// Append appends batches that have their offsets and epochs.
func (r *Refill) Append(batches []byte) error {
	return r.edit(func(log *storage.Log) error {
		err := log.Full()
		if err == nil {
			_, err = log.AppendFollower(batches)
		}
		return err
	})
}

// Cut truncates the log or starts it over. The records from keepFrom on are set aside first, as after an election.
func (r *Refill) Cut(plan replica.StartPlan, keepFrom model.Offset) error {
	return r.edit(func(log *storage.Log) error {
		if err := r.Partition.keepCut(replica.Effect{Kind: replica.Truncate, Offset: keepFrom, Keep: replica.KeepForAWhile}); err != nil {
			return err
		}
		if from, to, ok := r.Partition.Eviction.Unconfirmed(); ok && plan.StartOver {
			if err := r.Partition.Eviction.KeepUnreleased(from, to); err != nil {
				return err
			}
		}
		if plan.StartOver {
			return log.TruncateFullyAndStartAt(plan.Start)
		}
		return log.TruncateTo(plan.Start)
	})
}

// KeepAll sets all records of the log aside, until an operator removes them.
func (r *Refill) KeepAll() error {
	return r.edit(func(log *storage.Log) error {
		return r.Partition.Eviction.KeepUnreleased(max(r.Partition.State().Start, log.StartOffset()), log.EndOffset())
	})
}

// Finish makes the log durable. The replica leads once the caller has had the metadata applied again. The records below
// committed are the store's.
func (r *Refill) Finish(ctx context.Context, committed model.Offset) error {
	p := r.Partition
	if err := p.log().Flush(ctx); err != nil {
		return err
	}
	return r.edit(func(*storage.Log) error {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.mu.replica.Refilled(committed)
		r.finished.Store(true)
		return nil
	})
}

// Submit has the controller run a command.
func (r *Refill) Submit(ctx context.Context, command controller.Command) error {
	ctx, cancel := context.WithTimeout(ctx, confirmWait)
	defer cancel()
	_, err := r.Partition.set.options.Metadata.Submit(ctx, command)
	return err
}

// Fail records why the refill waits, for its alarm, and reports whether that is its first failure.
func (r *Refill) Fail(err error) (first bool) { return r.failure.Swap(&err) == nil }

func (r *Refill) alarm() nodeinfo.Alarm {
	p := r.Partition
	alarm := nodeinfo.Alarm{
		Kind: nodeinfo.DamagedReplica, Topic: p.name.Topic, Partition: int32(p.name.Partition), Path: p.dir.Load().absolute(p.name),
		Closed: true, Refilling: true, Remedy: "Wait until it has them.",
		Reason: fmt.Sprintf("The elected replica gets its records back from the object store, and is at offset %d.", p.log().EndOffset()),
	}
	if err := r.failure.Load(); err != nil {
		alarm.Refilling = false
		alarm.Reason = fmt.Sprintf("The elected replica waits to get its records back from the object store: %v.", *err)
		alarm.Remedy = "Bring the store or the object back. If it is gone for good, set remote.log.refill.timeout.ms=0 until the " +
			"partition is online: the records that cannot be read are then lost."
	}
	return alarm
}

// A log that `chronik log repair` has left with holes may have newer records than the store. So its refill copies the
// log aside, truncates it, and appends the store's records and then the rest of the copy. The note in the log's
// directory names the copy before the truncation, and goes before the replica leads. After a crash in between, the
// same copy is used again.

// Holes returns the log's note of holes, or nil.
func (r *Refill) Holes() *storage.Holes {
	if h := r.Partition.refiller.holes.Load(); h != nil && h.From != openEnd {
		return h
	}
	return nil
}

// rememberRefill writes a note without a hole, unless a restart would find the reason for a refill again.
func (f *refiller) rememberRefill(to *placement) error {
	normal := f.p.set.normalEpochs.of(f.p.id())
	if normal == model.NoLeaderEpoch || to.view.Decisions.Unclean > normal || f.holes.Load() != nil {
		return nil
	}
	note := &storage.Holes{From: openEnd}
	f.holes.Store(note)
	return note.Write(f.p.set.options.FS, f.p.path())
}

// SaveRepaired copies a log with holes aside from an offset on, unless that is done.
func (r *Refill) SaveRepaired(from model.Offset) error {
	p := r.Partition
	return r.edit(func(log *storage.Log) error {
		holes := *r.Holes()
		if holes.Aside != "" {
			return nil
		}
		aside, ok, err := log.CopyAside(from, storage.AsideDiverged)
		if !ok {
			return err
		}
		holes.Aside = filepath.Base(aside.Path)
		if err := holes.Write(p.set.options.FS, p.path()); err != nil {
			return err
		}
		p.refiller.holes.Store(&holes)
		return nil
	})
}

// ReadRepaired calls take with each batch that SaveRepaired has copied, if any.
func (r *Refill) ReadRepaired(take func(record.Batch) error) error {
	if h := r.Holes(); h != nil && h.Aside != "" {
		return storage.ReadAside(r.Partition.set.options.FS, r.Partition.pathBeside(h.Aside), take)
	}
	return nil
}

// forgetHoles removes the note of holes, if there is one. Its copy goes too if the log has those records again.
func (f *refiller) forgetHoles(refilled bool) error {
	h := f.holes.Swap(nil)
	if h == nil {
		return nil
	}
	if err := storage.RemoveHoles(f.p.set.options.FS, f.p.path()); err != nil || h.Aside == "" || !refilled {
		return err
	}
	return f.p.set.options.FS.RemoveAll(f.p.pathBeside(h.Aside))
}
