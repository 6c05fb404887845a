package records

import (
	"context"
	"math"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/record"
)

const (
	// partBytesMax bounds each of the key, the value and all headers of a record. It is twice the default of max.message.bytes.
	partBytesMax = 2 << 20
	headersMax   = 200
)

// lookupResult is the response to GET record: what a partition has at one offset.
type lookupResult struct {
	Start  int64   `json:"start"`
	End    int64   `json:"end"`
	Record *detail `json:"record"`
	// Missing says why there is no record: deleted, unwritten, compacted, oversized or marker.
	Missing     string       `json:"missing"`
	Transaction *transaction `json:"transaction"` // of the record or the marker
}

// detail is a record with its headers and the metadata of its batch.
type detail struct {
	row
	Headers       []header      `json:"headers"`
	HeaderCount   int           `json:"header_count"` // Headers may have fewer
	HeadersSize   int           `json:"headers_size"`
	Withheld      bool          `json:"withheld"` // at or above the last stable offset
	LogAppendTime bool          `json:"log_append_time"`
	Compression   string        `json:"compression"`
	LeaderEpoch   int32         `json:"leader_epoch"`
	BatchRecords  int32         `json:"batch_records"`
	BatchSize     int           `json:"batch_size"`
	Producer      *producerInfo `json:"producer"` // null: it was not idempotent
}

type header struct {
	Key   []byte `json:"key"`
	Value []byte `json:"value"`
}

type producerInfo struct {
	ID       int64  `json:"id,string"` // JavaScript's numbers have 53 bits
	Epoch    int16  `json:"epoch"`
	Sequence *int64 `json:"sequence"` // null: a coordinator wrote the record
}

// lookUp returns the record at an offset, committed or not, or says why there is none.
func lookUp(ctx context.Context, s *source) (lookupResult, error) {
	offset, err := number(s.query, "offset")
	switch {
	case err != nil:
		return lookupResult{}, err
	case offset == absent || len(s.logs) != 1:
		return lookupResult{}, endpoint.Invalid("Name a partition and an offset.")
	case s.Uncommitted:
		return lookupResult{}, endpoint.Invalid(`Leave out "uncommitted": a record is found whether it is committed or not.`)
	case s.logs[0].unavailable:
		return lookupResult{}, endpoint.Unavailable("Partition %d has no leader that answers.", s.logs[0].partition)
	}
	l := s.logs[0]
	f := lookupResult{Start: l.start, End: l.end + l.withheld}
	var batch record.Batch
	if f.Start <= offset && offset < f.End {
		s.Uncommitted, s.PartitionBytes = true, smallFetchBytes
		if batch, f.Record, err = s.readAt(ctx, offset); err != nil {
			return f, err
		}
	}
	switch {
	case f.Record != nil:
		f.Record.Withheld = offset >= l.end
		if f.Record.Transactional {
			f.Transaction = s.transactionOf(ctx, batch, s.outcomeOf(ctx, batch, offset))
		}
	case offset < f.Start || s.deleted > 0:
		f.Missing = "deleted"
	case offset >= f.End:
		f.Missing = "unwritten"
	case s.oversized > 0:
		f.Missing = "oversized"
	case batch != nil && batch.Attributes().Control():
		f.Missing, f.Transaction = "marker", s.transactionOf(ctx, batch, outcomeIn(batch))
	default:
		f.Missing = "compacted"
	}
	return f, nil
}

// readAt returns the batch and the record of an offset of the source's only log. Either may be nil.
func (s *source) readAt(ctx context.Context, offset int64) (batch record.Batch, found *detail, err error) {
	err = s.read(ctx, []scan.Range{s.rangeOf(s.logs[0].partition, offset, offset+1)}, scan.Visitor{
		Batch: func(_ scan.Range, b record.Batch) error {
			if int64(b.BaseOffset()) <= offset && offset <= int64(b.LastOffset()) {
				batch = b
			}
			return nil
		},
		Record: func(_ *kgo.FetchPartition, r *kgo.Record) error {
			found = s.detailOf(batch, r)
			return nil
		},
	})
	return batch, found, err
}

func (s *source) detailOf(b record.Batch, r *kgo.Record) *detail {
	d := &detail{
		row: s.rowOfSize(r, partBytesMax, partBytesMax), Headers: []header{}, HeaderCount: len(r.Headers),
		LogAppendTime: b.Attributes().LogAppendTime(),
		Compression:   b.Attributes().Codec().String(), LeaderEpoch: r.LeaderEpoch, BatchRecords: b.Count(), BatchSize: len(b),
	}
	for i, h := range r.Headers {
		d.HeadersSize += len(h.Key) + len(h.Value)
		if i < headersMax && d.HeadersSize <= partBytesMax {
			d.Headers = append(d.Headers, header{[]byte(h.Key), cut(h.Value, partBytesMax)})
		}
	}
	if r.ProducerID >= 0 {
		d.Producer = &producerInfo{ID: r.ProducerID, Epoch: r.ProducerEpoch}
		if base := int64(b.BaseSequence()); base >= 0 {
			d.Producer.Sequence = new((base + r.Offset - int64(b.BaseOffset())) & math.MaxInt32) // sequences wrap
		}
	}
	return d
}
