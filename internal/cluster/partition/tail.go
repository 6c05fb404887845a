package partition

import (
	"math"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// LocalEpochAt returns the leader epoch of an offset of the local log, or model.NoLeaderEpoch.
func (p *Partition) LocalEpochAt(offset model.Offset) model.LeaderEpoch {
	log := p.log()
	if epoch, ok := log.EpochAt(offset); ok && offset < log.EndOffset() {
		return epoch
	}
	return model.NoLeaderEpoch
}

// BytesFrom returns the size of the local batches from an offset on.
func (p *Partition) BytesFrom(offset model.Offset) (int64, error) {
	return onLog(p, func(l *storage.Log) (int64, error) { return l.BytesBetween(offset, math.MaxInt64) })
}

// LacksTombstonesFrom reports whether the cleaner may have removed tombstones or transaction markers from an offset on. A
// log that is not compacted has lost none, although it may have gaps.
func (p *Partition) LacksTombstonesFrom(offset model.Offset) bool {
	return (p.Values().Compact || p.State().Remote.Compacted) && !p.HasRemoteOnly() && p.RemovedTombstones().End > offset
}

// SealedEnd returns where the active segment begins. The cleaner has looked at no record from there on.
func (p *Partition) SealedEnd() model.Offset { return p.log().SegmentBase(math.MaxInt64) }
