package partition

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/storage"
)

// Mirror is a partition as package mirror uses it: it appends the source's batches, and checks truncations.
type Mirror struct{ p *Partition }

// Mirror returns the partition's Mirror.
func (p *Partition) Mirror() Mirror { return Mirror{p} }

// checkPhase checks the preconditions of a mirror's append: this node leads in the given epoch, the topic is in the
// given phase, and enough replicas are in sync to commit.
func (m Mirror) checkPhase(state *State, epoch model.LeaderEpoch, phase model.MirrorPhase) error {
	if err := state.checkLeader(epoch); err != nil {
		return err
	}
	if state.Mirror == nil || state.Mirror.Phase != phase {
		return fmt.Errorf("%s is not %s: %w", m.p.name, phase, ErrWrongPhase)
	}
	return m.p.checkAccepting(state, AcksAll)
}

// AppendMirrored appends complete batches from the source's log at their original offsets, and starts replicating them.
// The topic must be in the following phase. The batches must begin at or after the log end, unless the log is empty and
// the first batch contains its start offset.
//
// The caller may wait on the result until the batches are committed, but need not. push may be nil.
func (m Mirror) AppendMirrored(batches []byte, epoch model.LeaderEpoch, push *Push) (Pending, error) {
	pending, followers, err := m.appendMirrored(batches, epoch)
	push.addOrSend(m.p.set, followers, len(batches))
	return pending, err
}

func (m Mirror) appendMirrored(batches []byte, epoch model.LeaderEpoch) (_ Pending, followers []model.NodeID, _ error) {
	p := m.p
	p.role.RLock()
	defer p.role.RUnlock()
	state := p.state.Load()
	if err := m.checkPhase(state, epoch, model.MirrorFollowing); err != nil {
		return Pending{}, nil, err
	}
	if err := p.Full(); err != nil { // the disk's reserve is for metadata and offsets
		return Pending{}, nil, err
	}
	appended, err := p.log().AppendMirrored(batches, state.LeaderEpoch)
	if err != nil {
		return Pending{}, nil, err
	}
	return p.replicate(state, appended, AcksAll)
}

// EndMirroredTransactions appends a marker for each open transaction of a held topic: a commit marker for the listed
// producers, and an abort marker for all others. A failover needs this because the transactions' coordinators were in
// the source cluster.
//
// The result's Wait returns once the whole log, up to EndOffset, is committed. The call is idempotent.
func (m Mirror) EndMirroredTransactions(epoch model.LeaderEpoch, commit []model.ProducerID) (Pending, error) {
	pending, followers, err := m.endMirroredTransactions(epoch, commit)
	m.p.set.pushTo(followers)
	return pending, err
}

func (m Mirror) endMirroredTransactions(
	epoch model.LeaderEpoch, commit []model.ProducerID,
) (_ Pending, followers []model.NodeID, _ error) {
	p := m.p
	p.role.Lock() // two calls must not end the same transaction
	defer p.role.Unlock()
	state := p.state.Load()
	log := p.log()
	if err := m.checkPhase(state, epoch, model.MirrorHeld); err != nil {
		return Pending{}, nil, err
	}
	now := model.TimestampOf(time.Now())
	base := log.EndOffset()
	var failed error
	for _, t := range log.OpenTransactions(nil) {
		// The coordinator epoch is 0. The source's would fence this cluster's coordinator, if that has the same producer id.
		marker := record.Marker{Type: record.ControlAbort, Timestamp: now, ProducerID: t.Producer, ProducerEpoch: t.Epoch}
		if slices.Contains(commit, t.Producer) {
			marker.Type = record.ControlCommit
		}
		how := storage.Append{
			LeaderEpoch: state.LeaderEpoch, Origin: producers.FromCoordinator, Now: now, Marker: producers.MarkerInfo{OfSource: true},
		}
		if _, failed = log.Append(record.ControlBatch(marker), how); failed != nil {
			break
		}
	}
	end := log.EndOffset()
	pending, followers, err := p.replicate(state, storage.Appended{
		BaseOffset: base, EndOffset: end, LogAppendTime: model.NoTimestamp, StartOffset: log.StartOffset(),
		Duplicate: end == base,
	}, AcksAll)
	return pending, followers, errors.Join(failed, err)
}

