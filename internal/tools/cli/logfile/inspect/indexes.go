package inspect

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
)

// index reads the entries of one index file, up to the first invalid one. A missing file has no entries: a node rebuilds it when needed.
type index struct {
	path     string
	severity Severity
	remedy   string
	file     *os.File
	reader   *bufio.Reader
	entry    []byte // nil after the last one
	position int64
	findings []Finding
}

func openIndex(s Segment, suffix string, entrySize int) *index {
	x := &index{path: segmentFile(filepath.Dir(s.Path), s.Base, suffix), severity: Warning, remedy: remedyRebuild, position: wholeFile}
	info, err := os.Stat(x.path)
	if err != nil || !s.named || !info.Mode().IsRegular() {
		return x
	}
	if x.file, err = os.Open(x.path); err != nil {
		x.findings = unreadable(x.path, err)
		return x
	}
	x.reader, x.entry, x.position = bufio.NewReader(x.file), make([]byte, entrySize), -int64(entrySize)
	return x
}

// next advances to the next entry.
func (x *index) next() {
	if x.entry == nil {
		return
	}
	x.position += int64(len(x.entry))
	n, err := io.ReadFull(x.reader, x.entry)
	switch {
	case err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF):
		x.entry, x.findings = nil, unreadable(x.path, err)
	case !slices.ContainsFunc(x.entry[:n], func(b byte) bool { return b != 0 }):
		x.entry = nil // Kafka fills the indexes of the active segment with zeros
	case err != nil:
		x.wrong("the file ends within an entry")
	}
}

// wrong records a finding at the current entry, unless there is one already, and stops reading.
func (x *index) wrong(format string, args ...any) {
	if x.findings == nil {
		x.findings = []Finding{{x.severity, x.path, x.position, fmt.Sprintf(format, args...), x.remedy}}
	}
	x.entry = nil
}

// indexes compares a segment's indexes with its batches, as these are read.
type indexes struct {
	segment                 Segment
	offsets, times, aborted *index
	indexed                 model.Offset              // the offset of the last entry of the offset index
	open                    map[model.ProducerID]bool // producers with records in this segment that no marker has ended yet
}

func openIndexes(s Segment) *indexes {
	x := &indexes{
		segment: s, indexed: model.NoOffset, open: make(map[model.ProducerID]bool),
		offsets: openIndex(s, ".index", segment.OffsetEntrySize),
		times:   openIndex(s, ".timeindex", segment.TimeEntrySize),
		aborted: openIndex(s, ".txnindex", segment.TxnEntrySize),
	}
	x.aborted.severity, x.aborted.remedy = Damage, remedyAborts(filepath.Dir(s.Path))
	for _, each := range x.all() {
		each.next()
	}
	return x
}

func (x *indexes) all() []*index { return []*index{x.offsets, x.times, x.aborted} }

// batch checks the index entries up to a batch. aborts says whether the batch is an abort marker.
func (x *indexes) batch(p Piece, aborts bool) {
	b := p.Batch
	for ; x.offsets.entry != nil; x.offsets.next() {
		entry := segment.DecodeOffsetEntry(x.offsets.entry, x.segment.Base)
		offset, position := entry.Offset, entry.Position
		if position > p.Position {
			break
		}
		// Kafka may name the last offset of several batches that it has appended together.
		if position < p.Position || offset < b.BaseOffset() || offset <= x.indexed || x.segment.beyond(offset) {
			x.offsets.wrong("the entry for offset %d points to byte %d, where no such batch begins", offset, position)
		}
		x.indexed = offset
	}
	for ; x.times.entry != nil; x.times.next() {
		entry := segment.DecodeTimeEntry(x.times.entry, x.segment.Base)
		offset, timestamp := entry.Offset, entry.Timestamp
		if offset > b.LastOffset() {
			break
		}
		if timestamp != b.MaxTimestamp() {
			x.times.wrong("the entry for offset %d has timestamp %d, and the batch has %d", offset, timestamp, b.MaxTimestamp())
		}
	}
	x.transactions(b, aborts)
}

// transactions checks the transaction index up to a batch.
func (x *indexes) transactions(b record.Batch, aborts bool) {
	listed := false
	for ; x.aborted.entry != nil; x.aborted.next() {
		entry, err := segment.DecodeTxnEntry(x.aborted.entry)
		marker, producer := entry.Last, entry.Producer
		if marker > b.LastOffset() {
			break
		}
		switch {
		case err != nil:
			x.aborted.wrong("the entry is not valid: %v", err)
		case marker < b.BaseOffset() || b.Count() == 0: // compaction has removed the marker
		case !aborts || producer != b.ProducerID():
			x.aborted.wrong("the entry says that producer %d has aborted at offset %d, and the log has no such marker", producer, marker)
		default:
			listed = true
		}
	}
	if aborts && !listed && x.open[b.ProducerID()] && x.segment.Limit != NoLimit {
		x.aborted.wrong("the abort at offset %d is not listed, so read_committed consumers get its records", b.BaseOffset())
	}
	if b.Attributes().Control() {
		delete(x.open, b.ProducerID())
	} else if b.Attributes().Transactional() && b.Count() > 0 {
		x.open[b.ProducerID()] = true
	}
}

// finish closes the files and returns the findings. If the segment is still growing, its indexes may be ahead of what was read.
func (x *indexes) finish(growing bool) (findings []Finding) {
	for _, each := range x.all() {
		if each.entry != nil && !growing {
			each.wrong("the entry points beyond the segment's last batch")
		}
		if each.file != nil {
			each.file.Close() //nolint:errcheck // it was only read
		}
		findings = append(findings, each.findings...)
	}
	return findings
}
