package storage

import (
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// AppendMirrored appends batches from another cluster's log on the partition's leader. The batches keep their offsets,
// gaps, producer ids and markers. Only their leader epoch is overwritten, in the caller's slice.
//
// As on a follower, framing, CRCs and order are checked, but the limits on size and timestamps are not.
//
// Crash points: those of Append and AppendFollower.
func (l *Log) AppendMirrored(batches []byte, epoch model.LeaderEpoch) (Appended, error) {
	if len(batches) == 0 {
		return Appended{}, fmt.Errorf("append to %s: no batch: %w", l.tp, ErrInvalidBatch)
	}
	if last, ok := l.LatestEpoch(); ok && epoch < last {
		return Appended{}, fmt.Errorf("append to %s in epoch %d after %d: %w", l.tp, epoch, last, ErrEpochBackwards)
	}
	for rest := batches; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err != nil {
			return Appended{}, fmt.Errorf("append to %s: %w", l.tp, err)
		}
		b.SetLeaderEpoch(epoch)
		rest = after
	}
	if err := l.reserveMirrored(batches); err != nil {
		return Appended{}, fmt.Errorf("append to %s: %w", l.tp, err)
	}
	base := record.Batch(batches).BaseOffset()
	before := l.EndOffset()
	if base > before {
		// The batches begin after a gap. Recovery rebuilds the leader epochs from the batches, and would attribute the
		// gap to the previous epoch. So if an epoch begins in the gap, MarkEpochs inserts an empty batch for it.
		if err := checkCRCs(batches); err != nil { // first, since MarkEpochs may replace a batch
			return Appended{}, fmt.Errorf("append to %s: %w", l.tp, err)
		}
		batches = l.MarkEpochs(before, batches)
	}
	end, err := l.appendNumbered(batches, false)
	if err != nil {
		return Appended{}, err
	}
	return Appended{
		BaseOffset: base, EndOffset: end, LogAppendTime: model.NoTimestamp, StartOffset: l.StartOffset(),
	}, nil
}
