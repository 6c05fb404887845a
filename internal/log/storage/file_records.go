package storage

import (
	"fmt"
	"os"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// sendfileBytesMin is the smallest read that is sent with sendfile. Below it the system calls cost more than the copy
	// that they save.
	sendfileBytesMin = 64 << 10
	// sendfileBatchBytesMin is the smallest average batch size for sendfile. Each batch's header has to be read to find
	// its end, and small batches are mostly header.
	sendfileBatchBytesMin = 8 << 10
	// sendfileSmallBatchesMax is how many small batches may come before large ones, as at the beginning of
	// many logs.
	sendfileSmallBatchesMax = 32
	// fileRecordsMax limits the FileRecords in use at a time by default: each may keep a file open, and so hold the disk space
	// of a deleted one.
	fileRecordsMax = 1024
)

// FileRecords is a range of whole batches in a segment file, to be sent with sendfile and so without copying. The file stays
// open until Release.
type FileRecords struct {
	File             *os.File
	Position, Length int64        // in bytes
	NextOffset       model.Offset // after the last batch
	Aborted          []Aborted    // as in ReadResult
	handle           *handle
	disk             *Disk
}

// Release ends the use of the file. It is called once.
func (l *FileRecords) Release() {
	l.disk.fileRecords.Add(-1)
	l.handle.release()
}

// ReadFileRecords is Read for callers that can use sendfile. It returns nil if that is not worthwhile or not safe, and the
// caller then uses Read. It returns only bytes that this process has written and that have stayed in the page cache
// since. They never came from the disk, so skipping the CRC check loses nothing (docs/adr/0014). It cannot notice
// that another program, such as a backup, has read the file from the disk.
//
// The range can be truncated before it is sent only by an unclean election, below the high watermark. Then fewer
// bytes are sent than announced, or their CRC is wrong.
func (l *Log) ReadFileRecords(r Read) (*FileRecords, error) {
	if err := l.disk.Err(); err != nil {
		return nil, fmt.Errorf("read %s: %w", l.tp, err)
	}
	l.lastRead.Store(time.Now().UnixNano())
	v := l.view()
	defer v.release()
	if v.closed || r.From < v.start || r.From >= v.end {
		return nil, nil //nolint:nilnil // Read returns the error
	}
	r.To = min(r.To, v.end)
	records, err := l.fileRecords(&v, segmentFor(v.segments, r.From), r)
	if records == nil {
		return nil, err
	}
	if r.Committed {
		records.Aborted, err = l.aborted(&v, r.From, records.NextOffset)
	}
	if !l.sameSince(v.generation) || err != nil {
		records.Release()
		return nil, nil //nolint:nilnil // as above
	}
	return records, nil
}

func (l *Log) fileRecords(v *view, i int, r Read) (*FileRecords, error) {
	s := v.segments[i]
	if s.size.Load()-s.fromDisk.Load() < sendfileBytesMin || l.disk.fileRecords.Load() >= l.disk.fileRecordsMax {
		return nil, nil //nolint:nilnil // as above
	}
	f, err := v.open(l.disk, i)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", l.tp, err)
	}
	defer f.release()
	h, size := f.h, f.size
	file, ok := vfs.OSFile(h.File)
	if !ok {
		return nil, nil //nolint:nilnil // as above
	}
	position, err := l.locate(v, f, r.From)
	if err != nil || size-position < sendfileBytesMin || position < s.fromDisk.Load() {
		return nil, err
	}
	if h.writeBuffer != nil {
		if err := h.writeBuffer.flush(); err != nil {
			return nil, err
		}
	}
	out := FileRecords{File: file, Position: position, NextOffset: r.From}
	batches := int64(0)
	for batches*sendfileBatchBytesMin <= out.Length+sendfileSmallBatchesMax*sendfileBatchBytesMin && out.add(h, size, r) {
		batches++
	}
	// The order matters: what is in memory and was not read from the disk is as it was written.
	if out.Length < max(sendfileBytesMin, batches*sendfileBatchBytesMin) ||
		!vfs.InMemory(file, position, out.Length) || position < s.fromDisk.Load() {
		return nil, nil //nolint:nilnil // as above
	}
	l.cursors.put(cursor{v.generation, out.NextOffset, s.base, position + out.Length})
	out.handle, out.disk = h.acquire(), l.disk
	l.disk.fileRecords.Add(1)
	return &out, nil
}

// add adds the next batch, unless it has to be left out or checked by Read.
func (l *FileRecords) add(h *handle, size int64, r Read) bool {
	var header [record.HeaderSize]byte
	at := l.Position + l.Length
	if at+record.HeaderSize > size || h.ReadCached(header[:], at) < len(header) {
		return false
	}
	b := record.Batch(header[:])
	n, err := record.SizeOf(b)
	switch {
	case err != nil, at+n > size:
		return false
	case l.Length+n > int64(r.MaxBytes) && (l.Length > 0 || !r.MinOneBatch):
		return false
	case b.NextOffset() <= l.NextOffset, b.NextOffset() > r.To, b.Count() == 0: // consumers must not get empty batches
		return false
	}
	l.Length, l.NextOffset = l.Length+n, b.NextOffset()
	return true
}
