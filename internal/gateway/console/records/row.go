package records

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kgo"

	fields "github.com/chronik/chronik/internal/schema/filter"
)

// A list shows one line per record, so it carries only this many bytes of each.
const (
	rowKeyBytes   = 128
	rowValueBytes = 512
)

// row is a record in a list. Key and Value may be shorter than their sizes.
type row struct {
	Partition     int32  `json:"partition"`
	Offset        int64  `json:"offset"`
	Timestamp     int64  `json:"timestamp"`
	Key           []byte `json:"key"`
	Value         []byte `json:"value"`
	KeySize       int    `json:"key_size"`
	ValueSize     int    `json:"value_size"`
	Transactional bool   `json:"transactional"`
	readings
	// Cells has one entry for each column of the request. It is null if the record lacks the field.
	Cells []*fields.Cell `json:"cells,omitempty"`
}

func (s *source) rowOf(r *kgo.Record) row { return s.rowOfSize(r, rowKeyBytes, rowValueBytes) }

func (s *source) rowOfSize(r *kgo.Record, keyBytes, valueBytes int) row {
	listed := row{
		Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(), Transactional: r.Attrs.IsTransactional(),
		Key: cut(r.Key, keyBytes), KeySize: len(r.Key), Value: cut(r.Value, valueBytes), ValueSize: len(r.Value),
		readings: s.decoder.read(r, keyBytes, valueBytes),
	}
	if d := s.decoder; d != nil && d.columns != nil {
		listed.Cells = d.columns.Cells(d.documents(r, listed.readings))
	}
	return listed
}

// cut returns a copy of the first bytesMax bytes. nil stays nil, and empty stays empty.
func cut(b []byte, bytesMax int) []byte { return bytes.Clone(b[:min(len(b), bytesMax)]) }
