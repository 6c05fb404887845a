package storage

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/segment"
)

// Append adds batches as the partition's leader. It validates them. For a retry of an idempotent producer (proveRetry) it
// returns the original offsets. It writes offsets and the leader epoch into the headers in place (the CRC does not
// cover them), writes the bytes to the file or its write buffer, and queues the log for a sync. Batches are encoded again only if
// compression.type or the timestamp type requires it.
//
// Several batches are appended all or none. They can be read when Append returns, and are durable
// when Options.Durable has reported EndOffset. That report may come before Append has returned. The top of commit.go tells
// what happens in between. The slice is not kept.
func (l *Log) Append(batches []byte, a Append) (Appended, error) {
	c := l.config()
	a.Now = nowOr(a.Now)
	batches, err := l.validate(batches, c, a) // without a lock: it may decompress, and other appends need not wait for that
	if err != nil {
		l.logIfTooLarge(err, a.Now)
		return Appended{}, fmt.Errorf("append to %s: %w", l.tp, err)
	}
	appended, original, err := l.appendIfNew(batches, a, c)
	if original == nil {
		return appended, err
	}
	if b := record.Batch(batches); a.Origin == producers.FromClient {
		switch *original, err = l.proveRetry(b, *original, &a, c); {
		case errors.Is(err, errNewRecords):
			appended, _, err = l.appendIfNew(b.WithoutProducer(), a, c)
			return appended, err
		case err != nil:
			return Appended{}, fmt.Errorf("append to %s: %w", l.tp, err)
		}
	}
	if !c.LogAppendTime {
		original.Timestamp = model.NoTimestamp
	}
	return Appended{
		BaseOffset: original.Base, EndOffset: original.End, LogAppendTime: original.Timestamp, StartOffset: l.StartOffset(), Duplicate: true,
	}, nil
}

// appendIfNew writes validated batches, unless the log has a batch with their sequence numbers, or their marker. It returns that instead.
func (l *Log) appendIfNew(batches []byte, a Append, c *Config) (Appended, *producers.Original, error) {
	l.write.Lock()
	defer l.write.Unlock()
	if err := l.checkUsable(); err != nil {
		return Appended{}, nil, err
	}
	// Replicas find where their logs diverge by leader epochs, which works only if those never go back.
	if last, ok := l.epochs.latest(); ok && a.LeaderEpoch < last.epoch {
		return Appended{}, nil, fmt.Errorf("append to %s in epoch %d after %d: %w", l.tp, a.LeaderEpoch, last.epoch, ErrEpochBackwards)
	}
	switch original, err := l.write.producers.Check(batches, &a, l.end); {
	case producers.IsUnverified(err):
		return Appended{}, nil, err
	case err != nil:
		return Appended{}, nil, fmt.Errorf("append to %s: %w", l.tp, err)
	case original != nil:
		return Appended{}, original, nil
	}
	logAppendTime := model.NoTimestamp
	if c.LogAppendTime {
		logAppendTime = a.Now
	}
	l.isFollower.Store(false)
	base, sent := l.end, record.Batch(batches)
	if lost := l.write.producers.LostMarker(batches, &a); lost != nil {
		l.logger.Warn("A transaction has no end marker although its producer has begun another: it is aborted. "+
			"Its marker was lost, as by an unclean election",
			"tp", l.tp.String(), "producer", lost.ProducerID(), "epoch", lost.ProducerEpoch())
		batches = slices.Concat(lost, batches)
		base++
	}
	assignOffsets(batches, l.end, a.LeaderEpoch, logAppendTime)
	r, err := nextRun(batches, math.MaxInt64, 0)
	if err != nil {
		return Appended{}, nil, err
	}
	if len(r.batches) < len(batches) { // too many offsets for one segment, and two writes would not be all or none
		return Appended{}, nil, fmt.Errorf("append to %s: %w", l.tp, ErrRecordListTooLarge)
	}
	if err := l.addRun(r, a.Now); err != nil {
		return Appended{}, nil, err
	}
	l.write.producers.NoteAppended(sent, &a)
	return Appended{BaseOffset: base, EndOffset: l.end, LogAppendTime: logAppendTime, StartOffset: l.start}, nil, nil
}

