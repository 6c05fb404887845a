package storage

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/durability"
	"github.com/chronik/chronik/internal/log/segment"
)

// truncateTornEnd truncates a segment after its last valid batch. torn is set if that removes more than zeros, which were
// only written ahead or preallocated.
func (r *recovery) truncateTornEnd(s *logSegment, scan *segment.Scanner, stopped error) (torn bool, err error) {
	end, err := scan.DataEnd()
	if err != nil {
		return false, scanError(s, scan, err)
	}
	torn = end > scan.Position
	if torn && (r.accepting || scan.NextOffset < max(r.checkedPoint(), r.expected.durable)) {
		return true, scanError(s, scan, stopped)
	}
	if torn {
		invalid, err := scan.ExamineTornEnd()
		if err == nil && invalid.Damaged {
			err = stopped
		}
		if err != nil {
			return true, scanError(s, scan, err)
		}
		if invalid.BatchesFollow {
			if err := r.keepTornEnd(s, scan, scan.Size); err != nil {
				return true, err
			}
		}
		r.found.BytesCut += end - scan.Position
		r.log.logger.Warn("torn tail of the log truncated", "tp", r.log.tp.String(), "file", s.logPath,
			"position", scan.Position, "offset", scan.NextOffset, "bytes", end-scan.Position, "reason", stopped.Error())
	}
	if err := r.log.unshare(s); err != nil {
		return torn, err
	}
	if err := s.file.Truncate(scan.Position); err != nil {
		return torn, r.failed("cut "+s.logPath, err)
	}
	if !torn {
		return false, nil
	}
	// The shorter length has to be durable. Otherwise the torn end could come back behind batches that the journal restores.
	if err := s.file.Sync(); err != nil {
		return true, r.failed("sync "+s.logPath, err)
	}
	return torn, nil
}

// finishSegment finishes the recovery of one segment. The last one stays open for writing. The others get complete indexes,
// and finish syncs them.
func (r *recovery) finishSegment(i int, trusted bool) error {
	l := r.log
	s := l.segments[i]
	if !trusted && max(r.begin, s.base) < r.point {
		// Entries below the recovery point were written again. A recovery that finds a snapshot at that point relies on them.
		// Those of transactions that were compacted away are gone, so the checksum may be another.
		l.saved.incomplete = true
		if err := errors.Join(s.aborted.sync(l.fs), l.fs.SyncDir(l.dir)); err != nil {
			return r.failed("sync "+s.aborted.path, err)
		}
	}
	if i == len(l.segments)-1 {
		return nil
	}
	if trusted {
		s.file.release()
		s.file = nil
		return nil
	}
	s.gaps.coverGapBefore(l.segments[i+1].base)
	if err := s.seal(l.fs); err != nil {
		return r.failed("write index of "+s.logPath, err)
	}
	// Only the last one stays open, for drop: a log may have more segments to check than the process has files.
	earlier := unsynced{sealed: l.sealedDirty}
	defer earlier.release()
	l.sealedDirty, s.file = []*handle{s.file}, nil
	if err := earlier.sync(l.fs, l.dir); err != nil {
		return r.failed("sync "+l.tp.String(), err)
	}
	return nil
}

// finish removes the segments from drop on, syncs the others, and sets where the log begins and
// ends.
func (r *recovery) finish(drop int) error {
	l := r.log
	if err := r.checkEnd(l.segments[min(drop, len(l.segments))-1]); err != nil {
		return err
	}
	if err := r.removeSuperseded(); err != nil {
		return err
	}
	if err := r.drop(drop); err != nil {
		return err
	}
	if err := l.unshare(l.active()); err != nil {
		return err
	}
	if err := l.dropSnapshots(func(at model.Offset) bool { return at > l.end }); err != nil {
		return r.failed("drop producer snapshots", err)
	}
	r.finishEpochs()
	l.write.producers.DropEndedBelow(l.start)
	l.noteTransactions()
	l.saved.recoveryPoint = min(r.checkedPoint(), l.end)
	r.found.Clean = r.cleanShutdown && r.found.BytesCut == 0
	r.found.ProducersLoaded = l.write.producers.Len()
	l.offsets = durability.At(l.end) // nobody learns of it unless the sync below succeeds
	if r.cleanShutdown || l.disk.syncedAtStart && !r.changedFiles() {
		return nil
	}
	u := unsynced{sealed: l.sealedDirty, active: l.active().file.acquire(), dir: true}
	l.sealedDirty, l.dirDirty = nil, false
	defer u.release()
	if err := u.sync(l.fs, l.dir); err != nil {
		return r.failed("sync "+l.tp.String(), err)
	}
	return nil
}

