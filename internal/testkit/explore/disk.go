package explore

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// entry is a record in a log. Its value is unique, which exposes a leader that writes one offset twice in an epoch.
type entry struct {
	epoch model.LeaderEpoch
	value uint8
}

// diskLog is a log that starts at offset 0. Clones share its slices, so they are copied on write.
type diskLog struct {
	entries []entry
	epochs  storage.Epochs
	// synced is the end of what survives a loss of power for certain.
	synced model.Offset
}

// StartOffset implements replica.Log.
func (l *diskLog) StartOffset() model.Offset { return 0 }

// EndOffset implements replica.Log.
func (l *diskLog) EndOffset() model.Offset { return model.Offset(len(l.entries)) }

// LastEpoch implements replica.Log.
func (l *diskLog) LastEpoch() model.LeaderEpoch { return l.epochs.Last() }

// RemovedTombstones implements replica.Log. Nothing is compacted.
func (l *diskLog) RemovedTombstones() (model.Offset, int64) { return 0, 0 }
func (l *diskLog) CompactedTo() model.Offset                { return 0 }

// EpochEnd implements replica.Log.
func (l *diskLog) EpochEnd(e model.LeaderEpoch) (model.LeaderEpoch, model.Offset) {
	return l.epochs.EndOf(e, 0, l.EndOffset())
}

func (l *diskLog) append(e entry) {
	l.epochs.Begin(e.epoch, l.EndOffset())
	l.entries = append(slices.Clip(l.entries), e)
}

// truncate cuts the log and its leader epochs back to end.
func (l *diskLog) truncate(end model.Offset) {
	l.entries = l.entries[:min(end, l.EndOffset())]
	l.epochs.TruncateEnd(end)
	l.synced = min(l.synced, l.EndOffset())
}
