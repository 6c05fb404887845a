package storage

import (
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
)

// AdvanceStart moves the log's start up to an offset. It returns when that is durable: deleted
// records do not come back after a crash. RemoveBelowStart removes segments that are wholly below.
func (l *Log) AdvanceStart(start model.Offset) error {
	l.write.Lock()
	if err := l.checkStart(start); err != nil {
		l.write.Unlock()
		return err
	}
	points := &l.disk.points
	if start <= l.start && l.saved.raising == 0 && points.startsRaised.Load() == points.startsSaved.Load() {
		l.write.Unlock()
		return nil
	}
	return l.raiseStartAndUnlock(start)
}

// FollowStart is AdvanceStart for a start offset that comes from the metadata or the leader, who will repeat it after
// a crash. So it does not wait for the disk: the offset becomes durable with the next recovery point.
func (l *Log) FollowStart(start model.Offset) error {
	l.write.Lock()
	defer l.write.Unlock()
	if err := l.checkStart(start); err != nil {
		return err
	}
	l.raiseStartLazily(start)
	return nil
}

func (l *Log) checkStart(start model.Offset) error {
	if err := l.checkUsable(); err != nil {
		return err
	}
	if start > l.end {
		return fmt.Errorf("advance start of %s to %d, log ends at %d: %w", l.tp, start, l.end, ErrOffsetOutOfRange)
	}
	return nil
}

// raiseStartLazily moves the start up, and leaves its file to the next recovery point.
func (l *Log) raiseStartLazily(start model.Offset) {
	if start > l.start {
		l.raiseStart(start)
		l.disk.points.startsRaised.Add(1)
		signal(l.disk.advancing.wake)
	}
}

// raiseStartAndUnlock moves the start up, and returns when that is durable. The caller holds
// write, which is released: appends do not wait for the file.
func (l *Log) raiseStartAndUnlock(start model.Offset) error {
	l.raiseStart(start)
	l.saved.raising++
	l.write.Unlock()
	err := l.disk.writeStarts()
	l.write.Lock()
	l.saved.raising--
	l.write.Unlock()
	return err
}

// raiseStart moves the start, and removes epochs and transactions that ended before.
func (l *Log) raiseStart(start model.Offset) {
	if start <= l.start {
		return
	}
	epochs, changed := l.epochs.truncateStart(start)
	l.mu.Lock()
	l.start, l.epochs = start, epochs
	l.mu.Unlock()
	l.write.epochsDirty = l.write.epochsDirty || changed
	l.write.producers.DropEndedBelow(start)
	l.noteTransactions()
}

// RetentionStart returns the log start offset that retention.bytes and retention.ms call for: the base offset of the
// first segment to keep, but at least the current start and at most the high watermark. It changes nothing.
func (l *Log) RetentionStart(now model.Timestamp, highWatermark model.Offset) (model.Offset, error) {
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	l.write.Lock()
	err, list := l.checkUsable(), l.listSegments()
	l.write.Unlock()
	if err != nil {
		return 0, err
	}
	n, err := l.expired(&list, now, highWatermark)
	if err != nil {
		return 0, fmt.Errorf("retain %s: %w", l.tp, err)
	}
	if n == 0 {
		return list.start, nil
	}
	return max(list.start, list.endOf(n-1)), nil
}

// RemoveBelowStart removes the segments that are wholly below the log's start. Appends go on meanwhile.
func (l *Log) RemoveBelowStart() (Retained, error) { return l.RemoveBelow(l.StartOffset()) }

// RemoveBelow is RemoveBelowStart for a start that the caller has seen, and may have checked. The log's start may be higher by now.
//
// Crash points: before the first file is renamed, what remains is synced, with its name, and the
// start is in the log-start file and the manifest. A later crash may bring any of the
// files back, and recovery removes them.
func (l *Log) RemoveBelow(start model.Offset) (Retained, error) {
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	l.write.Lock()
	err, list := l.checkUsable(), l.listSegments()
	l.write.Unlock()
	if err != nil {
		return Retained{}, err
	}
	start = min(start, list.start)
	n := segmentFor(list.segments, start)
	if start == list.end && list.segments[n].base < list.end { // the active segment too: a new one takes its place
		if n, err = l.rollUnchanged(&list); err != nil {
			return Retained{}, err
		}
	}
	if n == 0 {
		return Retained{StartOffset: list.start}, nil
	}
	return l.dropOldest(n)
}

// segmentList is a log's segments at one moment, for retention and compaction. It stays valid while the caller holds
// maintenance: meanwhile segments are only added, and the last one grows.
type segmentList struct {
	segments    []*logSegment
	start, end  model.Offset
	cleanedTo   model.Offset
	newest      segment.TimeEntry // of the last segment
	activeSince time.Time         // when the last segment was first written
}

// listSegments lists the segments. The caller holds write, and maintenance for as long as it uses the
// result.
func (l *Log) listSegments() segmentList {
	active := l.active()
	l.mu.RLock()
	defer l.mu.RUnlock()
	return segmentList{
		segments: l.segments, start: l.start, end: l.end, cleanedTo: l.compactor.cleanedTo, newest: active.newest, activeSince: active.oldestWrite(),
	}
}

