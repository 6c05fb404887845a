package scan

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/record"
)

// decompressedBytesMax bounds a batch. It is twice the default of max.decompressed.message.bytes.
const decompressedBytesMax = 512 << 20

// limits are Reader.BatchBytesMax and Reader.Reserve.
type limits struct {
	bytesMax int
	reserve  func(bytes int) error
}

func (l limits) open(batch record.Batch) (*record.Reader, error) {
	if l.reserve == nil {
		return batch.Records(record.Limits{DecompressedBytesMax: l.bytesMax})
	}
	return batch.RecordsWithin(record.Limits{DecompressedBytesMax: l.bytesMax}, l.reserve)
}

// decode visits the records of a fetch response that lie in the range, except for markers and aborted transactions. It
// advances From past each complete batch.
func (r *Range) decode(answer *kmsg.FetchResponseTopicPartition, l limits, v Visitor) error {
	marks := kgo.FetchPartition{
		Partition: r.Partition, HighWatermark: answer.HighWatermark, LastStableOffset: answer.LastStableOffset,
		LogStartOffset: answer.LogStartOffset,
	}
	visit := func(one *kgo.Record) error { return v.Record(&marks, one) }
	committed := record.NewCommittedFilter(client.AbortedIn(answer))
	for rest := answer.RecordBatches; len(rest) > 0 && r.From < r.To; {
		batch, behind, err := record.SplitUpgrading(rest, record.Limits{DecompressedBytesMax: l.bytesMax})
		if errors.Is(err, record.ErrTruncated) { // a broker may truncate its response at any byte
			return nil
		}
		if err == nil {
			err = batch.CheckCRC()
		}
		if err != nil {
			return r.failure(err)
		}
		if v.Batch != nil {
			if err := v.Batch(*r, batch); err != nil {
				return err
			}
		}
		next := min(max(r.From, int64(batch.NextOffset())), r.To)
		if committed.Admits(batch) && v.Record != nil {
			if err := r.decodeBatch(batch, l, visit); v.Oversized != nil && errors.Is(err, record.ErrTooLarge) {
				v.Oversized(Range{r.Topic, r.Partition, min(max(r.From, int64(batch.BaseOffset())), next), next})
			} else if err != nil {
				return err
			}
		}
		r.From, rest = next, behind
	}
	return nil
}

func (r *Range) decodeBatch(batch record.Batch, l limits, visit func(*kgo.Record) error) error {
	if l.reserve != nil {
		defer l.reserve(0) //nolint:errcheck // giving back cannot fail
	}
	records, err := l.open(batch)
	if err != nil {
		return r.failure(err)
	}
	defer records.Close()
	a := batch.Attributes()
	attrs := kgo.RecordAttrsOpts{Codec: kgo.CompressionCodecType(a.Codec()), Transactional: a.Transactional()}
	if a.LogAppendTime() {
		attrs.TimestampType = 1
	}
	out := kgo.Record{
		Topic: r.Topic, Partition: r.Partition, Attrs: kgo.NewRecordAttrs(attrs), LeaderEpoch: int32(batch.LeaderEpoch()),
		ProducerID: int64(batch.ProducerID()), ProducerEpoch: int16(batch.ProducerEpoch()),
	}
	for {
		in, ok, err := records.Next()
		switch {
		case err != nil:
			return r.failure(err)
		case !ok || int64(in.Offset) >= r.To:
			return nil
		case int64(in.Offset) < r.From:
			continue
		}
		out.Offset, out.Timestamp = int64(in.Offset), time.UnixMilli(int64(in.Timestamp))
		out.Key, out.Value, out.Headers = in.Key, in.Value, out.Headers[:0]
		for _, h := range in.Headers {
			out.Headers = append(out.Headers, kgo.RecordHeader(h))
		}
		if err := visit(&out); err != nil {
			return err
		}
	}
}
