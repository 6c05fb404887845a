package point

import (
	"context"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// LogReader reads the records of points, from their remote logs and their tails.
type LogReader struct {
	Remote *tier.Bucket
	// StoreOf returns the store that has a tail object.
	StoreOf func(key string) objstore.Store
}

// Starts has the partitions to read, each with its first offset.
type Starts map[model.TopicID]map[model.Partition]model.Offset

// Set adds a partition.
func (s Starts) Set(topic model.TopicID, n model.Partition, offset model.Offset) {
	if s[topic] == nil {
		s[topic] = make(map[model.Partition]model.Offset)
	}
	s[topic][n] = offset
}

// Read calls take with the batches that a point has of some partitions, each partition's in their order.
func (r LogReader) Read(ctx context.Context, p *Point, from Starts, take func(model.TopicID, model.Partition, record.Batch) error) error {
	takeAll := func(topic model.TopicID, n model.Partition, batches []byte) error {
		return EachBatch(batches, func(b record.Batch) error {
			if b.NextOffset() <= from[topic][n] {
				return nil
			}
			return take(topic, n, b)
		})
	}
	for topic, offsets := range from {
		t := p.Image.Topics.ByID(topic)
		for n, offset := range offsets {
			remote := t.RemoteOf(n)
			for batches, err := range r.Remote.BatchesBetween(ctx, remote, max(offset, t.StartOf(n)), remote.End) {
				if err == nil {
					err = takeAll(topic, n, batches)
				}
				if err != nil {
					return err
				}
			}
		}
	}
	tails := TailReader{
		Download: func(t *Tail) ([]Piece, error) { return t.Read(ctx, r.StoreOf(t.Key)) },
		Take:     func(piece Piece) error { return takeAll(piece.Topic, piece.Partition, piece.Batches) },
	}
	return tails.Read(p, func(topic model.TopicID, n model.Partition) *TailPosition {
		if offset, ok := from[topic][n]; ok {
			return new(p.Partitions[topic][n].PositionAt(offset, TailPosition{}))
		}
		return nil
	})
}

// EachBatch calls take with each batch, until it fails.
func EachBatch(batches []byte, take func(record.Batch) error) (err error) {
	for len(batches) > 0 && err == nil {
		var b record.Batch
		if b, batches, err = record.Split(batches); err == nil {
			err = take(b)
		}
	}
	return err
}

// EachRecord calls take with each record of a batch.
func EachRecord(b record.Batch, take func(record.Record)) error {
	records, err := b.Records(record.Limits{})
	if err != nil {
		return err
	}
	defer records.Close()
	r, ok, err := records.Next()
	for ; ok; r, ok, err = records.Next() {
		take(r)
	}
	return err
}
