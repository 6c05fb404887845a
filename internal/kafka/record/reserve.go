package record

import "fmt"

// problemRoom stands for the error in room, or in the cursor.
const problemRoom problem = "there is no memory for it"

// room is the memory of a Reader whose caller accounts for it.
type room struct {
	reserve                func(bytes int) error
	codec, window, headers int
	err                    error
}

// RecordsWithin is Records for a caller that accounts for memory. Before the reader allocates for its decompressor, for a
// large record or for a list of headers, it calls reserve with all the bytes that it then holds besides the batch. If
// that fails, so does the reader, with the same error.
func (b Batch) RecordsWithin(l Limits, reserve func(bytes int) error) (*Reader, error) {
	if err := b.checkFrame(); err != nil {
		return nil, err
	}
	m := &room{reserve: reserve}
	first := min(b.StreamBytes(l), l.decompressedBytesMax())
	if b.Attributes().Codec() == CodecZstd { // its reader asks for more when it needs it
		first = min(first, zstdFirstWindowMax)
	}
	if !m.enlarge(&m.codec, int(first)) {
		return nil, m.err
	}
	r, err := b.Records(l)
	if err != nil {
		return nil, err
	}
	r.room = m
	if r.flate != nil {
		r.flate.zstd.room = m
	}
	return r, nil
}

// enlarge makes one of the room's parts at least that large.
func (m *room) enlarge(part *int, bytes int) bool {
	if bytes > *part {
		*part = bytes
		m.err = m.reserve(m.codec + m.window + m.headers)
	}
	return m.err == nil
}

// makeWindow makes the window hold a record. That of a large one has just its size, where cursor.ensure would double it.
func (r *Reader) makeWindow(length int) bool {
	c := &r.cursor
	switch {
	case c.in == nil || length <= max(len(c.buf), windowPooledMax):
		return true
	case int64(length) > r.limits.decompressedBytesMax():
		r.room.err = fmt.Errorf("%d bytes: %w", r.limits.decompressedBytesMax(), ErrTooLarge)
		return false
	case !r.room.enlarge(&r.room.window, length):
		return false
	}
	window := make([]byte, length)
	c.buf, c.base, c.pos, c.end = window, c.consumed(), 0, copy(window, c.buf[c.pos:c.end])
	return true
}

// makeHeaders reserves the list of a record's headers, a caller's copy of that list, and their keys.
func (r *Reader) makeHeaders(count int32, bytes int) bool {
	listed := min(int64(count), int64(bytes), r.limits.decompressedBytesMax()/listedHeaderBytes)
	return r.room.enlarge(&r.room.headers, 2*int(listed)*listedHeaderBytes+bytes)
}
