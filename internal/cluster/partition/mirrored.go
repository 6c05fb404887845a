package partition

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Errors of mirrored topics (ADR 36).
var (
	// ErrMirrored: the topic follows its source, and only the mirror writes to it.
	ErrMirrored = errors.New("topic is read-only")
	// ErrHeld: the topic is changing sides, and nobody writes to it meanwhile.
	ErrHeld = errors.New("topic is read-only for the moment")
	// ErrWrongPhase: the mirror's operation does not fit the topic's phase on this node.
	ErrWrongPhase = errors.New("topic is in another phase of mirroring")
	// ErrUnsafeCut: the log cannot go back to an offset.
	ErrUnsafeCut = errors.New("log cannot be cut there")
)

// CheckWritable returns ErrMirrored or ErrHeld, with the remedy, unless a topic in this state takes writes. m may be nil.
func CheckWritable(topic string, m *meta.TopicMirror) error {
	switch {
	case m == nil || m.Phase == model.MirrorPromoted:
		return nil
	case m.Phase == model.MirrorHeld || m.Phase == model.MirrorClosed:
		return fmt.Errorf("%w: the mirror %s is handing %s over; if that lasts, see chronik mirror status %s", ErrHeld, m.Name, topic, m.Name)
	}
	return fmt.Errorf("%w: the mirror %s copies %s from another cluster; write there, or run chronik mirror promote %s",
		ErrMirrored, m.Name, topic, m.Name)
}

// ReadOnly reports whether only a mirror may write to the partition.
func (s *State) ReadOnly() bool { return s.Mirror != nil && s.Mirror.Phase != model.MirrorPromoted }

// checkPhase checks a mirror's append: this node leads in the epoch, the topic is in the phase, and a quorum can commit.
func (p *Partition) checkPhase(state *State, epoch model.LeaderEpoch, phase model.MirrorPhase) error {
	if err := state.checkLeader(epoch); err != nil {
		return err
	}
	if state.Mirror == nil || state.Mirror.Phase != phase {
		return fmt.Errorf("%s is not %s: %w", p.name, phase, ErrWrongPhase)
	}
	return p.checkAccepting(state, AcksAll)
}

// AppendMirrored appends whole batches of the source's log, while the topic is following; see storage.Log.AppendMirrored. They
// must begin at or after the log's end, unless the log is empty and the first one covers its start. Wait returns once they
// are committed; it need not be called. push may be nil.
func (p *Partition) AppendMirrored(batches []byte, epoch model.LeaderEpoch, push *Push) (Pending, error) {
	pending, followers, err := p.appendMirrored(batches, epoch)
	push.addOrSend(p.set, followers, len(batches))
	return pending, err
}

func (p *Partition) appendMirrored(batches []byte, epoch model.LeaderEpoch) (_ Pending, followers []model.NodeID, _ error) {
	p.role.RLock()
	defer p.role.RUnlock()
	state := p.state.Load()
	if err := p.checkPhase(state, epoch, model.MirrorFollowing); err != nil {
		return Pending{}, nil, err
	}
	if err := p.Full(); err != nil { // the disk's reserve is for metadata and offsets
		return Pending{}, nil, err
	}
	appended, err := p.log().AppendMirrored(batches, state.LeaderEpoch)
	if err != nil {
		return Pending{}, nil, err
	}
	return p.replicate(state, batches, appended, AcksAll)
}

// EndMirroredTransactions ends all open transactions, while the topic is held: it commits those of the given producers, and
// aborts the others. Wait returns once the whole log is committed, which then ends at EndOffset. It may be repeated.
func (p *Partition) EndMirroredTransactions(epoch model.LeaderEpoch, commit []model.ProducerID) (Pending, error) {
	pending, followers, err := p.endMirroredTransactions(epoch, commit)
	p.set.pushTo(followers)
	return pending, err
}

func (p *Partition) endMirroredTransactions(
	epoch model.LeaderEpoch, commit []model.ProducerID,
) (_ Pending, followers []model.NodeID, _ error) {
	p.role.Lock() // two calls must not end the same transaction
	defer p.role.Unlock()
	state, log := p.state.Load(), p.log()
	if err := p.checkPhase(state, epoch, model.MirrorHeld); err != nil {
		return Pending{}, nil, err
	}
	now, base := model.TimestampOf(time.Now()), log.EndOffset()
	var failed error
	for _, t := range log.OpenTransactions(nil) {
		m := record.Marker{
			Type: record.ControlAbort, Timestamp: now, ProducerID: t.Producer, ProducerEpoch: t.Epoch, CoordinatorEpoch: max(t.CoordinatorEpoch, 0),
		}
		if slices.Contains(commit, t.Producer) {
			m.Type = record.ControlCommit
		}
		how := storage.Append{LeaderEpoch: state.LeaderEpoch, Origin: storage.FromCoordinator, Now: now}
		if _, failed = log.Append(record.ControlBatch(m), how); failed != nil {
			break
		}
	}
	end := log.EndOffset()
	pending, followers, err := p.replicate(state, nil, storage.Appended{
		BaseOffset: base, EndOffset: end, LogAppendTime: model.NoTimestamp, StartOffset: log.StartOffset(), Duplicate: end == base, Rewritten: true,
	}, AcksAll)
	return pending, followers, errors.Join(failed, err)
}

