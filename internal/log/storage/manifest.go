package storage

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// manifest says what a log's directory has to contain: everything below its recovery point, as it was made durable. Open compares
// the files with it (recover_expected.go). docs/internals/format.md has the layout.
//
// Invariant: whatever a crash leaves has at least what the file lists. So the file is written after files have grown, and before
// they shrink or go (manifest_write.go).
type manifest struct {
	manifestHead
	segments []segmentRecord // ascending
	epochs   epochCache
}

type manifestHead struct {
	// Revision grows with each write. It follows the clock, so that it also grows from a deleted log to the next of its name.
	Revision int64
	// Cut is the revision at which the log was last created or truncated. What the ledger knew before is void.
	Cut int64

	savedPoints
	TombstonesRemoved model.Offset
	Snapshot          fileSum // of the producer snapshot at Recovery
}

// segmentRecord describes a segment. Unless it is sealed, its files may have grown since.
type segmentRecord struct {
	Base                    model.Offset
	Bytes                   int64
	State                   segmentState
	Last                    batchID           // of the batch that ends at Bytes
	Newest                  segment.TimeEntry // the last entry of a sealed segment's time index
	Offsets, Times, Aborted fileSum
	Gaps                    []gapSum
}

// fixedFields returns all fields but Gaps, in the order of the file.
func (s *segmentRecord) fixedFields() []any {
	return []any{&s.Base, &s.Bytes, &s.State, &s.Last, &s.Newest, &s.Offsets, &s.Times, &s.Aborted}
}

type segmentState uint8

const (
	segmentGrowing segmentState = iota
	segmentSealed
	// segmentSwapping stands for a group of segments up to the next record, or for the cleaned segment that replaces them.
	// Last is that of the cleaned segment, and tells the two apart.
	segmentSwapping
)

// fileSum is the checksum of a file's first bytes. The zero fileSum is that of an empty or missing file.
type fileSum struct {
	Bytes int64 // -1: nothing is known about the file
	CRC   uint32
}

func unknownSum() fileSum { return fileSum{Bytes: -1} }

func sumOf(data []byte) fileSum { return fileSum{int64(len(data)), crc32.Checksum(data, castagnoli)} }

func (s fileSum) known() bool { return s.Bytes >= 0 }

// bareRecord says only that a segment exists, with at least so many bytes.
func bareRecord(base model.Offset, bytes int64) segmentRecord {
	return segmentRecord{Base: base, Bytes: bytes, Offsets: unknownSum(), Times: unknownSum(), Aborted: unknownSum()}
}

// countBelow returns how many segments begin below an offset.
func (m *manifest) countBelow(offset model.Offset) int {
	n, _ := slices.BinarySearchFunc(m.segments, offset, func(s segmentRecord, o model.Offset) int { return int(max(-1, min(s.Base-o, 1))) })
	return n
}

// find returns the record of the segment at base, or nil.
func (m *manifest) find(base model.Offset) *segmentRecord {
	if i := m.countBelow(base); i < len(m.segments) && m.segments[i].Base == base {
		return &m.segments[i]
	}
	return nil
}

// endOf returns the offset up to which segment i is described.
func (m *manifest) endOf(i int) model.Offset {
	if i+1 < len(m.segments) {
		return m.segments[i+1].Base
	}
	return max(m.Recovery, m.segments[i].Base)
}

const manifestMagic = "CMAN\x00\x00\x00\x02"

func (m *manifest) encode() []byte {
	b := appendFixed([]byte(manifestMagic), &m.manifestHead)
	b = binary.BigEndian.AppendUint32(b, uint32(len(m.segments)))
	for i := range m.segments {
		s := &m.segments[i]
		for _, field := range s.fixedFields() {
			b = appendFixed(b, field)
		}
		b = appendFixed(binary.BigEndian.AppendUint32(b, uint32(len(s.Gaps))), s.Gaps)
	}
	return appendChecksum(append(b, m.epochs.format()...))
}

func readManifest(fs vfs.FS, path string) (*manifest, error) {
	b, err := readChecked(fs, path, manifestMagic)
	if err != nil {
		return nil, err
	}
	m := new(manifest)
	ok := cutFixed(&b, &m.manifestHead) && cutLength(&b, &m.segments)
	for i := range m.segments {
		s := &m.segments[i]
		for _, field := range s.fixedFields() {
			ok = ok && cutFixed(&b, field)
		}
		ok = ok && cutLength(&b, &s.Gaps) && (len(s.Gaps) == 0 || cutFixed(&b, s.Gaps))
	}
	if !ok {
		return nil, corruptFile(path, "it is too short")
	}
	if m.epochs, err = parseEpochs(path, b); err != nil {
		return nil, err
	}
	return m, nil
}

// appendFixed appends the fields of a struct, or of a slice of structs, in their order.
func appendFixed(b []byte, fields any) []byte {
	b, err := binary.Append(b, binary.BigEndian, fields)
	if err != nil {
		panic("storage: " + err.Error()) // a field has no fixed size
	}
	return b
}

// cutFixed is the inverse of appendFixed. It advances b, and reports whether that was long enough.
func cutFixed(b *[]byte, fields any) bool {
	n, err := binary.Decode(*b, binary.BigEndian, fields)
	*b = (*b)[n:]
	return err == nil
}

// cutLength is cutFixed for the length of a list, which it allocates.
func cutLength[T any](b *[]byte, list *[]T) bool {
	var n uint32
	ok := cutFixed(b, &n) && int64(n) <= int64(len(*b))
	if ok && n > 0 {
		*list = make([]T, n)
	}
	return ok
}

func appendChecksum(b []byte) []byte {
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// readChecked returns what a file has between its magic and the checksum of appendChecksum.
func readChecked(fs vfs.FS, path, magic string) ([]byte, error) {
	b, err := readFile(fs, path)
	if err != nil {
		return nil, err
	}
	end := len(b) - crc32.Size
	if end < len(magic) || string(b[:len(magic)]) != magic || binary.BigEndian.Uint32(b[end:]) != crc32.Checksum(b[:end], castagnoli) {
		return nil, corruptFile(path, "its checksum is wrong")
	}
	return b[len(magic):end], nil
}

func corruptFile(path, reason string) error {
	return &CorruptError{Path: path, Offset: model.NoOffset, Reason: reason}
}

// sumBufferBytes bounds the reads of extend.
const sumBufferBytes = 32 << 10

// extend returns the checksum of a file's first size bytes. It reads only those that s does not cover.
func (s fileSum) extend(fs vfs.FS, path string, size int64) (_ fileSum, err error) {
	if size < s.Bytes {
		s = fileSum{}
	}
	if size == s.Bytes {
		return s, nil
	}
	f, err := fs.Open(path)
	if err != nil {
		return s, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	buf := make([]byte, min(size-s.Bytes, sumBufferBytes)) // a new recovery point usually adds a few entries
	for s.Bytes < size {
		piece := buf[:min(size-s.Bytes, int64(len(buf)))]
		if n, err := f.ReadAt(piece, s.Bytes); n < len(piece) {
			return s, err
		}
		s = fileSum{s.Bytes + int64(len(piece)), crc32.Update(s.CRC, castagnoli, piece)}
	}
	return s, nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)
