package point

import (
	"errors"
	"fmt"
	"math"

	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// The body of a tail object is an index and then the batches, as the log has them. Numbers are varints:
//
//	count | for each piece: topic id, 16 | partition | from | end - from | length
//	the pieces' batches, in the same order
//
// tailBytesMax leaves room for the largest batch.
const tailBytesMax = 4 << 30

// Piece is a part of a partition's tail.
type Piece struct {
	Topic     model.TopicID
	Partition model.Partition
	// From and End (exclusive) are the offsets that it covers. The first batch may begin below From, if the log starts
	// within it. Compaction may have removed batches anywhere, also the last.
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

// Size returns about how large the object is; 0 if it has no piece.
func (w *TailWriter) Size() int { return len(w.index) + len(w.batches) }

// Finish returns the object, and begins the next.
func (w *TailWriter) Finish(key string) []byte {
	head := codec.Writer(header(tailMagic)).Varints(w.pieces)
	data := make([]byte, 0, len(head)+w.Size()+checksumBytes)
	data = append(append(append(data, head...), w.index...), w.batches...)
	w.pieces, w.index, w.batches = 0, w.index[:0], w.batches[:0]
	return seal(key, data)
}

// DecodeTail checks a tail object, and returns its pieces, which refer to data.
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
		p := Piece{Topic: r.UUID(), Partition: model.Partition(between(r, 0, math.MaxInt32))}
		p.From = model.Offset(between(r, 0, math.MaxInt64-1))
		p.End = p.From + model.Offset(between(r, 1, math.MaxInt64-int64(p.From)))
		length := between(r, 0, int64(len(body))-total)
		pieces, lengths, total = append(pieces, p), append(lengths, length), total+length
	}
	if err := r.Err(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	rest := body[int64(len(body))-total:]
	for i, length := range lengths {
		pieces[i].Batches, rest = rest[:length:length], rest[length:]
	}
	return pieces, nil
}

// from checks a piece's batches, and returns the piece without those below an offset.
func (p Piece) from(offset model.Offset) (Piece, error) {
	next := model.Offset(0)
	for rest := p.Batches; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err == nil {
			err = b.CheckCRC()
		}
		if err == nil && (b.BaseOffset() < next || b.NextOffset() <= max(p.From, b.BaseOffset()) || b.NextOffset() > p.End) {
			err = errors.New("a batch has the wrong offsets")
		}
		if err != nil {
			return Piece{}, fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
		if next, rest = b.NextOffset(), after; next <= offset {
			p.Batches = after
		}
	}
	p.From = offset
	return p, nil
}
