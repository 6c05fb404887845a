package storage

import (
	"bytes"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// A segment's index entries below the recovery point are synced. After a power loss anything
// may follow them, mostly zeros, which pass for an entry with a small offset. So recovery reads each index
// from its beginning, and keeps only entries that can follow the one before. It does not sync what it cuts off:
// until the next recovery point does, the next recovery would cut it off again.

// scanStart returns where to start reading in a segment: at the last index entry below r.begin. If the segment is not
// trusted, its indexes are cut off there and written again.
func (r *recovery) scanStart(s *logSegment, size int64) (position int64, next model.Offset, err error) {
	l := r.log
	if s.indexesSynced {
		if r.begin > s.base {
			f := lazyFile{cache: &l.disk.handles}
			defer f.release()
			position, err = segment.OffsetIndex(s.offsets.snapshot(&f)).Lookup(r.begin - 1)
		}
		return position, s.base, err
	}
	if err := l.unshareIndexes(s); err != nil {
		return 0, 0, err
	}
	last, err := r.lastValidEntry(s, size)
	if err != nil {
		return 0, 0, err
	}
	if err := s.offsets.truncate(l.fs, last.entries, false); err != nil {
		return 0, 0, r.failed("cut index of "+s.logPath, err)
	}
	if err := r.truncateTimeIndex(s, last.offset+1); err != nil {
		return 0, 0, r.failed("cut time index of "+s.logPath, err)
	}
	if err := r.truncateTxnIndex(s); err != nil {
		return 0, 0, r.failed("cut transaction index of "+s.logPath, err)
	}
	s.newest = s.times.last
	return last.position, s.base, nil
}

// lastValidEntry is the last valid entry of an offset index.
type validEntry struct {
	entries  int // number of entries up to and including it
	position int64
	offset   model.Offset // of the last record of the batch at position
}

// lastValidEntry returns the last entry of the offset index with an offset below r.begin that, like all before it, is in
// ascending order.
func (r *recovery) lastValidEntry(s *logSegment, size int64) (validEntry, error) {
	last := validEntry{offset: s.base - 1, position: 0}
	if r.begin <= s.base {
		return last, nil
	}
	_, err := r.countValidEntries(s.offsets.path, segment.OffsetEntrySize, s.offsets.count(), func(data []byte) bool {
		e := segment.DecodeOffsetEntry(data, s.base)
		if e.Offset <= last.offset || e.Position <= last.position || e.Position >= size || e.Offset >= r.begin {
			return false
		}
		last = validEntry{entries: last.entries + 1, position: e.Position, offset: e.Offset}
		return true
	})
	return last, err
}

// truncateTimeIndex truncates the time index to its valid entries with an offset below end.
func (r *recovery) truncateTimeIndex(s *logSegment, end model.Offset) error {
	last := segment.NoTimeEntry(s.base)
	n, err := r.countValidEntries(s.times.path, segment.TimeEntrySize, s.times.count(), func(data []byte) bool {
		e := segment.DecodeTimeEntry(data, s.base)
		if e.Timestamp <= last.Timestamp || e.Offset < last.Offset || e.Offset >= end {
			return false
		}
		last = e
		return true
	})
	if err != nil {
		return err
	}
	s.times.last = last
	return s.times.truncate(r.log.fs, n, false)
}

// truncateTxnIndex keeps the valid entries of the transaction index whose marker is below r.begin. Releases before 0.4
// left zeroed entries in place and appended after them, so an invalid entry does not end the index.
func (r *recovery) truncateTxnIndex(s *logSegment) error {
	l, x := r.log, &s.aborted
	if x.count.Load() == 0 {
		return nil
	}
	data, err := readFile(l.fs, x.path)
	if err != nil {
		return err
	}
	var valid []byte
	for rest, next := data, s.base; len(rest) >= segment.TxnEntrySize; rest = rest[segment.TxnEntrySize:] {
		a, err := segment.DecodeTxnEntry(rest)
		if err == nil && !a.IsZeroed() && next <= a.Last && a.Last < r.begin {
			valid, next = append(valid, rest[:segment.TxnEntrySize]...), a.Last+1
		}
	}
	n := len(valid) / segment.TxnEntrySize
	if bytes.HasPrefix(data, valid) {
		return x.keep(l.fs, &l.disk.handles, n)
	}
	x.count.Store(int64(n))
	l.disk.handles.forget(x.path)
	return vfs.WriteFileAtomically(l.fs, x.path, valid)
}

// countValidEntries returns how many of an index file's count entries precede the first invalid one.
func (r *recovery) countValidEntries(path string, entrySize, count int, valid func(entry []byte) bool) (int, error) {
	if count == 0 {
		return 0, nil
	}
	data, err := readFile(r.log.fs, path)
	if err != nil {
		return 0, err
	}
	n := 0
	for n < min(count, len(data)/entrySize) && valid(data[n*entrySize:][:entrySize]) {
		n++
	}
	return n, nil
}
