package storage

import (
	"errors"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
)

// load replays the log from the newest producer snapshot at or below the
// recovery point, and checks what is above the point.
func (r *recovery) load() error {
	l := r.log
	if err := r.loadProducers(); err != nil {
		return err
	}
	l.epochs, _ = r.epochs.truncateEnd(r.epochsFrom())
	l.end = l.segments[0].base
	for i := r.firstSegment(); i < len(l.segments); i++ {
		s := l.segments[i]
		if i > 0 && !r.accepting && s.base > l.end && s.base > max(r.checkedPoint(), l.start) {
			// The segment before ends too early: what is here was written later.
			// (Below the start, RemoveBelowStart may have removed any of the segments.)
			return r.finish(i)
		}
		if err := r.snapshotAt(s.base, i); err != nil {
			return err
		}
		torn, err := r.recoverSegment(i)
		if err != nil {
			return err
		}
		if torn {
			return r.finish(i + 1)
		}
	}
	return r.finish(len(l.segments))
}

// epochsFrom returns the offset from which leader epochs are taken from the batches. Below the recovery point
// the file is better: compaction may have removed the first batch of an epoch.
func (r *recovery) epochsFrom() model.Offset {
	if r.fromStart {
		return r.begin
	}
	return max(r.begin, r.point)
}

// outdatedFileLacks reports whether the file of leader epochs may be an old copy, and ends before an epoch.
func (r *recovery) outdatedFileLacks(epoch model.LeaderEpoch) bool {
	last, ok := r.log.epochs.latest()
	return r.expected.outdated != nil && (!ok || epoch > last.epoch)
}

// firstSegment returns the segment that has r.begin, or the one before if that ends there and is not trusted.
func (r *recovery) firstSegment() int {
	i := segmentFor(r.log.segments, r.begin)
	if i > 0 && !r.isTrusted(i-1) {
		i--
	}
	return i
}

// loadProducers loads a snapshot. One at or below the log's start is good even above the recovery
// point: everything below the start was durable, and may no longer be there to be read. But if
// leader epochs have to be found in the records, all records are needed.
func (r *recovery) loadProducers() (err error) {
	l := r.log
	first := l.segments[0].base
	r.begin = max(first, r.checkedPoint())
	r.begin = min(r.begin, r.replayFrom)
	if r.fromStart {
		r.begin = first
	}
	l.write.producers, r.from, err = l.loadSnapshot(first, max(r.begin, l.start))
	if err != nil {
		return r.failed("load producer snapshots", err)
	}
	r.begin = min(r.begin, r.from)
	return nil
}

// snapshotAt writes the producer snapshot at a segment's base again if the crash has lost it.
// Truncation and retention need it.
func (r *recovery) snapshotAt(base model.Offset, i int) error {
	l := r.log
	if i == 0 || base < r.from || slices.Contains(l.write.snapshots, base) {
		return nil
	}
	l.noteSnapshot(base)
	if err := l.writeSnapshotUnsynced(base, l.write.producers.Snapshot()); err != nil {
		return r.failed("write producer snapshot", err)
	}
	return nil
}

// recoverSegment replays and checks one segment. torn is set if its end was cut off.
func (r *recovery) recoverSegment(i int) (torn bool, err error) {
	l := r.log
	s := l.segments[i]
	if damage := s.damage.Load(); damage != nil { // no later producer snapshot is left
		return false, damage.cause
	}
	if err := l.activeEnd.openSegment(s); err != nil {
		return false, r.failed("open segment", err)
	}
	size, err := s.file.Size()
	if err != nil {
		return false, err
	}
	position, next, err := r.scanStart(s, size)
	if err != nil {
		return false, err
	}
	trusted := r.isTrusted(i)
	if !trusted {
		r.found.SegmentsChecked++
		if err := s.readFirst(s.file, size); err != nil {
			return false, asDamage(s, err)
		}
	}
	scan := segment.Scanner{
		File: s.file, Size: size, Buffer: r.buf, Gaps: r.gapRules(i, position), Position: position, NextOffset: next, Epoch: r.epoch,
	}
	doubtfulFrom, stopped, err := r.scan(s, &scan, trusted)
	if err != nil {
		return false, err
	}
	r.epoch, l.end = scan.Epoch, max(scan.NextOffset, s.base)
	s.size.Store(scan.Position)
	r.dropOverlapping(i)
	if stopped != nil {
		torn, err = r.truncateTornEnd(s, &scan, stopped)
	}
	if err == nil {
		err = r.rewrite(s, doubtfulFrom)
	}
	if err == nil {
		err = r.finishSegment(i, trusted)
	}
	return torn, err
}

