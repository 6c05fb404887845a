package partition

import (
	"fmt"
	"math"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// Source is a partition's local log as those see it that copy it elsewhere: tiering, restore points and mirrors.
type Source struct{ p *Partition }

// Source returns the partition's Source.
func (p *Partition) Source() Source { return Source{p} }

// CopyState returns what the partition's leader needs to decide on a copy to the object store, without the fields that
// only the copier knows. It returns ErrNotLeader unless this node leads in the given epoch.
func (c Source) CopyState(epoch model.LeaderEpoch, objectBytes int64) (tierpolicy.Log, error) {
	return onLog(c.p, func(log *storage.Log) (l tierpolicy.Log, err error) {
		o := c.p.Offsets()
		state := c.p.State() // after the offsets: the log gives up only what the state has as remote
		if !state.Leading || state.LeaderEpoch != epoch {
			return l, ErrNotLeader
		}
		stable, err := c.p.finalEnd(o.LastStable)
		if err != nil {
			return l, err
		}
		remote := state.Remote
		l = tierpolicy.Log{
			Remote: remote, Start: state.Start, LocalStart: o.LocalStart, Sealed: log.SegmentBase(stable), Stable: stable,
			Diverged: log.EndOffset() < remote.End || replica.Diverges(log, remote, remote.End),
		}
		l.RemovedTo, _ = log.Compactor().RemovedTombstones()
		if l.WaitingBytes, err = log.BytesBetween(l.From(), math.MaxInt64); err == nil && l.WaitingBytes >= objectBytes {
			l.WaitingBytes, err = log.BytesBetween(l.From(), l.Stable)
		}
		if err == nil && remote.Compacted {
			l.CopiedBytes, err = log.BytesBetween(l.Start, remote.End)
		}
		return l, err
	})
}

// Tiers returns what retention needs to know about the log in both tiers.
func (c Source) Tiers() (tierpolicy.Tiers, error) {
	return onLog(c.p, func(log *storage.Log) (tierpolicy.Tiers, error) {
		o := c.p.Offsets()
		t := tierpolicy.Tiers{Remote: c.p.State().Remote, Start: o.Start, LocalStart: o.LocalStart, Committed: min(o.HighWatermark, c.p.limits().keptFrom)}
		spans, err := log.Spans()
		if err != nil {
			return t, err
		}
		for _, s := range spans {
			t.Segments = append(t.Segments, tierpolicy.Span(s))
		}
		t.UncopiedBytes, err = log.BytesBetween(t.Remote.End, math.MaxInt64)
		return t, err
	})
}

// ReadLocal is a tier.Source over the local log: it returns whole batches from [from, to), at least one, and the aborted
// transactions that have records in them. It checks no role, so the caller has to know that the records are committed.
func (c Source) ReadLocal(from, to model.Offset, maxBytes int, buf []byte) ([]byte, []storage.Aborted, model.Offset, error) {
	read, err := onLog(c.p, func(l *storage.Log) (storage.ReadResult, error) {
		return l.Read(storage.Read{
			From: from, To: to, MaxBytes: maxBytes, MinOneBatch: true, Committed: true, Verify: true, Sequential: true, Buffer: buf,
		})
	})
	if err != nil {
		return nil, nil, from, fmt.Errorf("read %s at %d: %w", c.p.name, from, c.p.ReportDamage(err))
	}
	return read.Batches, read.Aborted, read.NextOffset, nil
}

// Epochs returns where the leader epochs of the local log begin.
func (c Source) Epochs() []model.EpochStart { return c.p.log().Epochs() }

// Removed says what the cleaner has removed. Two values are equal only if it has removed nothing in between.
type Removed struct {
	// End is the offset below which tombstones and transaction markers may be missing.
	End model.Offset

	count int64
	log   *storage.Log // the count starts again when the log moves to another directory
}

// RemovedTombstones returns what the cleaner has removed. The result changes before a read can miss something more.
func (c Source) RemovedTombstones() Removed {
	r := Removed{log: c.p.log()}
	r.End, r.count = r.log.Compactor().RemovedTombstones()
	return r
}

// NoteCopied tells the cleaner how far a copy of the whole log has come. While that makes progress, the cleaner keeps the
// tombstones that it still needs, as it does for followers. Otherwise a long copy might have to start over for ever.
func (c Source) NoteCopied(end model.Offset) {
	c.p.log().Compactor().KeepTombstones(end, time.Now().Add(c.p.set.options.LagMax))
}

// LocalEpochAt returns the leader epoch of an offset of the local log, or model.NoLeaderEpoch.
func (c Source) LocalEpochAt(offset model.Offset) model.LeaderEpoch {
	log := c.p.log()
	if epoch, ok := log.EpochAt(offset); ok && offset < log.EndOffset() {
		return epoch
	}
	return model.NoLeaderEpoch
}

// BytesFrom returns the size of the local batches from an offset on.
func (c Source) BytesFrom(offset model.Offset) (int64, error) {
	return onLog(c.p, func(l *storage.Log) (int64, error) { return l.BytesBetween(offset, math.MaxInt64) })
}

// LacksTombstonesFrom reports whether the cleaner may have removed tombstones or transaction markers from an offset on. A
// log that is not compacted has lost none, although it may have gaps.
func (c Source) LacksTombstonesFrom(offset model.Offset) bool {
	return (c.p.Values().Compact || c.p.State().Remote.Compacted) && !c.p.HasRemoteOnly() && c.RemovedTombstones().End > offset
}

// SealedEnd returns where the active segment begins. The cleaner has looked at no record from there on.
func (c Source) SealedEnd() model.Offset { return c.p.log().SegmentBase(math.MaxInt64) }
