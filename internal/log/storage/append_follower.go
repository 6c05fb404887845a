package storage

import (
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// errStartInBatch says that the log is empty, and its start lies inside the first batch to append.
var errStartInBatch = errors.New("the log's start is inside the batch")

// AppendFollower appends batches that already have the leader's offsets. They must continue the log at its end. The
// leader has validated their records, so only framing and CRCs are checked here.
//
// DeleteRecords may have put the start inside a batch. An empty log takes that batch whole: its first
// segment then begins with the batch, and its start stays.
func (l *Log) AppendFollower(batches []byte) (model.Offset, error) {
	return l.appendNumbered(batches, true)
}

func checkCRCs(batches []byte) error {
	for rest := batches; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err == nil {
			err = b.CheckCRC()
		}
		if err != nil {
			return err
		}
		rest = after
	}
	return nil
}

// appendNumbered appends batches that have their offsets and epochs: as a follower, or as the leader of a mirrored log.
func (l *Log) appendNumbered(batches []byte, follower bool) (model.Offset, error) {
	if err := checkCRCs(batches); err != nil {
		return model.NoOffset, fmt.Errorf("append to %s: %w", l.tp, err)
	}
	l.write.Lock()
	end, err := l.appendChecked(batches, follower)
	l.write.Unlock()
	if errors.Is(err, errStartInBatch) {
		return l.appendAroundStart(batches, follower)
	}
	return end, err
}

// appendAroundStart resets an empty log to the base offset of the first batch, appends, and restores the log start
// offset.
//
// Crash points: either an empty log without epochs remains, which the leader tells to start over again; or the batch
// with a start offset that is too low, which the metadata and the leader raise again.
func (l *Log) appendAroundStart(batches []byte, follower bool) (model.Offset, error) {
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	l.write.Lock()
	defer l.write.Unlock()
	if end, err := l.appendChecked(batches, follower); !errors.Is(err, errStartInBatch) {
		return end, err // the log has changed meanwhile
	}
	start := l.start
	if err := l.startOver(record.Batch(batches).BaseOffset(), l.write.producers); err != nil {
		return model.NoOffset, err
	}
	end, err := l.appendChecked(batches, follower)
	if err == nil {
		l.raiseStartLazily(start)
	}
	return end, err
}

// appendChecked appends batches whose CRCs are checked. The caller holds write.
func (l *Log) appendChecked(batches []byte, follower bool) (model.Offset, error) {
	if err := l.checkUsable(); err != nil {
		return model.NoOffset, err
	}
	compactedTo, err := l.checkContinues(batches)
	if err != nil {
		return model.NoOffset, fmt.Errorf("append to %s: %w", l.tp, err)
	}
	l.isFollower.Store(follower)
	now := nowOr(0)
	if compactedTo > 0 {
		if err := l.compactor.noteCompactedCopy(compactedTo, follower); err != nil {
			return model.NoOffset, err
		}
	}
	c := l.config()
	for rest := batches; len(rest) > 0; {
		r, err := nextRun(rest, c.SegmentBytes, c.SegmentAge)
		if err != nil {
			return model.NoOffset, err
		}
		if err := l.addRun(r, now); err != nil {
			return model.NoOffset, err
		}
		rest = rest[len(r.batches):]
	}
	if compactedTo > 0 {
		// The leader has removed the last batches of producers that had expired. Their older batches must
		// not bring them back with a sequence number that is out of date.
		l.write.producers.Expire(now, l.config().ProducerIDExpiration)
		if hasFiller(batches) {
			l.saveLost()
		}
	}
	l.write.producers.ExpireIfDoubled(now, l.producerExpiry())
	return l.end, nil
}

// checkContinues checks that offsets ascend from the end of the log and epochs do not go back.
// Gaps are allowed: a leader whose log is compacted, or once was, has them. The replication
// protocol makes sure that no batch is missing (replica.Message).
//
// It returns the offset below which compaction has removed something from the batches, or 0.
func (l *Log) checkContinues(batches []byte) (compactedTo model.Offset, err error) {
	want := l.end
	epoch, _ := l.epochs.at(l.end - 1) // ignores an epoch that begins at the end, since it has no records
	epoch = max(epoch, 0)
	for rest := batches; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err != nil {
			return 0, err
		}
		switch {
		case b.LastOffsetDelta() < 0:
			return 0, fmt.Errorf("batch at %d has a last offset delta of %d: %w", b.BaseOffset(), b.LastOffsetDelta(), record.ErrCorrupt)
		case want == l.start && 0 <= b.BaseOffset() && b.BaseOffset() < want && want < b.NextOffset():
			return 0, errStartInBatch
		case b.BaseOffset() < want:
			return 0, fmt.Errorf("batch at %d, log ends at %d: %w", b.BaseOffset(), want, ErrOffsetGap)
		case b.LeaderEpoch() < epoch:
			return 0, fmt.Errorf("batch at %d has epoch %d after %d: %w", b.BaseOffset(), b.LeaderEpoch(), epoch, ErrEpochBackwards)
		}
		if _, _, err := b.Marker(); err != nil { // so that replay cannot fail
			return 0, err
		}
		compactedTo = max(compactedTo, compactedEnd(want, b))
		want, epoch, rest = b.NextOffset(), b.LeaderEpoch(), after
	}
	return compactedTo, nil
}
