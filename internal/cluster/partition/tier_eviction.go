package partition

import (
	"context"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
)

// A copy is read back just before the local start passes it. A replica that removes its segments only later, since it was
// away or in doubt, cannot rely on that: the store may have lost objects meanwhile. Nothing of this is saved, because a
// log that was just opened counts as having been away.

// Eviction knows which of a replica's segments below its start may be removed. Those that are not deleted go only once the object
// store is known to have them.
type Eviction struct {
	p *Partition
	// released is the local start up to which this node may remove segments; see ReleaseBelow.
	released atomic.Int64
	// missed is the last local start that this node has not followed at once; see Unconfirmed.
	missed atomic.Int64
	// unknownStart is a leader's log start that the metadata has lacked since unknownSince; see delaysStartOverLocked. Partition.mu
	// guards both.
	unknownStart model.Offset
	unknownSince time.Time
}

// noteMissedEviction calls MissEviction if the local start has advanced, and this node may hear of that late.
func noteMissedEviction(p *Partition, to *transition) error {
	if to.Remote.LocalStart <= to.prev.Remote.LocalStart {
		return nil
	}
	self := p.set.image.Load().Brokers.ByID(p.set.node)
	if to.prev.LeaderEpoch == model.NoLeaderEpoch || self == nil || self.Fenced || !slices.Contains(to.next.ISR, p.set.node) {
		p.Eviction.MissEviction(to.Remote.LocalStart)
	}
	return nil
}

// MissEviction records that the segments below a local start were not removed when it was committed.
func (e *Eviction) MissEviction(localStart model.Offset) {
	for missed := e.missed.Load(); missed < int64(localStart); missed = e.missed.Load() {
		e.missed.CompareAndSwap(missed, int64(localStart))
	}
}

// Unconfirmed returns the offsets that have to be found in the store before the next ReleaseBelow, if there are any.
func (e *Eviction) Unconfirmed() (from, to model.Offset, ok bool) {
	state, log := e.p.State(), e.p.log()
	to = log.EndOffset()
	if to > state.Remote.LocalStart {
		to = log.SegmentBase(state.Remote.LocalStart)
	}
	from, to = max(state.Start, log.SegmentBase(0)), min(to, model.Offset(e.missed.Load()))
	return from, to, from < to && e.AwaitsRelease()
}

// FirstSegment returns the offset at which the oldest segment begins.
func (e *Eviction) FirstSegment() model.Offset { return e.p.log().SegmentBase(0) }

// ReadUnreleased is ReadLocal for segments below the local start. Their records may differ from the committed ones.
func (e *Eviction) ReadUnreleased(from, to model.Offset, maxBytes int, buf []byte) ([]byte, []storage.Aborted, model.Offset, error) {
	read, err := onLog(e.p, func(l *storage.Log) (storage.ReadResult, error) {
		return l.Read(storage.Read{From: from, To: to, MaxBytes: maxBytes, MinOneBatch: true, Committed: true, BelowStart: true, Buffer: buf})
	})
	return read.Batches, read.Aborted, read.NextOffset, err
}

const onlyCopyMessage = "Set aside records that cannot be read from the object store; this may be their only copy"

// KeepUnreleased sets records below the local start aside, until an operator removes them.
func (e *Eviction) KeepUnreleased(from, to model.Offset) error {
	a, ok, err := e.p.log().CopyRangeAside(from, to, storage.AsideDiverged)
	if ok {
		e.p.set.logger.Warn(onlyCopyMessage, "partition", e.p.name, "from", from, "to", to, "dir", a.Path)
	}
	return err
}

// SetUnconfirmedAside sets the Unconfirmed records aside, until the store can be asked for them.
func (e *Eviction) SetUnconfirmedAside() error {
	p := e.p
	_, to, ok := e.Unconfirmed()
	if !ok {
		return nil
	}
	// An object that begins below the log start can only be put back whole.
	evicted := storage.Evicted{Topic: p.TopicID(), Partition: p.name.Partition, From: e.FirstSegment(), To: to}
	a, ok, err := p.log().CopyUnconfirmedAside(evicted)
	if ok {
		p.set.logger.Info("Set old records aside until the object store confirms their copy", "partition", p.name, "from", evicted.From, "to", to,
			"dir", a.Path)
	}
	return err
}

