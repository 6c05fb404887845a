package storage

import (
	"container/list"
	"fmt"
	"sync/atomic"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// activeEnd owns the end of a log that is written to: the file of the active segment, the space behind its batches, and the roll to the
// next segment (roll.go). Log.write guards it, unless a field says otherwise.
//
// Invariants:
//
//   - Only the active segment has a file for writing. Without one (write_files.go), all that the log has written is synced.
//   - Behind the segment's batches the file has only zeros, up to ahead.filledTo, and has disk space up to reservedTo. A segment is
//     trimmed of both before it is sealed.
//   - An append is deferred in the file's write buffer only below reservedTo, and never while the settings relax syncing.
//   - No append is taken while the segment's name is known not to lead to its file (in_place.go).
type activeEnd struct {
	log *Log

	ahead       aheadState
	reservedTo  int64
	cut         bool // the file was truncated without a sync
	place       placeState
	recentBytes recentCount // of appends

	listed  *list.Element // in WriteFiles.logs, whose mu guards it; nil if the file is closed
	written atomic.Bool   // since WriteFiles has last looked
}

// write adds a run of batches at the end of the segment. Those that go to the journal need no zeros ahead, since no sync of this file
// follows them.
func (ae *activeEnd) write(s *logSegment, r batchRun, position int64, path writePath) error {
	n := int64(len(r.batches))
	reserved, err := ae.reserve(s, position, position+n, path)
	if err != nil {
		return err
	}
	if path == deferred && reserved {
		if taken, err := s.file.writeBuffer.deferWrite(r, position); taken || err != nil {
			return err
		}
	}
	if _, err := s.file.WriteAt(r.batches, position); err != nil {
		return err
	}
	if path == bypassing {
		if err := ae.writeZerosAhead(s, n, position+n); err != nil {
			return err
		}
	}
	return s.file.writeBuffer.keep(r, position)
}

// takeBack handles a failed append at a position. If the disk is full, it rolls the write back and refuses the
// records; any other failure fences the disk.
func (ae *activeEnd) takeBack(s *logSegment, at int64, err error) error {
	l := ae.log
	if vfs.ShortageOf(err) != vfs.SpaceShortage {
		return l.disk.fail("append to "+s.logPath, err)
	}
	if err := s.file.Truncate(at); err != nil { // otherwise recovery might find a refused batch
		return l.disk.fail("take back an append to "+s.logPath, err)
	}
	ae.noteTrimmed(true)
	l.disk.MarkFull(s.logPath)
	return fmt.Errorf("append to %s: %w: %w; %s", l.tp, ErrNoSpace, err, fullAdvice)
}

// noteTrimmed records that the active segment's file ends with its batches. unsynced is set if that is not durable.
func (ae *activeEnd) noteTrimmed(unsynced bool) {
	ae.ahead.filledTo, ae.reservedTo, ae.cut = 0, 0, unsynced
}

// Space is reserved in steps of at least reservedBytesMin. They grow with the segment, so that its file stays in few extents, and a topic
// cannot take the disk without writing to it.
const (
	reservedBytesMin    = 64 << 10
	reservedBytesMax    = 1 << 20
	preallocateBytesMax = 64 << 20 // with the setting preallocate
)

// reserveAhead returns how much space to reserve behind an append that ends at a position, or 0 if it needs none.
func reserveAhead(end int64, path writePath, c *Config) int64 {
	switch {
	case c.Preallocate && end >= reservedBytesMin:
		return min(end, preallocateBytesMax)
	case path == deferred:
		return min(max(end/4, reservedBytesMin), reservedBytesMax)
	}
	return 0
}

// reserve reserves disk space for an append at [position, end) and some more, if it needs that, and reports whether the append has
// space. If the disk has none, the append finds that out by being written.
func (ae *activeEnd) reserve(s *logSegment, position, end int64, path writePath) (bool, error) {
	c := ae.log.config()
	ahead := reserveAhead(end, path, c)
	if end <= ae.reservedTo || ahead == 0 || ae.log.disk.writeBuffers.unreservable.Load() {
		return end <= ae.reservedTo, nil
	}
	to := max(end, min(end+ahead, c.SegmentBytes))
	switch err := s.file.Preallocate(position, to-position); {
	case vfs.ShortageOf(err) != vfs.NoShortage:
		ae.noteTrimmed(true)
		return false, s.file.Truncate(position) // releases the part that was allocated
	case err != nil: // if the disk has failed, the write or its sync says so
		if !ae.log.disk.writeBuffers.unreservable.Swap(true) {
			ae.log.logger.Info("Disk space cannot be reserved, so small appends take more CPU time", "dir", ae.log.disk.dir, "err", err)
		}
		return false, nil
	}
	ae.reservedTo = to
	return true, nil
}

// trim leaves a segment's file with all its batches, and without zeros or reserved space after them.
func (ae *activeEnd) trim(s *logSegment) error {
	size, err := s.file.Size()
	if err != nil {
		return err
	}
	if size == s.size.Load() && !ae.log.config().Preallocate && ae.reservedTo == 0 {
		return nil
	}
	return s.file.Truncate(s.size.Load())
}
