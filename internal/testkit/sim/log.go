package sim

import (
	"bytes"
	"slices"
	"sort"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/storage"
)

// partitionLog is a partition's log on a simulated disk: the batches in the page cache, and how far they are synced.
// Batches are immutable once appended, so replicas share them.
type partitionLog struct {
	start   model.Offset
	batches []record.Batch
	epochs  storage.Epochs
	// synced is the end of what survives a power loss for certain.
	synced model.Offset

	// producers is the producer state. It is not durable, but rebuilt from the batches.
	producers *producers.Table
	// removed has the batches below start if keepsProducers is set. They stand for a producer snapshot.
	removed        []record.Batch
	keepsProducers bool
}

func newPartitionLog() *partitionLog {
	return &partitionLog{producers: producers.NewTable()}
}

// StartOffset implements replica.Log.
func (l *partitionLog) StartOffset() model.Offset { return l.start }

// EndOffset implements replica.Log.
func (l *partitionLog) EndOffset() model.Offset {
	if len(l.batches) == 0 {
		return l.start
	}
	return l.batches[len(l.batches)-1].NextOffset()
}

// LastEpoch implements replica.Log.
func (l *partitionLog) LastEpoch() model.LeaderEpoch { return l.epochs.Last() }

// RemovedTombstones implements replica.Log. The simulator removes no tombstones from logs.
func (l *partitionLog) RemovedTombstones() (model.Offset, int64) { return 0, 0 }
func (l *partitionLog) CompactedTo() model.Offset                { return 0 }

// EpochEnd implements replica.Log.
func (l *partitionLog) EpochEnd(e model.LeaderEpoch) (model.LeaderEpoch, model.Offset) {
	return l.epochs.EndOf(e, l.start, l.EndOffset())
}

// EpochAt implements replica.StartLog.
func (l *partitionLog) EpochAt(o model.Offset) (epoch model.LeaderEpoch, known bool) {
	for e, start := range l.epochs.All() {
		if start <= o {
			epoch, known = e, true
		}
	}
	return epoch, known
}

// appendLeader appends a copy of a client's batch with its offset and epoch set. The epoch's start is already recorded.
func (l *partitionLog) appendLeader(sent record.Batch, as storage.Append) record.Batch {
	b := record.Batch(bytes.Clone(sent))
	b.SetBaseOffset(l.EndOffset())
	b.SetLeaderEpoch(as.LeaderEpoch)
	l.add(b)
	l.producers.NoteAppended(b, &as)
	return b
}

// appendFollower appends a leader's batch as it is.
func (l *partitionLog) appendFollower(b record.Batch) {
	l.epochs.Begin(b.LeaderEpoch(), b.BaseOffset())
	l.add(b)
}

func (l *partitionLog) add(b record.Batch) {
	l.batches = append(l.batches, b)
	l.producers.Apply(b, 0)
}

// at returns the index of the first batch that begins at or after an offset.
func (l *partitionLog) at(o model.Offset) int {
	return sort.Search(len(l.batches), func(i int) bool { return l.batches[i].BaseOffset() >= o })
}

// from returns at most count batches, beginning at an offset.
func (l *partitionLog) from(o model.Offset, count int) []record.Batch {
	i := l.at(o)
	return l.batches[i:min(i+count, len(l.batches))]
}

// between returns the batches that begin in [from, to).
func (l *partitionLog) between(from, to model.Offset) []record.Batch {
	return l.batches[l.at(from):l.at(max(from, to))]
}

// truncate cuts the log and its leader epochs back to end.
func (l *partitionLog) truncate(end model.Offset) {
	l.batches = slices.Clone(l.batches[:l.at(end)])
	l.epochs.TruncateEnd(end)
	if len(l.batches) == 0 {
		l.start = min(l.start, end)
		l.removed = slices.DeleteFunc(slices.Clone(l.removed), func(b record.Batch) bool { return b.BaseOffset() >= end })
	}
	l.synced = min(l.synced, l.EndOffset())
	l.rebuild()
}

// startOver drops everything and begins at start, with the producers of the batches below it.
func (l *partitionLog) startOver(start model.Offset, removed []record.Batch) {
	l.removed = slices.Clip(removed)
	l.batches, l.epochs, l.start, l.synced = nil, storage.Epochs{}, start, start
	l.rebuild()
}

// advanceStart drops the batches below start.
func (l *partitionLog) advanceStart(start model.Offset) {
	if start <= l.start {
		return
	}
	i := l.at(start)
	if i > 0 && l.batches[i-1].NextOffset() > start {
		i-- // keep the batch that contains start
	}
	if l.keepsProducers {
		l.removed = append(l.removed, l.batches[:i]...)
	}
	l.start = start
	l.batches = slices.Clone(l.batches[i:])
	if len(l.batches) > 0 {
		l.start = l.batches[0].BaseOffset()
	}
	l.epochs.TruncateStart(l.start)
}

func (l *partitionLog) rebuild() {
	l.producers = producers.NewTable()
	for _, b := range slices.Concat(l.removed, l.batches) {
		l.producers.Apply(b, 0)
	}
}

// losePower keeps the synced batches and the first kept unsynced ones, and returns how many are lost. What survives is
// a prefix, because recovery truncates at the first torn batch.
func (l *partitionLog) losePower(kept int) (lost int) {
	unsynced := l.batches[l.at(l.synced):]
	kept = min(kept, len(unsynced))
	lost = len(unsynced) - kept
	if lost > 0 {
		l.truncate(unsynced[kept].BaseOffset())
	}
	return lost
}
