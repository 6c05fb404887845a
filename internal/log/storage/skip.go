package storage

import (
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
)

// SkippedOffsets is how many offsets are left out after a log has lost its end, and nobody knows where that was.
const SkippedOffsets = 1_000_000_000

// SkipOffsets durably appends a batch without records that takes SkippedOffsets, so that no new record gets the offset of a lost
// one. Consumers pass over it.
func (l *Log) SkipOffsets(epoch model.LeaderEpoch) error {
	l.write.Lock()
	defer l.write.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	now, last := nowOr(0), l.end+SkippedOffsets-1
	batch := EmptyBatch(l.end, last+1, epoch)
	batch.SetCreateTime(now)
	if err := l.addRun(batchRun{batches: batch, base: l.end, last: last, newest: now}, now); err != nil {
		return fmt.Errorf("skip the offsets of lost records in %s: %w", l.tp, err)
	}
	return l.syncUnlessClosed()
}
