package partition

import (
	"fmt"
	"math"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/cluster/tiering/policy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/storage"
)

// Values returns the topic's settings in force. They must not be changed.
func (p *Partition) Values() *settings.TopicValues { return p.values.Load() }

// CopyState returns what the partition's leader needs to decide on a copy to the object store, without the fields that
// only the copier knows. It returns ErrNotLeader unless this node leads in the given epoch.
func (p *Partition) CopyState(epoch model.LeaderEpoch, objectBytes int64) (policy.Log, error) {
	return onLog(p, func(log *storage.Log) (l policy.Log, err error) {
		o := p.Offsets()
		state := p.State() // after the offsets: the log gives up only what the state has as remote
		if !state.Leading || state.LeaderEpoch != epoch {
			return l, ErrNotLeader
		}
		stable, err := p.finalEnd(o.LastStable)
		if err != nil {
			return l, err
		}
		remote := state.Remote
		l = policy.Log{
			Remote: remote, Start: state.Start, LocalStart: o.LocalStart, Sealed: log.SegmentBase(stable), Stable: stable,
			Diverged: log.EndOffset() < remote.End || replica.Diverges(log, remote, remote.End),
		}
		l.RemovedTo, _ = log.RemovedTombstones()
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
func (p *Partition) Tiers() (policy.Tiers, error) {
	return onLog(p, func(log *storage.Log) (policy.Tiers, error) {
		o := p.Offsets()
		t := policy.Tiers{Remote: p.State().Remote, Start: o.Start, LocalStart: o.LocalStart, Committed: p.belowCheckpoint(o.HighWatermark)}
		spans, err := log.Spans()
		if err != nil {
			return t, err
		}
		for _, s := range spans {
			t.Segments = append(t.Segments, policy.Span(s))
		}
		t.UncopiedBytes, err = log.BytesBetween(t.Remote.End, math.MaxInt64)
		return t, err
	})
}

// ReadLocal is a tier.Source over the local log: it returns whole batches from [from, to), at least one, and the aborted
// transactions that have records in them. It checks no role, so the caller has to know that the records are committed.
// The caller also verifies the checksums, and passes a failure to ReportDamage.
func (p *Partition) ReadLocal(from, to model.Offset, maxBytes int, buf []byte) ([]byte, []storage.Aborted, model.Offset, error) {
	read, err := onLog(p, func(l *storage.Log) (storage.ReadResult, error) {
		return l.Read(storage.Read{From: from, To: to, MaxBytes: maxBytes, MinOneBatch: true, Committed: true, Sequential: true, Buffer: buf})
	})
	if err != nil {
		return nil, nil, from, fmt.Errorf("read %s at %d: %w", p.name, from, p.ReportDamage(err))
	}
	return read.Batches, read.Aborted, read.NextOffset, nil
}

// ReportDamage has this replica dropped if err says that its log is corrupt and there are other replicas. Then it returns
// ErrOffline, and otherwise err.
func (p *Partition) ReportDamage(err error) error {
	if !isDamage(err) {
		return err
	}
	return p.verifyRead(nil, 0, err)
}

// Epochs returns where the leader epochs of the local log begin.
func (p *Partition) Epochs() []model.EpochStart { return p.log().Epochs() }

// Removed says what the cleaner has removed. Two values are equal only if it has removed nothing in between.
type Removed struct {
	// End is the offset below which tombstones and transaction markers may be missing.
	End model.Offset

	count int64
	log   *storage.Log // the count starts again when the log moves to another directory
}

// RemovedTombstones returns what the cleaner has removed. The result changes before a read can miss something more.
func (p *Partition) RemovedTombstones() Removed {
	r := Removed{log: p.log()}
	r.End, r.count = r.log.RemovedTombstones()
	return r
}

// NoteCopied tells the cleaner how far a copy of the whole log has come. While that makes progress, the cleaner keeps the
// tombstones that it still needs, as it does for followers. Otherwise a long copy might have to start over for ever.
func (p *Partition) NoteCopied(end model.Offset) {
	p.log().KeepTombstones(end, time.Now().Add(p.set.options.LagMax))
}
