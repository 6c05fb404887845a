package partition

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// A copy is read back just before the local start passes it. A replica that removes its segments only later, since it was
// away or in doubt, cannot rely on that: the store may have lost objects meanwhile. Nothing of this is saved, because a
// log that was just opened counts as having been away.

// wasAway reports whether this node may hear late of a placement.
func (p *Partition) wasAway(prev *State, to *placement) bool {
	self := p.set.image.Load().Brokers.ByID(p.set.node)
	return prev.LeaderEpoch == model.NoLeaderEpoch || self == nil || self.Fenced || !slices.Contains(to.next.ISR, p.set.node)
}

// MissEviction records that the segments below a local start were not removed when it was committed.
func (p *Partition) MissEviction(localStart model.Offset) {
	for missed := p.missed.Load(); missed < int64(localStart); missed = p.missed.Load() {
		p.missed.CompareAndSwap(missed, int64(localStart))
	}
}

// Unconfirmed returns the offsets that have to be found in the store before the next ReleaseBelow, if there are any.
func (p *Partition) Unconfirmed() (from, to model.Offset, ok bool) {
	state, log := p.State(), p.log()
	to = log.EndOffset()
	if to > state.Remote.LocalStart {
		to = log.SegmentBase(state.Remote.LocalStart)
	}
	from, to = max(state.Start, log.SegmentBase(0)), min(to, model.Offset(p.missed.Load()))
	return from, to, from < to && p.AwaitsRelease()
}

// FirstSegment returns the offset at which the oldest segment begins.
func (p *Partition) FirstSegment() model.Offset { return p.log().SegmentBase(0) }

// ReadUnreleased is ReadLocal for segments below the local start. Their records may differ from the committed ones.
func (p *Partition) ReadUnreleased(from, to model.Offset, maxBytes int, buf []byte) ([]byte, []storage.Aborted, model.Offset, error) {
	read, err := onLog(p, func(l *storage.Log) (storage.ReadResult, error) {
		return l.Read(storage.Read{From: from, To: to, MaxBytes: maxBytes, MinOneBatch: true, Committed: true, BelowStart: true, Buffer: buf})
	})
	return read.Batches, read.Aborted, read.NextOffset, err
}

const onlyCopyMessage = "Set aside records that cannot be read from the object store; this may be their only copy"

// KeepUnreleased sets records below the local start aside, until an operator removes them.
func (p *Partition) KeepUnreleased(from, to model.Offset) error {
	a, ok, err := p.log().CopyRangeAside(from, to, storage.AsideDiverged)
	if ok {
		p.set.logger.Warn(onlyCopyMessage, "partition", p.name, "from", from, "to", to, "dir", a.Path)
	}
	return err
}

// SetUnconfirmedAside sets the Unconfirmed records aside, until the store can be asked for them.
func (p *Partition) SetUnconfirmedAside() error {
	_, to, ok := p.Unconfirmed()
	if !ok {
		return nil
	}
	// An object that begins below the log start can only be put back whole.
	e := storage.Evicted{Topic: p.TopicID(), Partition: p.name.Partition, From: p.FirstSegment(), To: to}
	a, ok, err := p.log().CopyUnconfirmedAside(e)
	if ok {
		p.set.logger.Info("Set old records aside until the object store confirms their copy", "partition", p.name, "from", e.From, "to", to,
			"dir", a.Path)
	}
	return err
}

// unknownStartWait limits a follower's wait for a start that the metadata may never have, as that of a repaired leader.
const unknownStartWait = 30 * time.Second

// delayStartOverLocked reports whether a follower has to keep its log for now, although its leader's begins at start. A
// node that was paused may hear from the leader first, and only the metadata tells deleted records from evicted ones.
func (p *Partition) delayStartOverLocked(start model.Offset, now time.Time) bool {
	if p.StartOverAwaitsRelease() {
		return true
	}
	state := p.State()
	known := max(state.Start, state.Remote.LocalStart, p.log().StartOffset())
	if p.set.options.Bucket == nil || !p.set.startsInMetadata.Load() || min(start, p.log().EndOffset()) <= known {
		return false
	}
	if p.mu.unknownStart != start {
		p.mu.unknownStart, p.mu.unknownSince = start, now
	}
	return now.Sub(p.mu.unknownSince) < unknownStartWait
}
