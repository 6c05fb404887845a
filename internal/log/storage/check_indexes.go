package storage

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// indexFaults says which of a segment's index files are not as they were written.
type indexFaults struct {
	positions bool // the offset or the time index; they are built together
	aborted   bool
}

// CheckIndexes compares the index files of the sealed segment at base with their checksums, and rebuilds those that differ, which
// reads the segment. It does nothing if there is no such segment, or if no recovery point covers that yet.
func (l *Log) CheckIndexes(base model.Offset) (rebuilt bool, err error) {
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	l.write.Lock()
	segments, snapshots, err := l.segments, slices.Clone(l.write.snapshots), l.checkUsable()
	l.write.Unlock()
	i := segmentFor(segments, base)
	if err != nil || segments[i].base != base || segments[i].record == nil {
		return false, err
	}
	return l.checkIndexesLocked(segments[:i+1], snapshots)
}

// checkIndexesLocked is CheckIndexes for the last of the segments, which has a record. The caller holds maintenance.
func (l *Log) checkIndexesLocked(segments []*logSegment, snapshots []model.Offset) (rebuilt bool, err error) {
	s := segments[len(segments)-1]
	var sizes segmentSizes
	for path, size := range map[string]*int64{s.offsets.path: &sizes.offsets, s.times.path: &sizes.times, s.aborted.path: &sizes.aborted} {
		info, err := l.fs.Stat(path)
		if err != nil && !isNotExist(err) {
			return false, err
		}
		*size = info.Size
	}
	faults, err := l.compareIndexes(s, s.record, sizes, false)
	if err != nil {
		return false, err
	}
	if rebuilt = faults != (indexFaults{}); rebuilt {
		l.logger.Warn("index files are missing or damaged, and are rebuilt", "tp", l.tp.String(), "segment", s.logPath)
		if err := l.rebuildIndexes(segments, snapshots, faults, func(int64) {}); err != nil {
			return false, err
		}
	}
	s.unverified.Store(nil)
	l.findLastBatch(s)
	if rebuilt || !s.record.Times.known() || s.record.Last != s.last { // files from before there were manifests are taken as they are
		return rebuilt, l.saved.recordSealed(s)
	}
	return false, nil
}

// verifyIndexes is CheckIndexes for a segment whose indexes the start has not read. The caller holds no lock.
func (l *Log) verifyIndexes(s *logSegment) error {
	if s.unverified.Load() == nil {
		return nil
	}
	_, err := l.CheckIndexes(s.base)
	return err
}

// checkedAborted returns the aborted transactions of the last of the segments, after comparing their index with the manifest. It is
// for the cleaner, which destroys records by them. A sealed segment's damaged index is rebuilt. The caller holds maintenance.
func (l *Log) checkedAborted(segments []*logSegment) ([]segment.TxnEntry, error) {
	s := segments[len(segments)-1]
	want := l.saved.manifest.find(s.base)
	if want == nil || want.Aborted.Bytes <= 0 {
		return s.aborted.all(&l.disk.handles)
	}
	found, err := fileSum{}.extend(l.fs, s.aborted.path, want.Aborted.Bytes)
	switch {
	case err != nil && !isNotExist(err) && !errors.Is(err, io.EOF):
		return nil, err
	case found == want.Aborted:
	case s.record == nil:
		return nil, corruptFile(s.aborted.path, "its checksum is wrong; a restart rebuilds it")
	default:
		l.write.Lock()
		snapshots := slices.Clone(l.write.snapshots)
		l.write.Unlock()
		if _, err := l.checkIndexesLocked(segments, snapshots); err != nil {
			return nil, err
		}
	}
	return s.aborted.all(&l.disk.handles)
}

// lastTimeEntry returns the last entry of the time index, which for a sealed segment has its greatest timestamp.
func (s *logSegment) lastTimeEntry(c *handleCache) (segment.TimeEntry, error) {
	if recorded := s.unverified.Load(); recorded != nil {
		return *recorded, nil
	}
	e, err := s.times.newest(c)
	return e, asDamage(s, err)
}

// compareIndexes compares index files of these sizes with a record. With bySize it reads only the transaction index.
func (l *Log) compareIndexes(s *logSegment, want *segmentRecord, sizes segmentSizes, bySize bool) (indexFaults, error) {
	var failures []error
	differs := func(path string, size int64, sum fileSum, read bool) bool {
		switch {
		case !sum.known():
			return false
		case size < sum.Bytes, size > sum.Bytes && want.State == segmentSealed:
			return true
		case !read:
			return false
		}
		found, err := fileSum{}.extend(l.fs, path, sum.Bytes)
		failures = append(failures, err)
		return found != sum
	}
	faults := indexFaults{
		positions: differs(s.offsets.path, sizes.offsets, want.Offsets, !bySize) || differs(s.times.path, sizes.times, want.Times, !bySize),
		aborted:   differs(s.aborted.path, sizes.aborted, want.Aborted, true),
	}
	return faults, errors.Join(failures...)
}