// endOf returns the end (exclusive) of segment i.
func (s *segmentList) endOf(i int) model.Offset { return segmentEnd(s.segments, i, s.end) }

// largestTimestamp returns the greatest timestamp in segment i.
func (s *segmentList) largestTimestamp(c *handleCache, i int) (segment.TimeEntry, error) {
	if i+1 < len(s.segments) {
		return s.segments[i].largestTimestamp(c)
	}
	return s.newest, nil
}

// rollUnchanged rolls the active segment, unless records were appended since s was taken. It returns the number of
// sealed segments.
func (l *Log) rollUnchanged(s *segmentList) (int, error) {
	l.write.Lock()
	defer l.write.Unlock()
	if l.end != s.end {
		return len(s.segments) - 1, nil
	}
	return len(s.segments), l.activeEnd.roll(l.end)
}

// expired returns how many of the oldest segments can be removed.
func (l *Log) expired(s *segmentList, now model.Timestamp, highWatermark model.Offset) (int, error) {
	c := l.config()
	excess := int64(-1)
	if c.Delete && c.RetentionBytes >= 0 {
		excess = -c.RetentionBytes
		for _, s := range s.segments {
			excess += s.size.Load()
		}
	}
	for i, seg := range s.segments {
		end := s.endOf(i)
		size := seg.size.Load()
		if end > highWatermark || size == 0 && i+1 == len(s.segments) {
			return i, nil
		}
		excess -= size
		if end <= s.start || c.Delete && c.RetentionBytes >= 0 && excess >= 0 {
			continue
		}
		aged, err := l.pastRetentionAge(s, i, now, c)
		if err != nil || !aged {
			return i, err
		}
	}
	return len(s.segments), nil
}

// pastRetentionAge reports whether the newest record of segment i is older than retention.ms.
func (l *Log) pastRetentionAge(s *segmentList, i int, now model.Timestamp, c *Config) (bool, error) {
	if !c.Delete || c.RetentionAge < 0 || c.RetentionAge == never {
		return false, nil
	}
	newest, err := l.newestWrite(s, i)
	return err == nil && now.Time().Sub(newest.Time()) > c.RetentionAge, err
}

// newestWrite returns the greatest timestamp in segment i. Without timestamps the file's modification time counts, as in
// Kafka.
func (l *Log) newestWrite(s *segmentList, i int) (model.Timestamp, error) {
	e, err := s.largestTimestamp(&l.disk.handles, i)
	if err != nil || e.Timestamp >= 0 {
		return e.Timestamp, err
	}
	info, err := l.fs.Stat(s.segments[i].logPath)
	return model.TimestampOf(info.ModTime), err
}

// dropOldest removes the first n segments; at least one stays. The caller holds maintenance.
func (l *Log) dropOldest(n int) (Retained, error) {
	l.syncing.Lock()
	err := l.syncAll()
	l.syncing.Unlock()
	if err != nil {
		return Retained{}, err
	}
	l.mu.RLock()
	gone, first := l.segments[:n], l.segments[n].base
	l.mu.RUnlock()
	if err := l.prepareFirstSnapshot(gone[0].base, first); err != nil {
		return Retained{}, l.disk.fail("sync producer snapshot", err)
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return Retained{}, l.disk.fail("sync directory", err)
	}
	l.write.Lock()
	if err := l.raiseStartAndUnlock(first); err != nil {
		return Retained{}, err
	}
	if err := l.saved.recordRemovalBelow(first); err != nil {
		return Retained{}, err
	}
	result := Retained{Segments: n, StartOffset: l.forgetOldest(n)}
	for _, s := range gone {
		result.Bytes += s.size.Load()
		if err := l.renameForDeletion(s); err != nil {
			return result, l.disk.fail("remove segment of "+l.tp.String(), err)
		}
	}
	if err := l.removeSnapshotsBelow(first); err != nil {
		return result, l.disk.fail("remove producer snapshots", err)
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return result, l.disk.fail("sync directory", err)
	}
	l.mu.Lock()
	l.removalUnsynced = false
	l.mu.Unlock()
	l.logger.Info("old segments removed", "tp", l.tp.String(), "segments", n, "bytes", result.Bytes, "start", result.StartOffset)
	return result, nil
}

// forgetOldest removes the first n segments from what readers and writers see, and returns the
// log's start.
func (l *Log) forgetOldest(n int) model.Offset {
	l.write.Lock()
	defer l.write.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.generation++
	l.segments = l.segments[n:]
	l.countSmallSegmentsLocked()
	l.removalUnsynced = true
	return l.start
}

// removeSnapshotsBelow removes the snapshots below an offset. It removes them from the writers'
// list first, so that appends need not wait for the files.
func (l *Log) removeSnapshotsBelow(first model.Offset) error {
	l.write.Lock()
	n, _ := slices.BinarySearch(l.write.snapshots, first)
	gone := slices.Clone(l.write.snapshots[:n])
	l.write.snapshots = slices.Delete(l.write.snapshots, 0, n)
	l.write.Unlock()
	for _, at := range gone {
		if err := removeIfExists(l.fs, l.snapshotPath(at)); err != nil {
			return err
		}
	}
	return nil
}