// dropOverlapping takes out the segments that begin inside segment i, which has been read. They are from before a truncation.
func (r *recovery) dropOverlapping(i int) {
	l := r.log
	for !r.accepting && i+1 < len(l.segments) && r.point <= l.segments[i+1].base && l.segments[i+1].base < l.end && r.expected.manifest != nil {
		r.superseded = append(r.superseded, l.segments[i+1].base)
		l.segments = slices.Delete(l.segments, i+1, i+2)
	}
}

// gapRules returns the rules for a segment: its batches are below the next segment, and a log
// that is neither compacted nor the copy of a compacted one has no gap at its end. It may have gaps
// elsewhere, if it was once compacted.
func (r *recovery) gapRules(i int, position int64) segment.GapRules {
	segments := r.log.segments
	g := segment.GapRules{
		Check: true, Adjacent: position == 0, Synced: r.checkedPoint(), End: segments[i].base + segment.RelativeOffsetMax + 1,
	}
	g.AllowAtEnd = r.accepting || r.log.config().Compact || r.log.compactor.removal.saved.Load() > 0
	if i+1 < len(segments) {
		g.End, g.AllowAtEnd = segments[i+1].base, true
	}
	return g
}

// scan reads batches up to the end or to the first bad one. Those from the position doubtfulFrom on are not known to be on the disk.
func (r *recovery) scan(s *logSegment, scan *segment.Scanner, trusted bool) (doubtfulFrom int64, stopped, err error) {
	for doubtfulFrom = scan.Position; ; {
		at, next, adjacent := scan.Position, scan.NextOffset, scan.Gaps.Adjacent
		scan.CheckCRC = scan.NextOffset >= r.checkedPoint()
		b, err := scan.Next()
		switch {
		case errors.Is(err, segment.ErrInvalid):
			return doubtfulFrom, err, nil
		case err != nil:
			return 0, nil, asDamage(s, fmt.Errorf("check %s: %w", s.logPath, err))
		case b == nil:
			return doubtfulFrom, nil, nil
		}
		if r.cleanShutdown || scan.NextOffset <= r.onDisk {
			doubtfulFrom = scan.Position
		}
		if scan.CheckCRC {
			r.countChecked(scan.Position - at)
		}
		if !adjacent {
			next = b.BaseOffset()
		}
		r.log.compactor.removal.raise(compactedEnd(next, b))
		if err := r.replayBatch(s, b, at, trusted); err != nil {
			return 0, nil, err
		}
	}
}

// replayBatch updates indexes, epochs and producers for a batch. The snapshot already has the producers
// of everything below r.from.
func (r *recovery) replayBatch(s *logSegment, b record.Batch, at int64, trusted bool) error {
	l := r.log
	if !trusted {
		if err := s.add(l.fs, b, at, l.config().IndexIntervalBytes); err != nil {
			return r.failed("write index of "+s.logPath, err)
		}
	}
	if b.BaseOffset() < r.begin {
		return nil
	}
	if b.BaseOffset() >= r.epochsFrom() || r.outdatedFileLacks(b.LeaderEpoch()) {
		l.epochs, _ = l.epochs.assign(b.LeaderEpoch(), b.BaseOffset())
	}
	if b.BaseOffset() < r.from {
		return nil
	}
	now := model.TimestampOf(r.started)
	l.write.producers.ExpireIfDoubled(now, l.producerExpiry())
	aborted, ok := l.write.producers.Apply(b, now)
	if !ok || trusted {
		return nil
	}
	if err := s.aborted.add(l.fs, aborted); err != nil {
		return r.failed("write transaction index", err)
	}
	return nil
}

// readFirst reads the segment's age from its first batch.
func (s *logSegment) readFirst(h *handle, size int64) error {
	s.firstTimestamp, s.unread = model.NoTimestamp, false
	header := make(record.Batch, record.HeaderSize)
	if size < record.HeaderSize {
		return nil
	}
	if n, err := (&trackedFile{s, h}).ReadAt(header, 0); n < len(header) {
		return fmt.Errorf("read %s: %w", s.logPath, err)
	}
	if _, err := record.SizeOf(header); err != nil {
		return nil //nolint:nilerr // torn or zeros; the scan deals with it
	}
	s.firstTimestamp = header.MaxTimestamp()
	s.noteAge(header)
	return nil
}
