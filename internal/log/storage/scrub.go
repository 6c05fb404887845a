package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// ScrubStats counts the background check of one log directory.
type ScrubStats struct {
	Bytes     int64     // read since the process started
	Damaged   int64     // how often a log was found damaged
	Completed time.Time // when a pass over all logs last ended; zero if that is unknown
}

// ScrubStep is one access to the disk by a Scrubber.
type ScrubStep struct {
	Bytes   int
	Took    time.Duration
	Checked model.Offset // the records below it are done; Scrubber.Check can resume there
}

// Scrubber reads logs back from the disk to find damage before a reader needs the records. It checks one log at a time.
// The zero value is ready for use.
type Scrubber struct {
	window, blocks []byte
}

// Check verifies the batches that a log has now, from an offset on: their CRCs, offsets and leader epochs, and that no file is
// missing, too short or outdated. Damage is a *CorruptError, also if the disk refuses to read. It calls pace after each step, with no
// lock held, and returns its error.
//
// The log stays in use. A flaw counts only if it is found twice, and its segment was not truncated, replaced or removed meanwhile.
func (c *Scrubber) Check(l *Log, from model.Offset, pace func(ScrubStep) error) error {
	return c.check(l, from, l.EndOffset(), pace)
}

// Recheck is Check for one segment that is noted as damaged. It ends the note if the segment is sound, as after a read error that has
// passed, or when only an index had to be rebuilt.
func (c *Scrubber) Recheck(l *Log, base model.Offset, pace func(ScrubStep) error) error {
	l.mu.RLock()
	s := l.segments[segmentFor(l.segments, base)]
	l.mu.RUnlock()
	for _, path := range s.fileNames() {
		l.disk.handles.forget(path) // it may be of a file that was removed or replaced
	}
	if err := c.check(l, s.base, s.base+1, pace); err != nil {
		return err
	}
	l.write.Lock()
	defer l.write.Unlock()
	if s == l.active() && !l.closed {
		if err := l.activeEnd.checkPlace(); err != nil {
			return err
		}
	}
	s.damage.Store(nil)
	return nil
}

// check checks the segments that have the offsets [from, end).
func (c *Scrubber) check(l *Log, from, end model.Offset, pace func(ScrubStep) error) error {
	if c.window == nil {
		c.window, c.blocks = make([]byte, segment.ScanBufferBytes), vfs.AlignedBuffer(segment.ScanBufferBytes+vfs.BlockBytes)
	}
	suspect := false
	for resume := from > 0; ; resume = false {
		s := segmentScrub{Scrubber: c, log: l, pace: pace}
		flaw := s.run(from, resume)
		switch {
		case s.stopped != nil:
			return s.stopped
		case flaw == nil && (s.last || s.end >= end):
			return nil
		case flaw == nil:
			from, suspect = s.end, false
		case vfs.ShortageOf(flaw) != vfs.NoShortage || errors.Is(flaw, iofs.ErrPermission):
			return fmt.Errorf("check %s: %w", l.tp, flaw) // says nothing about the records
		case !s.unchanged():
		case !suspect:
			suspect = true
		default:
			return s.damage(flaw)
		}
	}
}

// segmentScrub is one attempt to check one segment. It is the io.ReaderAt of its own scanner.
type segmentScrub struct {
	*Scrubber
	log     *Log
	pace    func(ScrubStep) error
	stopped error // why the check cannot go on; never a flaw of the files

	// The log's state when the attempt began.
	segment     *logSegment
	last        bool         // it was the active segment
	start, end  model.Offset // the log's start, and the bound of the segment's offsets
	epochs      epochCache
	truncations int // of the segment
	gaps        gapCheck

	scan           segment.Scanner
	cached, direct vfs.File // the .log, through the page cache and past it
}

// run checks the segment that has an offset. It begins at that offset if resume is set. That relies on the index, so a second
// attempt must not.
func (s *segmentScrub) run(from model.Offset, resume bool) (flaw error) {
	began := time.Now()
	indexErr := s.mendIndexes(from)
	flaw = cmp.Or(s.open(from), indexErr)
	for _, f := range []vfs.File{s.cached, s.direct} {
		if f != nil {
			defer f.Close() //nolint:errcheck // it was only read
		}
	}
	if s.stopped != nil || s.step(0, began) != nil || flaw != nil {
		return flaw
	}
	if resume && from > s.segment.base {
		index := lazyFile{cache: &s.log.disk.handles}
		defer index.release()
		if s.scan.Position, flaw = segment.OffsetIndex(s.segment.offsets.snapshot(&index)).Lookup(from); flaw != nil {
			return flaw
		}
	}
	return s.batches()
}

// mendIndexes rebuilds the damaged indexes of the sealed segment that has an offset, which needs no other replica.
func (s *segmentScrub) mendIndexes(from model.Offset) error {
	l := s.log
	l.mu.RLock()
	base := l.segments[segmentFor(l.segments, max(from, l.start))].base
	l.mu.RUnlock()
	_, err := l.CheckIndexes(base)
	if isCorrupt(err) {
		return err
	}
	if err != nil { // as on a full disk; the records are still checked
		l.logger.Debug("the background check could not check indexes", "tp", l.tp.String(), "base", base, "err", err)
	}
	return nil
}

