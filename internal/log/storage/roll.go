package storage

import (
	"hash/fnv"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
)

// segmentForAppend returns the segment for a run of batches: the last one, or a new one if
// segment.bytes, segment.ms, the index or the 31 bits of a relative offset are used up.
func (ae *activeEnd) segmentForAppend(r batchRun, now model.Timestamp) (*logSegment, error) {
	l := ae.log
	s, c := l.active(), l.config()
	used := s.size.Load()
	if used == 0 && r.last-s.base <= segment.RelativeOffsetMax {
		if !s.inheritsAge || ae.pastSegmentAge(s, r.newest, now, c) {
			s.age, s.inheritsAge = newAge(now.Time()), false
		}
		return s, nil
	}
	if used+int64(len(r.batches)) > c.SegmentBytes || r.last-s.base > segment.RelativeOffsetMax ||
		(s.indexFull(c.IndexBytes) || ae.pastSegmentAge(s, r.newest, now, c)) && ae.mayRollEarly(s, now.Time(), c) {
		// The new segment begins where the last one ends, also if compaction has left a gap before the batches:
		// recovery takes a gap between segments for a lost end.
		base := l.end
		if r.last-base > segment.RelativeOffsetMax {
			base = r.base
		}
		if err := ae.roll(base); err != nil {
			return nil, err
		}
	}
	s = l.active()
	if s.size.Load() == 0 {
		s.age = newAge(now.Time())
	}
	return s, nil
}

// pastSegmentAge reports whether segment.ms has passed since the first batch, by the batches' timestamps if
// they have any.
func (ae *activeEnd) pastSegmentAge(s *logSegment, newest, now model.Timestamp, c *Config) bool {
	if c.SegmentAge <= 0 || c.SegmentAge == never {
		return false
	}
	age := c.SegmentAge - ae.jitter(s.base, c)
	if c.Compact && c.MaxCompactionLag > 0 {
		age = min(age, c.MaxCompactionLag) // otherwise the cleaner could not meet max.compaction.lag.ms
	}
	// A first batch from the future would keep the segment open. If the clock was ahead, so is created.
	if s.firstTimestamp > model.TimestampOf(now.Time().Add(time.Hour)) && now.Time().Sub(s.created).Abs() > age {
		return true
	}
	if s.firstTimestamp >= 0 && newest >= 0 {
		return newest.Time().Sub(s.firstTimestamp.Time()) > age
	}
	return now.Time().Sub(s.created) > age
}

// jitter returns a segment's part of segment.jitter.ms, so that partitions created together do
// not all roll together. It is always the same for a segment.
func (ae *activeEnd) jitter(base model.Offset, c *Config) time.Duration {
	if c.SegmentJitter <= 0 {
		return 0
	}
	h := fnv.New64a()
	h.Write([]byte(segmentPath(ae.log.dir, base)))
	return time.Duration(h.Sum64()>>1) % min(c.SegmentJitter, c.SegmentAge)
}

// roll seals the last segment and begins another at base. Unless open files are short, it syncs none: the next group commit
// includes the sealed file and the new name, and reports nothing as durable before both are.
//
// Crash points: (1) After the indexes are written, before the new file exists: the segment is
// still the last one. (2) After the new file exists: it is empty, or has records that were not
// acknowledged. (3) Torn indexes or snapshot: they are above the recovery point, and are rebuilt,
// or dropped because of their CRC.
func (ae *activeEnd) roll(base model.Offset) error {
	l := ae.log
	old := l.active()
	if old.base == base { // the segment is empty, so it can be the new one
		return nil
	}
	if err := ae.needFile(); err != nil {
		return err
	}
	if err := ae.makeRoomToRoll(); err != nil {
		return err
	}
	if err := ae.syncFirstSegmentName(); err != nil {
		return l.disk.fail("sync directory", err)
	}
	old.gaps.coverGapBefore(base)
	if err := old.seal(l.fs); err != nil {
		return l.disk.fail("write index of "+old.logPath, err)
	}
	if err := ae.trim(old); err != nil {
		return l.disk.fail("trim "+old.logPath, err)
	}
	if err := l.writeSnapshot(base); err != nil {
		return l.disk.fail("write producer snapshot", err)
	}
	next, err := ae.createSegment(base)
	if err != nil {
		return l.disk.fail("create segment", err)
	}
	l.mu.Lock()
	l.segments = append(l.segments[:len(l.segments):len(l.segments)], next)
	l.sealedDirty = append(l.sealedDirty, old.file)
	l.dirDirty = true
	old.file = nil // sealedDirty has the handle now
	l.countSmallSegmentsLocked()
	behind := len(l.sealedDirty) > 1
	l.mu.Unlock()
	ae.noteTrimmed(false)
	if !l.saved.rollQueued.Swap(true) {
		l.disk.rolled.add(l)
	}
	if behind { // flush.ms or flush.messages must not keep ever more files open
		l.requestSync()
	}
	return nil
}

// syncFirstSegmentName is for a new log that rolls before its first commit. If a power loss kept only the second segment's name,
// recovery would take that for the log's start, and the replica would never get the records before.
func (ae *activeEnd) syncFirstSegmentName() error {
	l := ae.log
	l.mu.RLock()
	unsynced := len(l.segments) == 1 && (l.dirDirty || l.dirSyncing)
	l.mu.RUnlock()
	if !unsynced {
		return nil
	}
	return l.fs.SyncDir(l.dir)
}

// createSegment makes the files of an empty segment.
func (ae *activeEnd) createSegment(base model.Offset) (*logSegment, error) {
	l := ae.log
	s := newSegment(l.dir, base)
	for _, name := range s.fileNames()[1:] { // an earlier segment with this base may have left some
		if err := removeIfExists(l.fs, name); err != nil {
			return nil, err
		}
		l.disk.handles.forget(name)
	}
	f, err := l.fs.Create(s.logPath)
	if err != nil {
		return nil, err
	}
	l.disk.handles.forget(s.logPath)
	f.NoReadAhead()
	s.file = ae.writeHandle(f)
	return s, nil
}