// CheckTruncation returns ErrUnsafeTruncation, with the reason, if this replica's log cannot be truncated to offset.
// Retention, tiering and compaction cannot be undone, so none of them may have passed the offset.
//
// Nor may tiering or compaction have passed the start of a transaction that is open at the offset. For example, a
// transaction writes at 10 and commits at 30, and the log is compacted up to 15. Truncating to 20 would reopen the
// transaction, which may then be aborted, although its record at 10 has already replaced older values.
//
// If the cleaner is compacting this log, CheckTruncation waits until that pass ends.
func (m Mirror) CheckTruncation(offset model.Offset) error {
	return m.checkTruncation(offset, m.p.State().Remote.End)
}

// checkTruncation is CheckTruncation for a log whose records below tiered stay in the object store.
func (m Mirror) checkTruncation(offset, tiered model.Offset) error {
	p := m.p
	cleaned := p.log().Compactor().CleanedTo()
	if bound := p.log().Compactor().ChangedTo(); bound > cleaned {
		unrecorded, err := p.finalEnd(bound)
		if err != nil {
			return err
		}
		cleaned = max(cleaned, unrecorded)
	}
	o := p.Offsets()
	switch {
	case offset < o.Start:
		return fmt.Errorf("%w: %s has deleted its records below %d, and so those at %d", ErrUnsafeTruncation, p.name, o.Start, offset)
	case offset < tiered:
		return fmt.Errorf("%w: the records of %s from %d to %d are in the object store", ErrUnsafeTruncation, p.name, offset, tiered)
	case offset == o.Start: // no record stays, so none can have been replaced
		return nil
	case offset < cleaned:
		return fmt.Errorf("%w: %s is compacted up to %d, so records below %d may have been replaced by later ones",
			ErrUnsafeTruncation, p.name, cleaned, offset)
	case offset >= o.End || max(cleaned, tiered) <= o.Start:
		return nil
	}
	stable, err := p.log().StableAt(offset)
	if err == nil && max(stable, o.Start) < max(cleaned, tiered) {
		return fmt.Errorf("%w: the transaction of %s from %d on is open at %d, but is already compacted or in the object store",
			ErrUnsafeTruncation, p.name, stable, offset)
	}
	return err
}

// CheckReversal returns ErrUnsafeTruncation unless this partition of a former source can be truncated to offset, and
// then mirror the promoted cluster from there. stable is the result of StableAt. Unlike any other truncation, a reversal
// shortens the remote log, to stable.
//
// No transaction that is open at the offset may begin below the log start. Its records may have been deleted before they
// were copied. The promoted cluster then has no marker for the transaction, which would stay open here for ever.
func (m Mirror) CheckReversal(ctx context.Context, offset model.Offset) (stable model.Offset, _ error) {
	if err := m.checkTruncation(offset, 0); err != nil {
		return 0, err
	}
	stable, err := m.StableAt(ctx, offset)
	if err == nil && stable < min(offset, m.p.Offsets().Start) {
		return 0, fmt.Errorf("%w: the transaction of %s from %d on is open at %d, and its first records are deleted, so the other "+
			"cluster may never end it", ErrUnsafeTruncation, m.p.name, stable, offset)
	}
	return stable, err
}

