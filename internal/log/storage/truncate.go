package storage

import (
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/segment"
)

// TruncateTo durably removes the records from an offset on. If the offset is within a batch, the whole batch is
// removed, so EndOffset may be lower afterwards. At the log's end it removes only a leader epoch that starts there
// without records, which a follower would otherwise report to its leader for ever. Beyond the end it does nothing.
//
// In this order, so that a crash after any step leaves a log that recovers to a
// prefix of the old one, not shorter than what remains:
//
//  1. the log is synced, and its writes in the journal are cancelled; the recovery point, if it lies above, is lowered in
//     its file and in the manifest: from now on recovery checks from there, and does not take the removed records for lost
//  2. the epochs and producer snapshots of the removed range are deleted; if its records survive a crash, recovery
//     reads them again
//  3. the later segments are renamed for deletion, the last first
//  4. the segment with the cut is made shorter, and synced
func (l *Log) TruncateTo(to model.Offset) error {
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	l.write.Lock()
	defer l.write.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	switch {
	case to > l.end:
		return nil
	case to == l.end:
		return l.forgetFrom(to)
	}
	if to < l.segments[0].base {
		return l.startOver(to, producers.NewTable())
	}
	if err := l.activeEnd.needFile(); err != nil {
		return err
	}
	l.syncing.Lock()
	defer l.syncing.Unlock()
	if err := l.syncAll(); err != nil { // syncs what remains, which makes the rest simpler
		return err
	}
	if err := l.leaveJournal(); err != nil {
		return err
	}
	i := segmentFor(l.segments, to)
	if l.segments[i].unverified.Load() != nil { // its indexes will get new checksums
		if _, err := l.checkIndexesLocked(l.segments[:i+1], l.write.snapshots); err != nil {
			return fmt.Errorf("truncate %s to %d: %w", l.tp, to, err)
		}
	}
	cut, err := l.findCut(i, to)
	if err != nil {
		return fmt.Errorf("truncate %s to %d: %w", l.tp, to, asDamage(l.segments[i], err))
	}
	if err := l.unshare(l.segments[i]); err != nil {
		return err
	}
	if err := l.saved.recordTruncation(l.segments[i].base, cut); err != nil {
		return err
	}
	if err := l.saved.lowerRecoveryPoint(cut.end); err != nil {
		return err
	}
	if err := l.forgetFrom(cut.end); err != nil {
		return err
	}
	if err := l.compactor.forgetFrom(cut.end); err != nil {
		return err
	}
	start := l.start
	if err := l.truncateSegments(i, cut); err != nil {
		return l.disk.fail("truncate "+l.tp.String(), err)
	}
	l.saved.endCut()     // ends the truncation that recordTruncation began
	if l.start < start { // otherwise the old start would be read back, and be beyond the end
		if err := l.disk.writeStarts(); err != nil {
			return err
		}
	}
	if err := l.reloadProducers(); err != nil {
		return fmt.Errorf("truncate %s to %d: %w", l.tp, to, err)
	}
	l.logger.Info("log truncated", "tp", l.tp.String(), "to", to, "end", cut.end)
	return nil
}

// logCut says where a log is truncated.
type logCut struct {
	position int64        // in the segment's file
	end      model.Offset // the log's new end
}

// findCut returns the position of the batch that has or follows an offset.
func (l *Log) findCut(i int, to model.Offset) (logCut, error) {
	v := l.view()
	defer v.release()
	f, err := v.open(l.disk, i)
	if err != nil {
		return logCut{}, err
	}
	defer f.release()
	cut := logCut{end: f.s.base}
	if cut.position, err = l.locate(&v, f, to); err != nil {
		return logCut{}, err
	}
	// There may be a gap before the cut, and the log has to end where its last remaining batch does. So read the
	// headers from the last index entry up to the cut.
	f.size = cut.position
	err = f.reader().Headers(to-1, func(header record.Batch, _ segment.Span) bool {
		cut.end = header.NextOffset()
		return true
	})
	return cut, err
}

// forgetFrom removes the epochs that start at or after an offset, and the producer snapshots above it.
func (l *Log) forgetFrom(end model.Offset) error {
	if epochs, changed := l.epochs.truncateEnd(end); changed {
		l.mu.Lock()
		l.epochs = epochs
		l.mu.Unlock()
		l.write.epochsDirty = true
		if err := l.writeEpochs(); err != nil {
			return err
		}
	}
	if err := l.dropSnapshots(func(at model.Offset) bool { return at > end }); err != nil {
		return l.disk.fail("remove producer snapshots", err)
	}
	return nil
}