// AwaitsRelease reports whether the local start has passed records that are neither deleted nor released.
func (e *Eviction) AwaitsRelease() bool {
	state := e.p.State()
	return state.Remote.LocalStart > max(state.Start, model.Offset(e.released.Load()))
}

// StartOverAwaitsRelease reports whether the log ends below the local start, and has records that are not released. Such
// a replica cannot follow its leader without removing them.
func (e *Eviction) StartOverAwaitsRelease() bool {
	state, log := e.p.State(), e.p.log()
	end := log.EndOffset()
	return end < state.Remote.LocalStart && end > max(state.Start, log.SegmentBase(0), model.Offset(e.released.Load()))
}

// ReleaseBelow allows the removal of the segments below a local start. This node must have confirmed its object store.
func (e *Eviction) ReleaseBelow(localStart model.Offset) { e.released.Store(int64(localStart)) }

// Evictions has new local starts.
type Evictions map[*Partition]model.Offset

// EvictCopied makes room on the disks that are low on space: whatever local retention says, it removes the segments that
// are in the object store. It seals active segments that are copied in part, so that a later call can remove those.
// evict advances the local starts whose copies it can confirm. EvictCopied returns how many local starts have advanced.
func (r *Retention) EvictCopied(ctx context.Context, evict func(Evictions)) (evicted int) {
	short := r.dirs.lowOnSpace()
	if len(short) == 0 {
		return 0
	}
	candidates := make(map[*Partition]model.Offset) // with their local starts
	wanted := make(Evictions)
	for p := range r.table.all() {
		if ctx.Err() != nil {
			return 0
		}
		remote, log, values := p.State().Remote, p.log(), p.Values()
		// With remote.log.delete.on.disable the remote log may be about to go, and all that is evicted with it.
		if !remote.Exists() || remote.Compacted || values.Compact || values.Remote.Discard ||
			!slices.Contains(short, p.dir.Load()) {
			continue
		}
		if log.SegmentBase(math.MaxInt64) < remote.End {
			p.logRetentionFailure(log.Seal())
			p.notify() // the rest of a sealed segment is copied at once
		}
		start := log.SegmentBase(remote.End)
		if start > max(remote.LocalStart, log.StartOffset()) {
			wanted[p] = start
		}
		candidates[p] = remote.LocalStart
	}
	evict(wanted)
	for p, before := range candidates {
		if ctx.Err() == nil {
			p.RemoveBelowStart()
		}
		if p.State().Remote.LocalStart > before {
			evicted++
		}
	}
	for _, d := range short {
		d.Disk.RemoveDeleted()
	}
	return evicted
}

// AdvanceLocalStarts has the controller commit local starts. The partitions' states show which it has taken.
func (r *Retention) AdvanceLocalStarts(ctx context.Context, starts Evictions) error {
	changes := make([]controller.LocalStartChange, 0, len(starts))
	for p, start := range starts {
		changes = append(changes, controller.LocalStartChange{Topic: p.topic, Partition: p.name.Partition, LocalStart: start})
	}
	ctx, cancel := context.WithTimeout(ctx, confirmWait)
	defer cancel()
	for some := range slices.Chunk(changes, startsAtOnce) {
		if _, err := r.options.Metadata.Submit(ctx, controller.AdvanceLocalStarts{Changes: some}); err != nil {
			return err
		}
	}
	return nil
}

// Unconfirmed returns the evicted records that wait for the object store to confirm them.
func (r *Asides) Unconfirmed() []storage.Aside {
	return slices.DeleteFunc(r.all(), func(a storage.Aside) bool { return a.Kind != storage.AsideUnconfirmed })
}

// Remove removes one of Unconfirmed.
func (r *Asides) Remove(a storage.Aside) error {
	err := a.Remove()
	if err == nil {
		r.logger.Info("Removed records that were set aside; the object store has them, or they are deleted", "dir", a.Path)
	}
	return err
}

// Keep keeps one of Unconfirmed until an operator removes it.
func (r *Asides) Keep(a storage.Aside) error {
	kept, err := a.KeepForEver()
	if err == nil {
		r.logger.Warn(onlyCopyMessage, "partition", a.Of, "from", a.Evicted.From, "to", a.Evicted.To, "dir", kept.Path)
	}
	return err
}
