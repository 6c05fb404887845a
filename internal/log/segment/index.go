package segment

import (
	"encoding/binary"
	"io"
	"math"
	"sort"

	"github.com/chronik/chronik/internal/kafka/model"
)

// RelativeOffsetMax is the greatest distance of an offset from its segment's base offset that an index can store.
const RelativeOffsetMax = math.MaxInt32

// Index is the content of an offset or time index: a sorted array of fixed-size entries. The zero Index is empty.
type Index struct {
	Name    string       // for error messages
	Base    model.Offset // the segment's base offset
	File    io.ReaderAt
	Entries int // number of entries in File
	// Unwritten has further entries that follow those in File. Only a segment that is still written has any. A search
	// that ends in Unwritten does not read File.
	Unwritten []byte
}

// search returns the last entry for which match is true, and the number of entries up to and including it; 0 if
// there is none. match must be true for a prefix of the entries.
func (x Index) search(size int, match func(entry []byte) bool) (entry []byte, n int, err error) {
	if n = sort.Search(len(x.Unwritten)/size, func(i int) bool { return !match(x.Unwritten[i*size:]) }); n > 0 {
		return x.Unwritten[(n-1)*size:], x.Entries + n, nil
	}
	if x.Entries == 0 {
		return nil, 0, nil
	}
	// The binary search ends after its last match, so keeping each match saves reading it again.
	buf := make([]byte, 2*size)
	entry, probe := buf[:size], buf[size:]
	n = sort.Search(x.Entries, func(i int) bool {
		if err == nil {
			err = readFull(x.File, x.Name, probe, int64(i)*int64(size))
		}
		if err != nil || !match(probe) {
			return true
		}
		entry, probe = probe, entry
		return false
	})
	if err != nil {
		return nil, 0, err
	}
	return entry, n, nil
}

// OffsetEntrySize is the size of an entry of a .index file, which maps offsets to positions. The file has one
// entry for every index.interval.bytes of records, big-endian:
//
//	0         4         8
//	┌─────────┬─────────┐
//	│ offset  │position │   offset: of a batch's last record, minus the segment's base offset
//	└─────────┴─────────┘   position: where that batch begins in the .log
//
// Both increase strictly.
const OffsetEntrySize = 8

// OffsetEntry is an entry of an offset index.
type OffsetEntry struct {
	Offset   model.Offset
	Position int64
}

// Encode returns the entry as the index of the segment at base stores it.
func (e OffsetEntry) Encode(base model.Offset) (b [OffsetEntrySize]byte) {
	binary.BigEndian.PutUint32(b[0:], uint32(e.Offset-base))
	binary.BigEndian.PutUint32(b[4:], uint32(e.Position))
	return b
}

// DecodeOffsetEntry is the inverse of OffsetEntry.Encode.
func DecodeOffsetEntry(b []byte, base model.Offset) OffsetEntry {
	return OffsetEntry{base + model.Offset(int32(binary.BigEndian.Uint32(b[0:]))), int64(int32(binary.BigEndian.Uint32(b[4:])))}
}

// OffsetIndex searches a .index file.
type OffsetIndex Index

// Lookup returns a position at or before the batch that contains offset.
func (x OffsetIndex) Lookup(offset model.Offset) (position int64, err error) {
	e, _, err := x.entryFor(offset)
	return e.Position, err
}

// entryFor returns the last entry at or below an offset.
func (x OffsetIndex) entryFor(offset model.Offset) (_ OffsetEntry, found bool, err error) {
	e, n, err := Index(x).search(OffsetEntrySize, func(e []byte) bool { return DecodeOffsetEntry(e, x.Base).Offset <= offset })
	if n == 0 {
		return OffsetEntry{}, false, err
	}
	return DecodeOffsetEntry(e, x.Base), true, nil
}

// CountBelow returns the number of entries that point below a position.
func (x OffsetIndex) CountBelow(position int64) (int, error) {
	_, n, err := Index(x).search(OffsetEntrySize, func(e []byte) bool { return DecodeOffsetEntry(e, x.Base).Position < position })
	return n, err
}

// TimeEntrySize is the size of an entry of a .timeindex file, which maps timestamps to offsets, big-endian:
//
//	0                   8         12
//	┌───────────────────┬─────────┐   timestamp: the largest so far in the segment
//	│     timestamp     │ offset  │   offset: of the last record of the batch that has
//	└───────────────────┴─────────┘   it, minus the segment's base offset
//
// Timestamps increase strictly, and offsets never decrease. The last entry of a sealed segment has the segment's
// largest timestamp. Records without a timestamp, or with one before 1970, have no entries.
const TimeEntrySize = 12

// TimeEntry is an entry of a time index.
type TimeEntry struct {
	Timestamp model.Timestamp
	Offset    model.Offset
}

// NoTimeEntry returns the entry that stands for "none" in the segment at base. It sorts before all real entries.
func NoTimeEntry(base model.Offset) TimeEntry { return TimeEntry{model.NoTimestamp, base} }

// Encode returns the entry as the index of the segment at base stores it.
func (e TimeEntry) Encode(base model.Offset) (b [TimeEntrySize]byte) {
	binary.BigEndian.PutUint64(b[0:], uint64(e.Timestamp))
	binary.BigEndian.PutUint32(b[8:], uint32(e.Offset-base))
	return b
}

// DecodeTimeEntry is the inverse of TimeEntry.Encode.
func DecodeTimeEntry(b []byte, base model.Offset) TimeEntry {
	return TimeEntry{model.Timestamp(binary.BigEndian.Uint64(b[0:])), base + model.Offset(int32(binary.BigEndian.Uint32(b[8:])))}
}

// TimeIndex searches a .timeindex file. Its methods return NoTimeEntry if no entry matches.
type TimeIndex Index

// Before returns the last entry with a timestamp less than ts. All records before its offset are older than ts.
func (x TimeIndex) Before(ts model.Timestamp) (TimeEntry, error) {
	e, _, err := x.search(func(e TimeEntry) bool { return e.Timestamp < ts })
	return e, err
}

// Below returns the last entry with an offset below end, and the number of such entries. No earlier batch has a
// greater timestamp than the entry.
func (x TimeIndex) Below(end model.Offset) (TimeEntry, int, error) {
	return x.search(func(e TimeEntry) bool { return e.Offset < end })
}

func (x TimeIndex) search(match func(TimeEntry) bool) (TimeEntry, int, error) {
	e, n, err := Index(x).search(TimeEntrySize, func(e []byte) bool { return match(DecodeTimeEntry(e, x.Base)) })
	if n == 0 {
		return NoTimeEntry(x.Base), 0, err
	}
	return DecodeTimeEntry(e, x.Base), n, nil
}

// Last returns the last entry.
func (x TimeIndex) Last() (TimeEntry, error) {
	if len(x.Unwritten) > 0 {
		return DecodeTimeEntry(x.Unwritten[len(x.Unwritten)-TimeEntrySize:], x.Base), nil
	}
	if x.Entries == 0 {
		return NoTimeEntry(x.Base), nil
	}
	e := make([]byte, TimeEntrySize)
	if err := readFull(x.File, x.Name, e, int64(x.Entries-1)*TimeEntrySize); err != nil {
		return NoTimeEntry(x.Base), err
	}
	return DecodeTimeEntry(e, x.Base), nil
}