// truncateSegments truncates segment i and makes it the active one. It first increments generation, so that reads in
// progress start again.
func (l *Log) truncateSegments(i int, cut logCut) error {
	s, active := l.segments[i], l.active()
	later := l.segments[i+1:]
	file, old := active.file, (*handle)(nil)
	if s != active {
		f, err := l.fs.OpenReadWrite(s.logPath)
		if err != nil {
			return err
		}
		f.NoReadAhead()
		file, old = l.activeEnd.writeHandle(f), active.file
	}
	l.mu.Lock()
	l.generation++
	l.end, l.start = cut.end, min(l.start, cut.end)
	l.offsets.Truncated(cut.end)
	s.size.Store(cut.position)
	s.truncations++
	active.file = nil
	s.file = file
	l.segments = l.segments[: i+1 : i+1]
	l.countSmallSegmentsLocked()
	l.mu.Unlock()
	if old != nil {
		old.release()
	}
	for _, l0 := range slices.Backward(later) {
		if err := l.renameForDeletion(l0); err != nil {
			return err
		}
	}
	s.indexesSynced, s.record, s.sums, s.sealedAt = false, nil, segmentSums{}, 0
	if err := s.file.Truncate(cut.position); err != nil {
		return err
	}
	l.activeEnd.noteTrimmed(false)
	if err := s.file.Sync(); err != nil {
		return err
	}
	if err := l.truncateIndexes(s, cut); err != nil {
		return err
	}
	return l.fs.SyncDir(l.dir)
}

// truncateIndexes truncates a segment's indexes, and corrects what is known of its timestamps.
func (l *Log) truncateIndexes(s *logSegment, cut logCut) error {
	f := l.disk.files(s, s.file.acquire(), cut.position)
	defer f.release()
	offsets, err := f.offsetIndex().CountBelow(cut.position)
	if err != nil {
		return err
	}
	if err := s.offsets.truncate(l.fs, offsets, true); err != nil {
		return err
	}
	last, times, err := f.reader().Times.Below(cut.end)
	if err != nil {
		return err
	}
	if err := s.times.truncate(l.fs, times, true); err != nil {
		return err
	}
	if err := s.aborted.truncateTo(l.fs, &l.disk.handles, cut.end); err != nil {
		return err
	}
	s.times.last, s.newest, s.sinceIndex = last, last, 0
	s.last = batchID{}
	if err := s.gaps.truncate(f.log()); err != nil {
		return err
	}
	err = f.reader().Headers(cut.end, func(header record.Batch, at segment.Span) bool {
		s.last = batchIDOf(header, at.Position)
		s.gaps.add(s.base, header, at.Position)
		s.noteNewest(header)
		s.sinceIndex += int(at.Size)
		return true
	})
	if err != nil {
		return err
	}
	return s.readFirst(s.file, cut.position)
}

// reloadProducers rebuilds the producers' state as of the log's end.
func (l *Log) reloadProducers() error {
	first := l.segments[0].base
	table, from, err := l.loadSnapshot(first, l.end)
	if err != nil {
		return err
	}
	if err := l.replayRange(table, from, l.end); err != nil {
		return err
	}
	l.replaceProducers(table)
	l.committedTo.Store(0)
	table.DropEndedBelow(l.start)
	l.noteTransactions()
	return nil
}

// replayRange applies the batches that are wholly in [from, to) to a table. The caller holds maintenance.
func (l *Log) replayRange(table *producers.Table, from, to model.Offset) error {
	v := l.view()
	defer v.release()
	for i := segmentFor(v.segments, from); i < len(v.segments) && max(from, v.segments[i].base) < to; i++ {
		if err := l.replaySegment(&v, i, from, to, table); err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) replaySegment(v *view, i int, from, to model.Offset, table *producers.Table) error {
	buf := checkBuffers.Get().(*[segment.ScanBufferBytes]byte)
	defer checkBuffers.Put(buf)
	now := nowOr(0)
	f, err := v.open(l.disk, i)
	if err != nil {
		return err
	}
	defer f.release()
	position, err := l.locate(v, f, from)
	if err != nil {
		return err
	}
	scan := segment.Scanner{File: &f.trackedFile, Size: f.size, Position: position, NextOffset: f.s.base, Buffer: buf[:]}
	for {
		b, err := scan.Next()
		if err != nil {
			return &CorruptError{Path: f.s.logPath, Position: scan.Position, Offset: scan.NextOffset, Reason: err.Error()}
		}
		if b == nil || b.NextOffset() > to {
			return nil
		}
		table.Apply(b, now)
		table.ExpireIfDoubled(now, l.producerExpiry())
	}
}

// renameForDeletion renames a segment's files, the .log first: indexes without a .log are leftovers, but
// a .log without indexes would be a segment.
func (l *Log) renameForDeletion(s *logSegment) error {
	delay := l.config().FileDeleteDelay
	for _, name := range s.fileNames() {
		if err := l.removeLater(name, delay); err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) removeLater(name string, delay time.Duration) error {
	away := name + deletedSuffix
	err := l.fs.Rename(name, away)
	l.disk.handles.forget(name)
	if isNotExist(err) {
		return nil
	}
	if err != nil {
		return err
	}
	l.disk.remover.schedule(away, delay)
	return nil
}
