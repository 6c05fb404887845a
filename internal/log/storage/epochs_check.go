package storage

import (
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// A batch's CRC does not cover its leader epoch. Below the recovery point the manifest has the epochs too, but above it recovery has only
// the batches. A flipped bit shows there only if it makes the epochs go back, which it need not in the last batch. The log's owner knows
// more, and compares that after Open.

// CheckEpochAt returns a *CorruptError if the log has the record at an offset in another leader epoch than the one that is known.
// A batch without records does not count: `chronik log repair` writes one for lost offsets, whose epochs it cannot know.
func (l *Log) CheckEpochAt(offset model.Offset, known model.LeaderEpoch) error {
	epoch, ok := l.EpochAt(offset)
	if !ok || epoch == known {
		return nil
	}
	read, err := l.Read(Read{From: offset, To: l.EndOffset(), MinOneBatch: true})
	if err == nil && len(read.Batches) >= record.HeaderSize && record.Batch(read.Batches).Count() == 0 {
		return nil
	}
	return l.wrongEpoch(offset, fmt.Sprintf("leader epoch %d, and it was committed in %d", epoch, known))
}

// CheckLatestEpoch returns a *CorruptError if the log has a leader epoch that its partition has not reached. It takes that epoch out of
// the log's list, so that Close does not record it. `chronik log repair` then finds the batch, and corrects it by the list.
func (l *Log) CheckLatestEpoch(reached model.LeaderEpoch) error {
	l.write.Lock()
	defer l.write.Unlock()
	last, ok := l.epochs.latest()
	if !ok || last.epoch <= reached {
		return nil
	}
	instead := epochEntry{reached, last.start}
	if n := len(l.epochs); n > 1 && l.epochs[n-2].epoch <= reached {
		instead = l.epochs[n-2] // the epoch before goes on
	}
	l.assignEpoch(instead.epoch, instead.start)
	return l.wrongEpoch(last.start, fmt.Sprintf("leader epoch %d, and the partition has only reached %d", last.epoch, reached))
}

func (l *Log) wrongEpoch(offset model.Offset, reason string) error {
	segments := l.view().segments
	return &CorruptError{Path: segments[segmentFor(segments, offset)].logPath, Offset: offset, Reason: reason}
}
