package deadletter

import (
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// originals reads the records that dead letters copy. While offsets ascend it reads and decompresses each batch once.
type originals struct {
	read   func(model.TopicPartition, model.Offset) ([]byte, error)
	limits record.Limits

	source model.TopicPartition
	reader *record.Reader // nil: no batch is open
	// [from, end) are the offsets that can still be read from the open batch.
	from, end model.Offset
	last      record.Record // the last one that reader has returned
}

// find returns a record, valid until the next call. The record is empty if retention or compaction has removed it, or
// its batch cannot be read; its dead letter then has only headers.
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
	if reader, err := batch.Records(o.limits); err == nil {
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
		o.last = next
		if !ok {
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
