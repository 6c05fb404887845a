package deadletter

import (
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/record"
)

// originals finds the records that letters stand for. While offsets ascend it reads and
// decompresses each batch once.
type originals struct {
	read func(model.TopicPartition, model.Offset) ([]byte, error)

	source model.TopicPartition
	reader *record.Reader // nil: no batch is open
	// from and end are the offsets that the open batch can still answer for.
	from, end model.Offset
	last      record.Record // that the reader has returned
}

// find returns a record, valid until the next call. It is empty if retention or compaction has
// taken it, or its batch cannot be read: its letter has the headers alone then.
func (o *originals) find(source model.TopicPartition, offset model.Offset) (record.Record, error) {
	if o.reader == nil || source != o.source || offset < o.from || offset >= o.end {
		batches, err := o.read(source, offset)
		if _, gone := errors.AsType[*partition.OffsetOutOfRangeError](err); err != nil && !gone {
			return record.Record{}, fmt.Errorf("copy offset %d of %s: %w", offset, source, err)
		}
		o.open(batches)
	}
	o.source, o.from = source, offset
	if !o.advanceTo(offset) {
		return record.Record{}, nil
	}
	return o.last, nil
}

func (o *originals) open(batches []byte) {
	o.close()
	batch, _, err := record.Split(batches)
	if err != nil || batch.Attributes().Control() {
		return
	}
	if reader, err := batch.Records(record.Limits{}); err == nil {
		o.reader, o.end, o.last = reader, batch.NextOffset(), record.Record{Offset: model.NoOffset}
	}
}

// advanceTo reports whether the open batch has a record at the offset.
func (o *originals) advanceTo(offset model.Offset) bool {
	if o.reader == nil {
		return false
	}
	for o.last.Offset < offset {
		next, ok, err := o.reader.Next()
		if err != nil || !ok {
			next = record.Record{Offset: o.end}
		}
		if o.last = next; !ok {
			return false
		}
	}
	return o.last.Offset == offset
}

func (o *originals) close() {
	if o.reader != nil {
		o.reader.Close()
		o.reader = nil
	}
}