// StableAt returns the last stable offset that the log had when it ended at offset.
//
// Below the local start the producers' state is gone. But a transaction that was open there has ended since, or its records would
// not be in the store. So its producer has a later batch, and StableAt reads back until it knows where these producers had begun.
func (m Mirror) StableAt(ctx context.Context, offset model.Offset) (model.Offset, error) {
	stable, err := m.p.log().StableAt(offset)
	o := m.p.Offsets() // second, since records may leave the disk meanwhile
	if offset <= o.Start || offset >= o.LocalStart {
		return stable, err
	}
	began := map[model.ProducerID]bool{} // with the sequence 0, or after a marker
	err = m.EachBatch(ctx, offset, o.End, func(b record.Batch) error {
		if _, seen := began[b.ProducerID()]; !seen && b.Attributes().Transactional() {
			began[b.ProducerID()] = b.BaseSequence() == 0
		}
		return nil
	})
	for to, window := offset, model.Offset(1000); err == nil && to > o.Start; to, window = to-window, 2*window {
		maps.DeleteFunc(began, func(_ model.ProducerID, known bool) bool { return known })
		if len(began) == 0 {
			break
		}
		open := record.OpenTransactions{}
		err = m.EachBatch(ctx, to-window, to, func(b record.Batch) error {
			if known, wanted := began[b.ProducerID()]; wanted {
				open.Add(b)
				began[b.ProducerID()] = known || b.Attributes().Control() || b.BaseSequence() == 0
			}
			return nil
		})
		for _, t := range open {
			stable = min(stable, max(t.First, o.Start))
		}
	}
	return stable, err
}

// EachBatch visits the leader's batches with offsets in [from, to), also those in the object store.
func (m Mirror) EachBatch(ctx context.Context, from, to model.Offset, visit func(record.Batch) error) error {
	r := Read{From: from, MaxBytes: 1 << 20, MinOneBatch: true, Isolation: ReadLogEnd, Epoch: m.p.State().LeaderEpoch, LastEpoch: model.NoLeaderEpoch}
	for {
		r.From = max(r.From, m.p.Offsets().Start)
		if r.From >= to {
			return nil
		}
		read, err := m.p.ReadWait(ctx, r)
		if err != nil || len(read.Batches) == 0 {
			return err
		}
		for b, rest, err := record.Split(read.Batches); err == nil; b, rest, err = record.Split(rest) {
			if b.BaseOffset() >= to {
				return nil
			}
			if err := visit(b); err != nil {
				return err
			}
			r.From = b.NextOffset()
		}
	}
}

// applyTruncation carries out a truncation that the metadata records (model.LogCut), if this node is the leader in the
// new placement and still has the invalidated records. If the truncation is below the start of this node's disk, any replica
// starts over there, since it cannot learn that from epochs.
func applyTruncation(p *Partition, to *transition) error {
	log, cut := p.log(), to.view.Cut
	before, local := log.EndOffset(), max(cut.Offset, to.start, to.Remote.LocalStart)
	var err error
	switch {
	case cut.Epoch > max(replicaLog{p}.LastEpoch(), 0) && log.StartOffset() > local:
		p.Eviction.ReleaseBelow(to.Remote.LocalStart)
		err = log.TruncateFullyAndStartAt(local)
	case replica.PlanCut(p.set.node, &to.view, replicaLog{p}):
		err = truncateMirrored(log, cut.Offset)
	default:
		return nil
	}
	if err != nil {
		return err
	}
	p.set.logger.Info("Truncated a mirrored log", "partition", p.name, "from", before, "to", log.EndOffset())
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.replica.CutDone()
	return nil
}

// truncateMirrored truncates a log. If no record stays, it also forgets the producers rather than reopen a transaction, since the
// source need not have its marker any more.
func truncateMirrored(log *storage.Log, to model.Offset) error {
	if start := log.StartOffset(); to == start {
		stable, err := log.StableAt(start)
		if err != nil {
			return err
		}
		if stable < start {
			return log.TruncateFullyAndStartAt(start)
		}
	}
	return log.TruncateTo(to)
}

// notifyTieredMirrors notifies the watchers of the mirrored, tiered partitions that this node leads. A new checkpoint
// may allow more of their records to be copied to the object store.
func (h *host) notifyTieredMirrors() {
	for p := range h.table.all() {
		if state := p.State(); state.Leading && state.ReadOnly() && p.Values().Remote.Enable {
			p.notify()
		}
	}
}

// SettledBelow returns the highest offset up to end at which the log has no open transaction, or else the log start offset.
func (m Mirror) SettledBelow(end model.Offset) (model.Offset, error) {
	for start := m.p.Offsets().Start; end > start; {
		stable, err := m.p.log().StableAt(end)
		if err != nil || stable == end {
			return end, err
		}
		end = max(stable, start)
	}
	return end, nil
}