// open notes the log's state, and opens the segment by its name, since a cached handle would outlive a file that has vanished.
// It holds maintenance, so that no file is in the middle of being replaced or truncated.
func (s *segmentScrub) open(from model.Offset) (err error) {
	l := s.log
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	s.stopped = l.checkUsable()
	if s.stopped != nil {
		return nil
	}
	l.mu.RLock()
	i := segmentFor(l.segments, max(from, l.start))
	s.segment, s.last, s.start, s.end = l.segments[i], i == len(l.segments)-1, l.start, l.end
	if !s.last {
		s.end = l.segments[i+1].base
	}
	s.epochs, s.truncations, s.gaps = l.epochs, s.segment.truncations, gapCheck{recorded: s.segment.gaps.all()}
	s.scan = segment.Scanner{
		File: s, Size: s.segment.size.Load(), Buffer: s.window, CheckCRC: true, NextOffset: s.segment.base, Epoch: model.NoLeaderEpoch,
		Gaps: segment.GapRules{Check: true, End: s.end, AllowAtEnd: true, Synced: cleanShutdownPoint},
	}
	l.mu.RUnlock()
	s.stopped = l.flushBuffer()
	if s.stopped != nil {
		return nil
	}
	if err := s.checkSizes(); err != nil || s.scan.Size == 0 {
		return err
	}
	if err := l.saved.checkLastBatch(s.segment); err != nil {
		return err
	}
	if s.cached, err = l.fs.Open(s.segment.logPath); err != nil {
		return err
	}
	if s.direct, err = l.fs.Open(s.segment.logPath); err != nil {
		return err
	}
	s.cached.NoReadAhead()
	s.direct.NoReadAhead()
	s.direct.Uncached()
	return nil
}

// checkSizes checks that the segment's files have at least what the log has written to them.
func (s *segmentScrub) checkSizes() error {
	written := func(x *indexFile) int64 { return int64(x.snapshot(new(lazyFile)).Entries * x.entrySize) }
	sizes := []int64{
		s.scan.Size, written(&s.segment.offsets), written(&s.segment.times.indexFile), s.segment.aborted.count.Load() * segment.TxnEntrySize,
	}
	for i, path := range s.segment.fileNames() {
		if i > 0 && sizes[i] == 0 {
			continue // an index without entries needs no file
		}
		info, err := s.log.fs.Stat(path)
		switch {
		case isNotExist(err):
			return &CorruptError{Path: path, Offset: s.segment.base, Reason: "the file is missing"}
		case err != nil:
			return err
		case info.Size < sizes[i]:
			return &CorruptError{Path: path, Position: info.Size, Offset: model.NoOffset, Reason: fmt.Sprintf("it had %d bytes", sizes[i])}
		}
	}
	return nil
}

// batches checks the batches from the scanner's position on. Their CRCs do not cover the leader epoch, so that is compared
// with the log's list of epochs.
func (s *segmentScrub) batches() error {
	found, isWhole := new(gapSums), s.scan.Position == 0
	for {
		at := s.scan.Position
		b, err := s.scan.Next()
		if err != nil {
			return err
		}
		if b == nil {
			if isWhole && !s.last {
				s.recordGaps(found)
			}
			return nil
		}
		found.add(s.segment.base, b, at)
		if err := s.gaps.next(s.segment.logPath, b, at); err != nil {
			return err
		}
		if err := checkEpoch(s.epochs, s.start, b); err != nil {
			return &CorruptError{Path: s.segment.logPath, Position: at, Offset: b.BaseOffset(), Reason: err.Error()}
		}
		if isFiller(b) {
			s.noteFiller(b)
		}
	}
}

// noteFiller notes lost offsets, which a log that was opened since does not know of.
func (s *segmentScrub) noteFiller(b record.Batch) {
	l := s.log
	l.write.Lock()
	s.segment.noteFiller(b)
	l.write.Unlock()
	l.listIfDamaged()
}

// recordGaps has the next recovery point record the sums of a sealed segment, if some were unknown.
func (s *segmentScrub) recordGaps(found *gapSums) {
	found.coverGapBefore(s.end)
	l, seg := s.log, s.segment
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	if seg.truncations == s.truncations && !slices.Equal(found.list, seg.gaps.all()) {
		seg.gaps.set(found.list)
		l.saved.incomplete = true
	}
}

// ReadAt reads from the disk itself where the file system allows that: the page cache would hide damage, and would lose
// pages that consumers need. Elsewhere it evicts what it has brought in.
func (s *segmentScrub) ReadAt(p []byte, off int64) (int, error) {
	began := time.Now()
	from := off / vfs.BlockBytes * vfs.BlockBytes
	skip := int(off - from)
	blocks := s.blocks[:(skip+len(p)+vfs.BlockBytes-1)/vfs.BlockBytes*vfs.BlockBytes]
	cold := s.cached.ReadCached(p[:1], off+int64(len(p))-1) == 0
	if cold {
		s.segment.noteFromDisk(from + int64(len(blocks)))
	}
	n, err := s.direct.ReadAt(blocks, from)
	if cold {
		s.cached.Evict(from, int64(len(blocks)))
	}
	switch {
	case s.step(len(p), began) != nil:
		return 0, s.stopped
	case n >= skip+len(p): // the last block may reach beyond the file
		return copy(p, blocks[skip:]), nil
	case errors.Is(err, io.EOF):
		return 0, io.ErrUnexpectedEOF
	}
	return 0, err
}

func (s *segmentScrub) step(bytes int, began time.Time) error {
	s.stopped = s.pace(ScrubStep{Bytes: bytes, Took: time.Since(began), Checked: s.scan.NextOffset})
	return s.stopped
}

// unchanged reports whether the segment is still in the log as it was when the attempt began. It waits for a change in progress.
func (s *segmentScrub) unchanged() bool {
	l := s.log
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.checkUsable() == nil && s.segment.truncations == s.truncations && slices.Contains(l.segments, s.segment)
}

// damage returns a flaw as a *CorruptError.
func (s *segmentScrub) damage(flaw error) error {
	if isCorrupt(flaw) {
		return flaw
	}
	return &CorruptError{Path: s.segment.logPath, Position: s.scan.Position, Offset: s.scan.NextOffset, Reason: flaw.Error()}
}
