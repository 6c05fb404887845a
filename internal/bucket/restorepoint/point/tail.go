package point

import (
	"errors"
	"fmt"
	"math"

	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// The body of a tail object is an index, followed by the log's batches unchanged. Numbers are varints:
//
//	count | for each piece: topic id, 16 | partition | from | end - from | length
//	the pieces' batches, in the same order
//
// tailBytesMax leaves room for the largest batch.
const tailBytesMax = 4 << 30

// Piece is a contiguous part of one partition's tail within a tail object.
type Piece struct {
	Topic     model.TopicID
	Partition model.Partition
	// [From, End) is the piece's offset range. The first batch may begin below From, if the log start offset is within
	// that batch. Compaction may have left gaps anywhere, including at the end.
	From, End model.Offset
	Batches   []byte
}

// TailWriter builds tail objects, one after the other. The zero value is an empty object.
type TailWriter struct {
	pieces  int64
	index   codec.Writer
	batches []byte
}

// Add copies a piece into the object.
func (w *TailWriter) Add(p Piece) {
	w.pieces++
	w.index = w.index.UUID(p.Topic).Varints(int64(p.Partition), int64(p.From), int64(p.End-p.From), int64(len(p.Batches)))
	w.batches = append(w.batches, p.Batches...)
}

// Size returns the approximate size of the object, or 0 if it has no pieces.
func (w *TailWriter) Size() int { return len(w.index) + len(w.batches) }

// Finish returns the encoded object, to be stored under key, and resets the writer.
func (w *TailWriter) Finish(key string) []byte {
	head := codec.Writer(header(tailMagic)).Varints(w.pieces)
	data := make([]byte, 0, len(head)+w.Size()+checksumBytes)
	data = append(append(append(data, head...), w.index...), w.batches...)
	w.pieces = 0
	w.index = w.index[:0]
	w.batches = w.batches[:0]
	return seal(key, data)
}

// DecodeTail verifies a tail object and returns its pieces, whose batches point into data.
func DecodeTail(key string, data []byte) ([]Piece, error) {
	body, err := unseal(key, tailMagic, data)
	if err != nil {
		return nil, err
	}
	return decodePieces(body)
}

func decodePieces(body []byte) (pieces []Piece, err error) {
	r := codec.NewReader(body)
	var lengths []int64
	var total int64
	for n := r.VarintCount(); n > 0 && r.Err() == nil; n-- {
		p := Piece{Topic: r.UUID(), Partition: model.Partition(readInRange(r, 0, math.MaxInt32))}
		p.From = model.Offset(readInRange(r, 0, math.MaxInt64-1))
		p.End = p.From + model.Offset(readInRange(r, 1, math.MaxInt64-int64(p.From)))
		length := readInRange(r, 0, int64(len(body))-total)
		pieces = append(pieces, p)
		lengths = append(lengths, length)
		total += length
	}
	if err := r.Err(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	rest := body[int64(len(body))-total:]
	for i, length := range lengths {
		pieces[i].Batches = rest[:length:length]
		rest = rest[length:]
	}
	return pieces, nil
}

// from verifies a piece's batches, and returns the piece without the batches that end at or below offset.
func (p Piece) from(offset model.Offset) (Piece, error) {
	next := model.Offset(0)
	for rest := p.Batches; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err == nil {
			err = b.CheckCRC()
		}
		if err == nil {
			ascending := next <= b.BaseOffset() && b.BaseOffset() < b.NextOffset()
			endsInPiece := p.From < b.NextOffset() && b.NextOffset() <= p.End
			if !ascending || !endsInPiece {
				err = errors.New("a batch has the wrong offsets")
			}
		}
		if err != nil {
			return Piece{}, fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
		next = b.NextOffset()
		rest = after
		if next <= offset {
			p.Batches = after
		}
	}
	p.From = offset
	return p, nil
}
