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

// write writes to the end of the segment's file. Batches that go to the journal need no zeros ahead, since no sync of this file
// follows them.
func (ae *activeEnd) write(s *logSegment, batches []byte, position int64, forJournal bool) error {
	if _, err := s.file.WriteAt(batches, position); err != nil {
		return err
	}
	n := int64(len(batches))
	if err := ae.preallocate(s, position+n); err != nil || forJournal {
		return err
	}
	return ae.writeZerosAhead(s, n, position+n)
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

// With preallocate, space is reserved in steps from preallocateBytesMin to preallocateBytesMax.
const (
	preallocateBytesMin = 64 << 10
	preallocateBytesMax = 64 << 20
)

// preallocate reserves disk space after the end of the active segment, if the setting asks for it: at most as much as the segment
// has, so that a topic cannot take the disk without writing to it.
func (ae *activeEnd) preallocate(s *logSegment, end int64) error {
	c := ae.log.config()
	if !c.Preallocate || end < max(ae.reservedTo, preallocateBytesMin) || end >= c.SegmentBytes {
		return nil
	}
	ae.reservedTo = min(end+min(end, preallocateBytesMax), c.SegmentBytes)
	return s.file.Preallocate(end, ae.reservedTo-end)
}

// trim truncates the zeros and preallocated space after a segment's batches.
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
