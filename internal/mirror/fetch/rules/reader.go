package rules

import (
	"fmt"
	"iter"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// Batches yields the whole batches at the beginning of some bytes.
func Batches(batches []byte) iter.Seq[record.Batch] {
	return func(yield func(record.Batch) bool) {
		for b, rest, err := record.Split(batches); err == nil && yield(b); {
			b, rest, err = record.Split(rest)
		}
	}
}

// The names of the two logs in messages.
const Here, AtSource = "here", "at the source"

// Bounds are a log's start offset, last stable offset and high watermark. The field names are part of the protocol between nodes.
type Bounds struct{ Start, Stable, End model.Offset }

// Fetched is the result of one read: complete batches, or none at the end of the log. After a read with the isolation
// level read_committed, it has the aborted transactions among them.
type Fetched struct {
	Batches []byte
	Aborted []record.Aborted
	// Log has the bounds in a response of the source, and Bytes its size.
	Log   Bounds
	Bytes int
}

// Reader reads the batches and records of one log within its bounds, and checks their CRCs. Below Stable it tells aborted
// batches from committed ones the way a consumer does. The offsets that it is asked for must not decrease from call to call.
type Reader struct {
	Bounds
	Read func(from model.Offset, committed bool) (Fetched, error)
	// Place is Here or AtSource.
	Place       string
	SkipHeaders bool

	// Batch is the current batch, and Aborted says that it belongs to an aborted transaction. The reader sets them.
	Batch   record.Batch
	Aborted bool

	records *record.Reader         // of the current batch, or nil if none was asked for
	record  record.Record          // the current record
	rest    []byte                 // the batches that are buffered after the current one
	filter  record.CommittedFilter // of the buffered read
	ended   bool
}

func readerOf(b record.Batch) *Reader {
	return &Reader{End: b.NextOffset(), SkipHeaders: true, Batch: b}
}

// Visible reports whether a read_committed consumer gets the current record.
func (r *Reader) Visible() bool {
	return r.record.Offset < r.Stable && !r.Aborted && !r.Batch.Attributes().Control()
}

// Drained reports whether the next batch needs another read.
func (r *Reader) Drained() bool { return len(r.rest) == 0 }

// Close releases the buffers that decompress the current batch.
func (r *Reader) Close() {
	if r.records != nil {
		r.records.Close()
		r.records = nil
	}
}

// BatchAt returns the batch that contains an offset, or else the next batch, or nil at the end of the log.
func (r *Reader) BatchAt(offset model.Offset) (_ record.Batch, err error) {
	offset = max(offset, r.Start)
	if offset >= r.End {
		return nil, nil
	}
	for asked := false; !r.ended && (r.Batch == nil || r.Batch.NextOffset() <= offset); {
		r.Close()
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
	return r.Batch, nil
}

func (r *Reader) failure(offset model.Offset, err error) error {
	return fmt.Errorf("read offset %d %s: %w", offset, r.Place, err)
}

// fill replaces the buffer with the batches from an offset on.
func (r *Reader) fill(offset model.Offset) error {
	committed := offset < r.Stable
	got, err := r.Read(offset, committed)
	if err == nil && committed && len(got.Batches) == 0 && r.Stable < r.End { // compaction has left nothing below Stable
		got, err = r.Read(r.Stable, false)
	}
	r.Batch, r.rest, r.filter = nil, got.Batches, record.NewCommittedFilter(got.Aborted)
	r.ended = len(r.rest) == 0
	return err
}

// nextBatch makes the first buffered batch the current one.
func (r *Reader) nextBatch() (err error) {
	if r.Batch, r.rest, err = record.Split(r.rest); err != nil {
		return err
	}
	r.Aborted = !r.filter.Admits(r.Batch) && !r.Batch.Attributes().Control()
	return r.Batch.CheckCRC()
}

// RecordIn returns the first record in [from, to), or nil. It is valid until the next call.
func (r *Reader) RecordIn(from, to model.Offset) (*record.Record, error) {
	for from, to = max(from, r.Start), min(to, r.End); from < to; from = r.Batch.NextOffset() {
		b, err := r.BatchAt(from)
		if b == nil || b.BaseOffset() >= to {
			return nil, err
		}
		if r.records == nil {
			r.record.Offset = model.NoOffset
			r.records, err = b.Records(record.Limits{SkipHeaders: r.SkipHeaders})
		}
		more := true
		for err == nil && more && r.record.Offset < from {
			r.record, more, err = r.records.Next()
		}
		switch {
		case err != nil:
			return nil, r.failure(from, err)
		case !more:
			r.record.Offset = model.NoOffset
		case r.record.Offset < to:
			return &r.record, nil
		default:
			return nil, nil
		}
	}
	return nil, nil
}

// Has reports whether the log has a record at an offset.
func (r *Reader) Has(offset model.Offset) (bool, error) {
	found, err := r.RecordIn(offset, offset+1)
	return found != nil, err
}

// HasBatchOf reports whether the log has records of a producer from an offset on.
func (r *Reader) HasBatchOf(producer model.ProducerID, from model.Offset) (bool, error) {
	for ; ; from = r.Batch.NextOffset() {
		b, err := r.BatchAt(from)
		if b == nil || b.BaseOffset() >= r.End {
			return false, err
		}
		if b.ProducerID() == producer && !b.Attributes().Control() {
			return true, nil
		}
	}
}

// Each calls do for all records, in order, and closes the reader.
func (r *Reader) Each(do func(*record.Record) error) error {
	defer r.Close()
	for from := r.Start; ; from = r.record.Offset + 1 {
		found, err := r.RecordIn(from, r.End)
		if found == nil {
			return err
		}
		if err := do(found); err != nil {
			return err
		}
	}
}
