package storage

import (
	"errors"
	"io"
	"math"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/record"
	"github.com/chronik/chronik/internal/vfs"
)

// This file lends the parsers of recovery to tools that read files without opening a log.
// Nothing here writes or locks.

// The sizes of the entries of a segment's .index, .timeindex and .txnindex.
const (
	OffsetEntrySize  = offsetEntrySize
	TimeEntrySize    = timeEntrySize
	AbortedEntrySize = abortedEntrySize
)

// ParseSegmentName splits the name of a segment's file; ok is false for other files.
func ParseSegmentName(name string) (base model.Offset, suffix string, ok bool) {
	return parseName(name)
}

// OffsetEntry decodes an entry of the .index of the segment at base.
func OffsetEntry(e []byte, base model.Offset) (offset model.Offset, position int64) {
	relative, position := decodeOffsetEntry(e)
	return base + model.Offset(relative), position
}

// TimeEntry decodes an entry of the .timeindex of the segment at base.
func TimeEntry(e []byte, base model.Offset) (model.Offset, model.Timestamp) {
	entry := (&timeIndex{base: base}).decode(e)
	return entry.offset, entry.timestamp
}

// AbortedEntry decodes an entry of a .txnindex.
func AbortedEntry(e []byte) (marker model.Offset, producer model.ProducerID, err error) {
	a, err := decodeAborted(e)
	return a.last, a.producer, err
}

// CheckSmallFile reads a producer snapshot, a checkpoint or a partition.metadata as a start would.
// Damage is a *CorruptError. A file of any other name passes.
func CheckSmallFile(fs vfs.FS, path string) (err error) {
	dir, name := filepath.Split(path)
	_, suffix, _ := parseName(name)
	switch {
	case name == metadataFile:
		_, err = ReadTopicID(fs, dir)
		return err
	case name == RecoveryPointCheckpoint, name == LogStartCheckpoint, name == CleanerCheckpoint, name == HighWatermarkCheckpoint:
		_, err = ReadOffsetCheckpoint(fs, dir, name)
		return err
	case name != epochsFile && suffix != snapshotSuffix:
		return nil
	}
	data, err := readFile(fs, path)
	if err != nil {
		return err
	}
	if name == epochsFile {
		_, err = parseEpochs(path, data)
	} else if _, err = decodeSnapshot(data, 0); err != nil {
		err = &CorruptError{Path: path, Offset: model.NoOffset, Reason: err.Error()}
	}
	return err
}

// SegmentReader reads batches at any position of a segment's .log. The zero one needs a Reset.
type SegmentReader struct {
	scan  fileScan
	large []byte // for batches beyond the window
}

// Reset forgets what was read, and keeps the memory.
func (s *SegmentReader) Reset(r io.ReaderAt, size int64) {
	if s.scan.buf == nil {
		s.scan.buf = make([]byte, checkWindow)
	}
	s.scan = fileScan{r: r, size: size, crc: true, buf: s.scan.buf}
}

// At returns the whole batch at a position below the size, valid until the next call. If there is
// none with a good CRC, flaw says why. The order of offsets and epochs is left to the caller.
func (s *SegmentReader) At(position int64) (b record.Batch, flaw string, err error) {
	f := &s.scan
	f.position, f.next, f.epoch = position, math.MinInt64, math.MinInt32
	if _, err = f.batch(); errors.Is(err, errBad) {
		return nil, strings.TrimPrefix(err.Error(), errBad.Error()+": "), nil
	} else if err != nil {
		return nil, "", err
	}
	size := int(f.position - position) // the CRC has confirmed it
	if size <= len(f.buf) {
		b, err = f.window(position, size)
		return b, "", err
	}
	if cap(s.large) < size {
		s.large = make([]byte, size)
	}
	if n, err := f.r.ReadAt(s.large[:size], position); n < size {
		return nil, "", err
	}
	return s.large[:size], "", nil
}

// Header returns the bytes at a position as a batch's header, unchecked. They must be in the file.
func (s *SegmentReader) Header(position int64) (record.Batch, error) {
	return s.scan.window(position, record.HeaderSize)
}

// DataEnd returns where the zeros at the file's end begin, or position if they begin before it.
func (s *SegmentReader) DataEnd(position int64) (int64, error) {
	s.scan.position = position
	return s.scan.lastByte()
}