// batchRun is a sequence of batches that go to one segment in one write.
type batchRun struct {
	batches    []byte
	base, last model.Offset // inclusive
	newest     model.Timestamp
}

// nextRun returns as many of the batches as fit into a segment, by bytes, offsets and timestamps, but at least one. An age of 0
// does not limit the timestamps.
//
// The age matters to a replica that catches up on a quiet log, and gets weeks of records at once. In one segment, the oldest of
// them would stay until retention.ms has passed for the newest.
func nextRun(batches []byte, limit int64, age time.Duration) (batchRun, error) {
	var r batchRun
	var first model.Timestamp
	for rest := batches; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err != nil {
			return batchRun{}, err
		}
		n := len(batches) - len(after)
		if len(r.batches) == 0 {
			r.base, r.newest, first = b.BaseOffset(), b.MaxTimestamp(), b.MaxTimestamp()
		} else if int64(n) > limit || b.LastOffset()-r.base > segment.RelativeOffsetMax ||
			age > 0 && first >= 0 && int64(b.MaxTimestamp()-first) > age.Milliseconds() {
			break
		}
		r.batches, r.last, r.newest = batches[:n], b.LastOffset(), max(r.newest, b.MaxTimestamp())
		rest = after
	}
	return r, nil
}

// assignOffsets assigns offsets and the leader epoch to the batches, in place. LogAppendTime changes bytes that the CRC
// covers, so then the CRC is recomputed.
func assignOffsets(batches []byte, base model.Offset, epoch model.LeaderEpoch, logAppendTime model.Timestamp) {
	for rest := batches; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err != nil {
			panic(fmt.Sprintf("storage: batches were split before: %v", err))
		}
		b.SetBaseOffset(base)
		b.SetLeaderEpoch(epoch)
		if logAppendTime != model.NoTimestamp {
			b.SetLogAppendTime(logAppendTime)
		}
		base, rest = b.NextOffset(), after
	}
}

// addRun writes batches that have their offsets to the active segment, or to a new one if they do not fit, and makes
// them readable. They are already validated, so only the disk can fail.
//
// The order matters. The write comes first, since a full disk may refuse it, and then nothing else has to be undone. publish
// comes last, so that a reader who sees the new end also finds the records' index entries and transactions.
func (l *Log) addRun(r batchRun, now model.Timestamp) error {
	if err := l.activeEnd.needFile(); err != nil {
		return err
	}
	if err := l.activeEnd.checkPlaceIfDue(now); err != nil {
		return err
	}
	s, err := l.activeEnd.segmentForAppend(r, now)
	if err != nil {
		return err
	}
	at := s.size.Load()
	path := l.activeEnd.choosePath(len(r.batches), now)
	if err := l.activeEnd.write(s, r, at, path); err != nil {
		return l.activeEnd.takeBack(s, at, err)
	}
	for rest := r.batches; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err != nil {
			panic(fmt.Sprintf("storage: batches were split before: %v", err))
		}
		if err := l.addBatch(s, b, at, now); err != nil {
			return err
		}
		at, rest = at+int64(len(b)), after
	}
	l.noteTransactions()
	l.publish(s, r, path != bypassing, now)
	return nil
}

// addBatch updates indexes, epochs and producers for a batch that is written. An acknowledgement waits for none of their files:
// recovery derives all three from the batches above the recovery point.
func (l *Log) addBatch(s *logSegment, b record.Batch, position int64, now model.Timestamp) error {
	if err := s.add(l.fs, b, position, l.config().IndexIntervalBytes); err != nil {
		return l.disk.fail("write index of "+s.logPath, err)
	}
	if last, ok := l.epochs.latest(); !ok || b.LeaderEpoch() != last.epoch {
		l.assignEpoch(b.LeaderEpoch(), b.BaseOffset())
	}
	aborted, ok := l.write.producers.Apply(b, now)
	if !ok {
		return nil
	}
	if err := s.aborted.add(l.fs, aborted); err != nil {
		return l.disk.fail("write transaction index", err)
	}
	return nil
}
