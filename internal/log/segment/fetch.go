package segment

import (
	"errors"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// ErrNoMemory is the error of a read whose Grow has returned nil.
var ErrNoMemory = errors.New("no memory for the batches")

// Fetch collects whole batches from one segment, or from several in a row. It checks that their offsets ascend, and
// leaves the CRCs to the caller.
type Fetch struct {
	NextOffset  model.Offset // the first offset that is wanted; Read moves it past the batches that it adds
	To          model.Offset // exclusive; batches that reach beyond it are left out
	SegmentEnd  model.Offset // a batch that reaches beyond it is corrupt
	MaxBytes    int
	MinOneBatch bool // take the first batch even if it exceeds MaxBytes

	// Buffer is the memory for Batches. If it is too small, Grow returns buf with room for n more bytes, or nil
	// if it has none. Both may be nil.
	Buffer []byte
	Grow   func(buf []byte, n int) []byte

	Batches []byte // what has been collected
}

// Read adds the batches of l from a position on, and returns the position after the last one added. If that is
// l.Size, the fetch can continue in the next segment.
func (f *Fetch) Read(l Log, position int64) (end int64, err error) {
	room := int64(f.MaxBytes - len(f.Batches))
	needsOne := f.MinOneBatch && len(f.Batches) == 0
	if needsOne {
		room = max(room, record.HeaderSize)
	}
	if room = min(room, l.Size-position); room < record.HeaderSize {
		return position, nil
	}
	chunk, err := f.fill(l, position, int(room))
	if err == nil && needsOne {
		var size int64
		if size, err = l.sizeOf(chunk, position, f.NextOffset); size > room {
			chunk, err = f.fill(l, position, int(size))
		}
	}
	if err != nil {
		return position, err
	}
	n, order := 0, Order{Next: f.NextOffset, End: f.SegmentEnd}
	for n < len(chunk) {
		b, _, err := record.Split(chunk[n:])
		if errors.Is(err, record.ErrTruncated) {
			break
		}
		if err != nil {
			return position, l.corrupt(position+int64(n), f.NextOffset, err)
		}
		if len(f.Batches)+n == 0 && b.NextOffset() > order.Next { // a fetch may begin inside a batch
			order.Next = min(order.Next, b.BaseOffset())
		}
		if err := order.Check(l, chunk[n:], Span{position + int64(n), int64(len(b))}); err != nil {
			return position, err
		}
		if b.NextOffset() > f.To {
			break
		}
		f.NextOffset, n = b.NextOffset(), n+len(b)
	}
	f.Batches = f.Buffer[:len(f.Batches)+n]
	return position + int64(n), nil
}

// fill reads n bytes into the buffer after Batches, without adding them to Batches.
func (f *Fetch) fill(l Log, position int64, n int) ([]byte, error) {
	have := len(f.Batches)
	switch {
	case cap(f.Buffer)-have >= n:
	case f.Grow != nil:
		grown := f.Grow(f.Buffer[:have], n)
		if grown == nil {
			return nil, ErrNoMemory
		}
		f.Buffer = grown
	default:
		f.Buffer = append(make([]byte, 0, have+n), f.Buffer[:have]...)
	}
	chunk := f.Buffer[have : have+n]
	return chunk, readFull(l.File, l.Name, chunk, position)
}