// checkEnd fails if the log, whose last segment is s, does not end where it has to.
func (r *recovery) checkEnd(s *logSegment) error {
	l, durable := r.log, r.expected.durable
	if !r.cleanShutdown || r.expected.hasFile {
		durable = max(durable, r.point)
	}
	if r.from > l.start { // startOver may leave a snapshot at the start
		durable = max(durable, r.from)
	}
	reason := fmt.Sprintf("the log ends at %d, and was durable up to %d", l.end, durable)
	switch {
	case l.end < durable:
	case r.cleanShutdown && r.expected.hasFile && l.end > max(r.point, s.base): // no CRC covers a base offset
		reason = fmt.Sprintf("the log ends at %d, and was closed at %d", l.end, r.point)
	default:
		return nil
	}
	return &CorruptError{Path: s.logPath, Position: s.size.Load(), Offset: l.end, Reason: reason}
}

// changedFiles reports whether recovery has done more to the files than to rewrite the last segment's indexes and cut off its zeros,
// which the next recovery would do again.
func (r *recovery) changedFiles() bool {
	f := &r.found
	return len(r.log.sealedDirty)+f.SegmentsCut+f.IndexesRebuilt+f.LeftoversRemoved > 0 || f.BytesCut > 0 ||
		r.rewritten || !slices.Equal(r.snapshots, r.log.write.snapshots)
}

// drop removes the segments from i on, which follow a torn one, and opens the one before them for
// writing.
func (r *recovery) drop(i int) error {
	l := r.log
	for _, s := range l.segments[i:] {
		r.found.SegmentsCut++
		r.found.BytesCut += s.size.Load()
		if s.file != nil {
			s.file.release()
		}
		if err := r.keepSegment(s); err != nil {
			return err
		}
		for _, name := range s.fileNames() {
			if err := removeIfExists(l.fs, name); err != nil {
				return r.failed("remove "+name, err)
			}
			l.disk.handles.forget(name)
		}
	}
	l.segments = l.segments[:i]
	s := l.active()
	if s.file != nil {
		return nil
	}
	s.indexesSynced, s.record = false, nil
	s.unverified.Store(nil)
	if n := len(l.sealedDirty); n > 0 { // it was left as sealed
		s.file = l.sealedDirty[n-1]
		l.sealedDirty = l.sealedDirty[:n-1]
		return nil
	}
	var err error
	if s.times.last, err = s.times.newest(&l.disk.handles); err != nil {
		return err
	}
	s.newest = s.times.last
	if err := l.activeEnd.openSegment(s); err != nil {
		return r.failed("open segment", err)
	}
	return s.readFirst(s.file, s.size.Load())
}

// finishEpochs restores from the file a leader epoch that starts at the log's end and so has no record yet, and
// removes the epochs before the log's start.
func (r *recovery) finishEpochs() {
	l := r.log
	l.epochs, _ = l.epochs.truncateEnd(l.end)
	for _, e := range r.epochs {
		last, ok := l.epochs.latest()
		if e.start == l.end && (!ok || e.epoch > last.epoch) {
			l.epochs, _ = l.epochs.assign(e.epoch, e.start)
		}
	}
	l.epochs, _ = l.epochs.truncateStart(l.start)
	l.write.epochsDirty = r.epochsDiffer || !slices.Equal(l.epochs, r.epochs)
}

// progressEvery is how often a long recovery reports its progress.
const progressEvery = time.Second

// countChecked counts bytes whose CRC was verified.
func (r *recovery) countChecked(n int64) {
	r.found.BatchesChecked++
	r.found.BytesChecked += n
	if r.progress == nil {
		return
	}
	now := time.Now()
	if now.Sub(r.started) < progressEvery || now.Sub(r.lastProgress) < progressEvery {
		return
	}
	r.lastProgress = now
	var total int64
	for _, s := range r.log.segments {
		total += s.size.Load()
	}
	r.progress(RecoveryProgress{BytesChecked: r.found.BytesChecked, BytesTotal: total})
}

// quickRecovery is how long a recovery may take without being logged at the default level.
const quickRecovery = 2 * time.Second

func (r *recovery) report() {
	f := r.found
	level := r.log.logger.Debug
	if f.Took > quickRecovery || f.BytesCut > 0 || f.IndexesRebuilt > 0 {
		level = r.log.logger.Info
	}
	level("log opened", "tp", r.log.tp.String(), "start", r.log.start, "end", r.log.end, "clean", f.Clean,
		"segmentsChecked", f.SegmentsChecked, "batchesChecked", f.BatchesChecked, "bytesCut", f.BytesCut,
		"segmentsCut", f.SegmentsCut, "indexesRebuilt", f.IndexesRebuilt, "took", f.Took)
}
