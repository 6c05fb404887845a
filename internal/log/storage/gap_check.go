package storage

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// gapCheck compares consecutive batches with recorded sums. It ignores a sum of which it has not seen all batches.
type gapCheck struct {
	recorded []gapSum
	found    gapSum
}

// next takes the next batch of a file. It returns a *CorruptError if that completes a sum which differs.
func (c *gapCheck) next(path string, header record.Batch, position int64) error {
	for len(c.recorded) > 0 && c.recorded[0].To <= position {
		c.recorded = c.recorded[1:]
	}
	if len(c.recorded) == 0 {
		return nil
	}
	want := c.recorded[0]
	if position == want.From || position != c.found.To {
		c.found = gapSum{From: position, To: position}
	}
	c.found.add(header)
	if c.found.From == want.From && c.found.To == want.To && c.found.Sum != want.Sum {
		return &CorruptError{Path: path, Position: want.From, Offset: model.NoOffset, Reason: "the segment " + hasMovedBatch}
	}
	return nil
}

const hasMovedBatch = "has a batch at another offset than was recorded for it"

// gapWindow has room for all batch headers of a gapSum.
type gapWindow [gapSumBytes + record.HeaderSize]byte

var gapWindows = sync.Pool{New: func() any { return new(gapWindow) }}

// checkGaps returns a *CorruptError if a batch has moved within a gap: one of those that were read from a position, or one next to
// them, which may have moved out of the wanted offsets.
func (f *segmentFiles) checkGaps(batches []byte, position int64) (err error) {
	end := position + int64(len(batches))
	for _, sum := range f.s.gaps.overlapping(position-1, end+1) {
		switch {
		case position <= sum.From && sum.To <= end:
			err = sum.check(f.s.logPath, batches[sum.From-position:sum.To-position])
		case sum.To <= f.s.size.Load(): // otherwise its last batch is being written
			err = sum.checkFile(f.s.logPath, &f.trackedFile)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkOffset is checkGaps for the batch that has an offset.
func (l *Log) checkOffset(v *view, offset model.Offset) error {
	f, err := v.open(l.disk, segmentFor(v.segments, offset))
	if err != nil {
		return err
	}
	defer f.release()
	position, err := l.locate(v, f, offset)
	if err != nil {
		return err
	}
	return f.checkGaps(nil, position)
}

func (s *gapSum) checkFile(path string, f io.ReaderAt) error {
	window := gapWindows.Get().(*gapWindow)
	defer gapWindows.Put(window)
	n, err := f.ReadAt(window[:min(s.To-s.From, int64(len(window)))], s.From)
	if err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("read %s: %w", path, err)
	}
	return s.check(path, window[:n])
}

// check compares the sum with the bytes from s.From on. It ignores other damage, so that the batches before that can still be read.
func (s *gapSum) check(path string, data []byte) error {
	check, next := gapCheck{recorded: []gapSum{*s}}, model.Offset(0)
	for at := int64(0); at+record.HeaderSize <= int64(len(data)); {
		header := record.Batch(data[at:])
		size, invalid := record.SizeOf(header)
		if invalid != nil || header.BaseOffset() < next {
			return nil //nolint:nilerr // other damage
		}
		if err := check.next(path, header, s.From+at); err != nil {
			return err
		}
		at, next = at+size, header.NextOffset()
	}
	return nil
}

// findMovedBatches adds the segments of a closed log whose only fault is a gapSum. That would take too long at a start. m may be nil.
func (x *Expected) findMovedBatches(fs vfs.FS, dir string, m *manifest) {
	if m == nil {
		return
	}
	for i, s := range m.segments {
		known := slices.ContainsFunc(x.Faulty, func(f FaultySegment) bool { return f.Base == s.Base })
		if !known && len(s.Gaps) > 0 && s.contradictsFile(fs, segmentPath(dir, s.Base)+logSuffix) {
			x.Faulty = append(x.Faulty, FaultySegment{Base: s.Base, End: m.endOf(i), Bytes: s.Bytes, FoundBytes: s.Bytes, HasMovedBatch: true})
		}
	}
}

// contradictsFile reports whether a gapSum differs. The caller finds any other failure when it reads the records.
func (s *segmentRecord) contradictsFile(fs vfs.FS, path string) bool {
	f, err := fs.Open(path)
	if err != nil {
		return false
	}
	defer f.Close() //nolint:errcheck // it was only read
	return slices.ContainsFunc(s.Gaps, func(sum gapSum) bool { return isCorrupt(sum.checkFile(path, f)) })
}
