package storage

import (
	"fmt"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/record"
)

// Extent returns the bytes from the batch that has or follows first through the one that has or
// follows end-1, but at most bytesMax. It reads only indexes and headers. A reader that wants a
// number of records uses it as Read.MaxBytes.
func (l *Log) Extent(first, end model.Offset, bytesMax int) (int, error) {
	return stable(l, func(v *view) (int, error) {
		bytes := int64(0)
		for i, done := segmentFor(v.segments, max(first, v.start)), false; !done && i < len(v.segments) && bytes < int64(bytesMax); i++ {
			n, found, err := l.extentIn(v, i, first, end-1)
			if err != nil {
				return 0, fmt.Errorf("measure %s from %d to %d: %w", l.tp, first, end, err)
			}
			bytes, done = bytes+n, found
		}
		return int(min(bytes, int64(max(bytesMax, 0)))), nil
	})
}

// extentIn is Extent within segment i. found is set if the last batch is there.
func (l *Log) extentIn(v *view, i int, first, last model.Offset) (bytes int64, found bool, err error) {
	s := v.segments[i]
	h, size, err := v.open(&l.disk.handles, i)
	if err != nil {
		return 0, false, err
	}
	defer h.release()
	from, err := l.locate(v.generation, s, h, size, first)
	if err != nil || i+1 < len(v.segments) && v.segments[i+1].base <= last {
		return size - from, false, err
	}
	to, err := l.locate(v.generation, s, h, size, last)
	if err != nil || to >= size {
		return size - from, false, err
	}
	headers := s.headers(h, size, make([]byte, record.HeaderSize))
	_, n, err := headers.at(to)
	return to + n - from, true, err
}
