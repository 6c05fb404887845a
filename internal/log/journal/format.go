package journal

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"path/filepath"
	"strconv"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Dir is the subdirectory of a log directory that has the journal's files.
const Dir = ".journal"

const (
	magic   = "CJNL"
	version = 1

	headerBytes = 36
	// FrameHeaderBytes is what a commit adds to its entries.
	FrameHeaderBytes = 16

	kindWrite  = 1
	kindCancel = 2

	// clockGenerationMin is below all generations of this release, which begin at the clock's nanoseconds so that those of two runs can
	// be ordered. A journal of release 0.4 counts from 0, and has neither notes nor ControlFile.
	clockGenerationMin = 1 << 40
)

var (
	be         = binary.BigEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// filePath returns the file that holds a generation.
func filePath(dir string, generation uint64) string {
	return filepath.Join(dir, strconv.FormatUint(generation%2, 10))
}

// header begins a file.
type header struct {
	generation uint64
	salt       uint64
	// previousEnd is where the frames of the generation before end. If fewer are found there, that file is damaged.
	previousEnd int64
}

func (h header) appendTo(b []byte) []byte {
	start := len(b)
	b = be.AppendUint32(append(b, magic...), version)
	b = be.AppendUint64(be.AppendUint64(be.AppendUint64(b, h.generation), h.salt), uint64(h.previousEnd))
	return be.AppendUint32(b, crc32.Checksum(b[start:], castagnoli))
}

// parseHeader reads headerBytes bytes.
func parseHeader(b []byte) (h header, fileVersion uint32, ok bool) {
	const crcAt = headerBytes - 4
	h = header{generation: be.Uint64(b[8:]), salt: be.Uint64(b[16:]), previousEnd: int64(be.Uint64(b[24:]))}
	return h, be.Uint32(b[4:]), string(b[:4]) == magic && be.Uint32(b[crcAt:]) == crc32.Checksum(b[:crcAt], castagnoli)
}

// appendFrame appends a frame with the entries of note, which may be empty, and entries.
func appendFrame(b []byte, salt uint64, note, entries []byte) []byte {
	b = be.AppendUint32(be.AppendUint64(b, salt), uint32(len(note)+len(entries)))
	b = be.AppendUint32(b, crc32.Update(crc32.Checksum(note, castagnoli), castagnoli, entries))
	return append(append(b, note...), entries...)
}

// A note is a cancellation without a log's name. Its offset is noteTentative, or the size
// that the file durably had before the frame.
const noteTentative model.Offset = -1

const noteBytes = 10

func appendNote(entries []byte, value model.Offset) []byte { return AppendCancel(entries, "", value) }

func (e *entry) isNote() bool { return e.kind == kindCancel && len(e.log) == 0 }

// Write says that bytes were written to a segment's .log file.
type Write struct {
	Log      string       // the name of the partition's directory; at most 255 bytes
	Segment  model.Offset // the segment's base offset
	Position int64
	Batches  []byte
	// Tentative is set if an earlier append to the log may not be durable. Otherwise the write shows that the log is durable up to its end.
	Tentative bool
}

// AppendWrite adds a write to the entries of a commit.
func AppendWrite(entries []byte, w Write) []byte {
	if w.Tentative {
		entries = appendNote(entries, noteTentative)
	}
	entries = appendEntryStart(entries, kindWrite, w.Log, w.Segment)
	entries = be.AppendUint32(be.AppendUint64(entries, uint64(w.Position)), uint32(len(w.Batches)))
	return append(entries, w.Batches...)
}

// AppendCancel adds a cancellation to the entries of a commit. It voids the log's earlier writes to segments whose base
// offset is less than below.
func AppendCancel(entries []byte, log string, below model.Offset) []byte {
	return appendEntryStart(entries, kindCancel, log, below)
}

func appendEntryStart(entries []byte, kind byte, log string, offset model.Offset) []byte {
	return be.AppendUint64(append(append(entries, kind, byte(len(log))), log...), uint64(offset))
}

// entry is a write or a cancellation. Its slices point into the frame.
type entry struct {
	kind     byte
	log      []byte
	offset   model.Offset // Write.Segment, or the bound of a cancellation
	position int64
	batches  []byte
}

var errEntry = errors.New("a frame has an invalid entry")

// cutEntry returns the first entry of a frame, and the rest of the frame.
func cutEntry(b []byte) (e entry, rest []byte, err error) {
	if len(b) < 2 || len(b) < 2+int(b[1])+8 {
		return entry{}, nil, errEntry
	}
	name := 2 + int(b[1])
	e, b = entry{kind: b[0], log: b[2:name], offset: model.Offset(be.Uint64(b[name:]))}, b[name+8:]
	if e.kind == kindCancel {
		return e, b, nil
	}
	if e.kind != kindWrite || len(b) < 12 {
		return entry{}, nil, errEntry
	}
	size := int64(be.Uint32(b[8:]))
	e.position, b = int64(be.Uint64(b)), b[12:]
	if e.position < 0 || e.offset < 0 || size > int64(len(b)) {
		return entry{}, nil, errEntry
	}
	e.batches = b[:size]
	return e, b[size:], nil
}
