package segment

import (
	"encoding/binary"
	"fmt"
	"io"
	"sort"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// TxnEntrySize is the size of an entry of a .txnindex file, which lists the aborted transactions whose marker is
// in the segment, in the order of the markers. Big-endian:
//
//	0   2               10              18              26              34
//	┌───┬───────────────┬───────────────┬───────────────┬───────────────┐
//	│ 0 │  producer id  │ first offset  │  last offset  │ last stable   │
//	└───┴───────────────┴───────────────┴───────────────┴───────────────┘
const TxnEntrySize = 34

// TxnEntry is an entry of a transaction index: an aborted transaction.
type TxnEntry struct {
	Producer    model.ProducerID
	First, Last model.Offset // both inclusive; Last is the abort marker's
	LastStable  model.Offset // the log's last stable offset (exclusive) once the transaction had ended
}

// IsZeroed reports whether the entry consists of zeros that a power loss has left. Taken literally, it would abort
// the records of producer 0 from offset 0 on. Sealed segments of releases before 0.4 may have such entries.
func (e TxnEntry) IsZeroed() bool { return e.Last == 0 }

// Encode returns the entry as the index stores it.
func (e TxnEntry) Encode() []byte {
	b := make([]byte, TxnEntrySize)
	binary.BigEndian.PutUint64(b[2:], uint64(e.Producer))
	binary.BigEndian.PutUint64(b[10:], uint64(e.First))
	binary.BigEndian.PutUint64(b[18:], uint64(e.Last))
	binary.BigEndian.PutUint64(b[26:], uint64(e.LastStable))
	return b
}

// DecodeTxnEntry is the inverse of TxnEntry.Encode. It checks the version and the range of offsets.
func DecodeTxnEntry(b []byte) (TxnEntry, error) {
	if version := int16(binary.BigEndian.Uint16(b)); version != 0 {
		return TxnEntry{}, fmt.Errorf("aborted transaction of version %d", version)
	}
	e := TxnEntry{
		Producer:   model.ProducerID(binary.BigEndian.Uint64(b[2:])),
		First:      model.Offset(binary.BigEndian.Uint64(b[10:])),
		Last:       model.Offset(binary.BigEndian.Uint64(b[18:])),
		LastStable: model.Offset(binary.BigEndian.Uint64(b[26:])),
	}
	if e.First < 0 || e.Last < e.First {
		return TxnEntry{}, fmt.Errorf("aborted transaction [%d, %d]", e.First, e.Last)
	}
	return e, nil
}

// Aborted is an aborted transaction as a Fetch response lists it.
type Aborted = record.Aborted

// TxnIndex searches a .txnindex file. The zero TxnIndex is empty, like that of most segments.
type TxnIndex struct {
	Name    string // for error messages
	File    io.ReaderAt
	Entries int
}

// All returns every entry.
func (x TxnIndex) All() ([]TxnEntry, error) {
	if x.Entries == 0 {
		return nil, nil
	}
	return x.read(make([]byte, x.Entries*TxnEntrySize), 0)
}

// txnChunkEntries is how many entries Find reads at a time: about 4 KiB.
const txnChunkEntries = 120

// Find appends to out the aborted transactions that have records in [from, to). It reads only the relevant entries,
// since a segment may have millions. Unless done is set, the caller has to search the next segment too: a
// transaction is listed in the segment of its marker.
func (x TxnIndex) Find(from, to model.Offset, out []Aborted) (_ []Aborted, done bool, err error) {
	if x.Entries == 0 {
		return out, false, nil
	}
	buf := make([]byte, txnChunkEntries*TxnEntrySize)
	var entries []TxnEntry
	i := sort.Search(x.Entries, func(i int) bool {
		if err == nil {
			entries, err = x.read(buf[:TxnEntrySize], i)
		}
		return err != nil || entries[0].Last >= from
	})
	for ; i < x.Entries && err == nil; i += txnChunkEntries {
		entries, err = x.read(buf[:min(txnChunkEntries, x.Entries-i)*TxnEntrySize], i)
		for _, e := range entries {
			if e.First < to && !e.IsZeroed() {
				out = append(out, Aborted{ProducerID: e.Producer, FirstOffset: e.First})
			}
			if e.LastStable >= to { // all later entries begin at or after to
				return out, true, nil
			}
		}
	}
	return out, false, err
}

// read returns as many entries as fill buf, beginning with entry number first.
func (x TxnIndex) read(buf []byte, first int) ([]TxnEntry, error) {
	position := int64(first) * TxnEntrySize
	if err := readFull(x.File, x.Name, buf, position); err != nil {
		return nil, err
	}
	entries := make([]TxnEntry, 0, len(buf)/TxnEntrySize)
	for at := 0; at < len(buf); at += TxnEntrySize {
		e, err := DecodeTxnEntry(buf[at:])
		if err != nil {
			return nil, &CorruptError{Path: x.Name, Position: position + int64(at), Offset: model.NoOffset, Reason: err.Error()}
		}
		entries = append(entries, e)
	}
	return entries, nil
}