// rebuildIndexes replaces the faulty indexes of the last of the segments, which is sealed. read is called with the size of each
// batch. The caller holds maintenance, or is recovery.
//
// Crash points: each file is the old or the new one, and the manifest may not match either. Then it is rebuilt again.
func (l *Log) rebuildIndexes(segments []*logSegment, snapshots []model.Offset, faults indexFaults, read func(int64)) error {
	s := segments[len(segments)-1]
	if faults.positions {
		offsets, times, err := l.buildIndexes(s, read)
		if err != nil {
			return err
		}
		err = errors.Join(
			l.replaceIndex(s.offsets.path, offsets, func() { s.offsets.reset(len(offsets) / segment.OffsetEntrySize) }),
			l.replaceIndex(s.times.path, times, func() { s.times.reset(len(times) / segment.TimeEntrySize) }))
		if err != nil {
			return err
		}
		s.newest, s.times.last = segment.NoTimeEntry(s.base), segment.NoTimeEntry(s.base) // read again on demand
	}
	if !faults.aborted {
		return nil
	}
	aborted, err := l.buildTxnIndex(segments, snapshots, read)
	if err != nil {
		return err
	}
	return l.replaceIndex(s.aborted.path, aborted, func() { s.aborted.count.Store(int64(len(aborted) / segment.TxnEntrySize)) })
}

// replaceIndex durably replaces an index file. counted is called together with the rename, so that reads in progress start again.
func (l *Log) replaceIndex(path string, entries []byte, counted func()) error {
	err := vfs.WriteFile(l.fs, path+tempSuffix, entries)
	if err == nil {
		err = syncFile(l.fs, path+tempSuffix)
	}
	if err != nil {
		return l.disk.copyFailed("write "+path, err)
	}
	l.mu.Lock()
	l.generation++
	err = l.fs.Rename(path+tempSuffix, path)
	l.disk.handles.forget(path)
	counted()
	l.mu.Unlock()
	if err == nil {
		err = l.fs.SyncDir(l.dir)
	}
	if err != nil {
		return l.disk.fail("replace "+path, err)
	}
	return nil
}

// buildIndexes returns the content of a sealed segment's offset and time index.
func (l *Log) buildIndexes(s *logSegment, read func(int64)) (offsets, times []byte, err error) {
	built, interval := newSegment(l.dir, s.base), l.config().IndexIntervalBytes
	err = l.eachBatch(s, read, func(b record.Batch, position int64) { built.index(b, position, interval) })
	built.times.maybeAdd(built.newest)
	return built.offsets.mu.unwritten, built.times.mu.unwritten, err
}

// buildTxnIndex returns the content of the last segment's transaction index. It replays the log from the newest snapshot before
// that, which usually is at its base.
func (l *Log) buildTxnIndex(segments []*logSegment, snapshots []model.Offset, read func(int64)) (entries []byte, err error) {
	last, now := segments[len(segments)-1], nowOr(0)
	table, from, err := l.readSnapshotAmong(snapshots, segments[0].base, last.base)
	if err != nil {
		return nil, err
	}
	for _, s := range segments[segmentFor(segments, from):] {
		err := l.eachBatch(s, read, func(b record.Batch, _ int64) {
			if b.BaseOffset() < from {
				return
			}
			if aborted, ok := table.Apply(b, now); ok && s == last {
				entries = append(entries, aborted.Encode()...)
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return entries, nil
}

// eachBatch reads and checks a sealed segment. Of a large batch it passes only the header.
func (l *Log) eachBatch(s *logSegment, read func(int64), visit func(b record.Batch, position int64)) (err error) {
	f, err := l.fs.Open(s.logPath)
	if err != nil {
		return asDamage(s, err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	buf := checkBuffers.Get().(*[segment.ScanBufferBytes]byte)
	defer checkBuffers.Put(buf)
	s.noteFromDisk(s.size.Load())
	scan := segment.Scanner{File: f, Size: s.size.Load(), CheckCRC: true, NextOffset: s.base, Buffer: buf[:]}
	for {
		at := scan.Position
		b, err := scan.Next()
		if err != nil {
			return scanError(s, &scan, err)
		}
		if b == nil {
			return nil
		}
		visit(b, at)
		read(scan.Position - at)
	}
}

// scanError turns a scan's error into a CorruptError, unless it is a shortage.
func scanError(s *logSegment, scan *segment.Scanner, err error) error {
	if !errors.Is(err, segment.ErrInvalid) {
		return asDamage(s, fmt.Errorf("check %s: %w", s.logPath, err))
	}
	return &CorruptError{Path: s.logPath, Position: scan.Position, Offset: scan.NextOffset, Reason: err.Error()}
}
