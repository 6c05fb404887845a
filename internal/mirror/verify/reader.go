package verify

import (
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// The two logs, as indexes of arrays.
const (
	here = iota
	atSource
)

// placeOf names a log in messages.
func placeOf(side int) string { return [...]string{here: "here", atSource: "at the source"}[side] }

// bounds are a log's start offset, last stable offset and high watermark.
type bounds struct{ Start, Stable, End model.Offset }

// fetched is the result of one read: complete batches, or none at the end of the log. After a read with the isolation
// level read_committed, it has the aborted transactions among them.
type fetched struct {
	batches []byte
	aborted []record.Aborted
}

// logReader reads the batches of one log in order, within its bounds. Below Stable it tells aborted batches from
// committed ones the way a consumer does.
type logReader struct {
	bounds
	side int
	read func(from model.Offset, committed bool) (fetched, error)

	batch   record.Batch           // the current batch, whose CRC has been checked
	aborted bool                   // the current batch belongs to an aborted transaction
	rest    []byte                 // the batches that are buffered after the current one
	filter  record.CommittedFilter // of the buffered read
	ended   bool
}

// at returns the batch that contains an offset, or else the next batch, or nil at the end of the log. The offset must
// not decrease from call to call.
func (r *logReader) at(offset model.Offset) (_ record.Batch, err error) {
	offset = max(offset, r.Start)
	if offset >= r.End {
		return nil, nil
	}
	for asked := false; !r.ended; {
		if r.batch != nil && r.batch.NextOffset() > offset {
			break
		}
		switch {
		case len(r.rest) > 0:
			err = r.nextBatch()
		case asked:
			err = fmt.Errorf("the read has returned only earlier batches: %w", record.ErrCorrupt)
		default:
			err = r.fill(offset)
			asked = true
		}
		if err != nil {
			return nil, r.failure(offset, err)
		}
	}
	return r.batch, nil
}

func (r *logReader) failure(offset model.Offset, err error) error {
	return fmt.Errorf("read offset %d %s: %w", offset, placeOf(r.side), err)
}

// fill replaces the buffer with the batches from an offset on.
func (r *logReader) fill(offset model.Offset) error {
	committed := offset < r.Stable
	got, err := r.read(offset, committed)
	if err == nil && committed && len(got.batches) == 0 && r.Stable < r.End { // compaction has left nothing below Stable
		got, err = r.read(r.Stable, false)
	}
	r.batch, r.rest, r.filter = nil, got.batches, record.NewCommittedFilter(got.aborted)
	r.ended = len(r.rest) == 0
	return err
}

// nextBatch makes the first buffered batch the current one.
func (r *logReader) nextBatch() (err error) {
	if r.batch, r.rest, err = record.Split(r.rest); err != nil {
		return err
	}
	if err := r.batch.CheckCRC(); err != nil {
		return err
	}
	r.aborted = !r.filter.Admits(r.batch) && !r.batch.Attributes().Control()
	return nil
}

// has reports whether the log has a record at an offset.
func (r *logReader) has(offset model.Offset) (bool, error) {
	b, err := r.at(offset)
	if err != nil || offset < r.Start {
		return false, err
	}
	found := openRecords(b, offset, offset+1)
	defer found.close()
	if found.err != nil {
		return false, r.failure(offset, found.err)
	}
	return found.Offset == offset, nil
}

// hasOnlyMarkers reports whether the log has a transaction marker at each offset of a range.
func (r *logReader) hasOnlyMarkers(from, end model.Offset) bool {
	for offset := from; offset < end; offset++ {
		if b, err := r.at(offset); err != nil || b == nil || b.BaseOffset() != offset || !b.Attributes().Control() {
			return false
		}
	}
	return true
}

// recordCursor iterates over a batch's records below the offset end. After the last record, Offset equals end.
type recordCursor struct {
	record.Record
	batch  record.Batch
	reader *record.Reader
	end    model.Offset
	err    error
}

// openRecords returns a cursor at the first record of b in [from, end). b may be nil.
func openRecords(b record.Batch, from, end model.Offset) *recordCursor {
	r := &recordCursor{Record: record.Record{Offset: end}, batch: b, end: end}
	if b == nil || b.BaseOffset() >= end {
		return r
	}
	r.reader, r.err = b.Records(record.Limits{})
	if r.err != nil {
		return r
	}
	for r.next(); r.Offset < from; {
		r.next()
	}
	return r
}

func (r *recordCursor) next() {
	var more bool
	r.Record, more, r.err = r.reader.Next()
	if !more || r.err != nil || r.Offset > r.end {
		r.Offset = r.end
	}
}

func (r *recordCursor) close() {
	if r.reader != nil {
		r.reader.Close()
	}
}