// CheckCut returns ErrUnsafeCut, with the reason, if this replica would lack records below an offset after a cut there. It
// waits for a pass of the cleaner over this log.
func (p *Partition) CheckCut(offset model.Offset) error {
	cleaned := p.log().CleanedTo()
	o, remote := p.Offsets(), p.State().Remote
	switch {
	case offset < o.Start:
		return fmt.Errorf("%w: %s has deleted its records below %d, and so those at %d", ErrUnsafeCut, p.name, o.Start, offset)
	case offset < remote.End:
		return fmt.Errorf("%w: the records of %s from %d to %d are in the object store", ErrUnsafeCut, p.name, offset, remote.End)
	case offset < cleaned:
		return fmt.Errorf("%w: %s is compacted up to %d, so records below %d may be gone for the sake of later ones",
			ErrUnsafeCut, p.name, cleaned, offset)
	case offset >= o.End || max(cleaned, remote.End) <= o.Start:
		return nil
	}
	stable, err := p.log().StableAt(offset)
	if err == nil && max(stable, o.Start) < max(cleaned, remote.End) {
		return fmt.Errorf("%w: the transaction of %s from %d on is open at %d, and is compacted or in the object store as it has ended later",
			ErrUnsafeCut, p.name, stable, offset)
	}
	return err
}

// CheckReversal is CheckCut for a former source, which is to follow its promoted mirror from an offset on. That has no marker
// for a transaction whose records were deleted before they were copied, so the transaction would stay open for ever.
func (p *Partition) CheckReversal(offset model.Offset) error {
	if err := p.CheckCut(offset); err != nil {
		return err
	}
	stable, err := p.log().StableAt(offset)
	if err == nil && stable < min(offset, p.Offsets().Start) {
		return fmt.Errorf("%w: the transaction of %s from %d on is open at %d, and its first records are deleted, so the other "+
			"cluster may never end it", ErrUnsafeCut, p.name, stable, offset)
	}
	return err
}

// followCut truncates the records that the metadata voids, if this node is to lead; see replica.PlanCut. The caller holds role
// exclusively.
func (p *Partition) followCut(to *placement) error {
	if !replica.PlanCut(p.set.node, &to.view, replicaLog{p}) {
		return nil
	}
	log := p.log()
	before := log.EndOffset()
	if err := log.TruncateTo(to.view.Cut.Offset); err != nil {
		return err
	}
	p.set.logger.Info("Truncated a mirrored log", "partition", p.name, "from", before, "to", log.EndOffset())
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.durableEnd = log.DurableEnd()
	p.mu.replica.CutDone()
	return nil
}

// belowCheckpoint lowers an offset to where a failover would cut the log. Retention stays below that.
func (p *Partition) belowCheckpoint(offset model.Offset) model.Offset {
	if state := p.State(); state.ReadOnly() {
		if m := p.set.image.Load().Mirrors.ByName(state.Mirror.Name); m != nil {
			if _, end, ok := m.Checkpoint.Bounds(p.topic, p.name.Partition); ok {
				return min(offset, end)
			}
		}
	}
	return offset
}

// finalEnd lowers the last stable offset to what a failover would leave of it, since that may abort the transactions that are
// open at the checkpoint. The cleaner and the copier stay below it: they rely on how a transaction has ended.
func (p *Partition) finalEnd(stable model.Offset) (model.Offset, error) {
	end := p.belowCheckpoint(openEnd)
	if end == openEnd {
		return stable, nil
	}
	end, err := p.log().StableAt(end)
	return min(stable, end), err
}

// notifyTieredMirrors wakes the copier, which a new checkpoint may let go on.
func (s *Set) notifyTieredMirrors() {
	for p := range s.All() {
		if state := p.State(); state.Leading && state.ReadOnly() && p.Values().Remote.Enable {
			p.notify()
		}
	}
}

// sharedIDs returns the producer ids whose state in a promoted log may be that of the source's producers.
func (p *Partition) sharedIDs(state *State) storage.SharedIDs {
	return storage.SharedIDs{Below: p.set.image.Load().Mirrors.Producers().Earlier, End: state.Mirrored.End}
}
