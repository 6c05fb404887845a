package record

import "fmt"

// problemNoMemory ends the decoding of a record that cannot be held in memory. It is only a signal: the caller gets the cause,
// which is reservation.err or the cursor's error.
const problemNoMemory problem = "there is no memory for it"

// reservation is the memory that a Reader has been granted by its caller. It has three parts, which only grow: the decompressor
// (codec), the decompressed bytes of the current record (window), and that record's list of headers.
type reservation struct {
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
	m := &reservation{reserve: reserve}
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
	r.reservation = m
	if r.flate != nil {
		r.flate.zstd.reservation = m
	}
	return r, nil
}

// enlarge makes one part of the reservation at least that large, and reports whether the caller has granted it.
func (m *reservation) enlarge(part *int, bytes int) bool {
	if bytes > *part {
		*part = bytes
		m.err = m.reserve(m.codec + m.window + m.headers)
	}
	return m.err == nil
}

// reserveWindow makes the window large enough for a record. A large record gets a window of exactly its size, since
// cursor.ensure would double the window, and so allocate more than was reserved.
func (r *Reader) reserveWindow(length int) bool {
	c := &r.cursor
	switch {
	case c.in == nil || length <= max(len(c.buf), windowPooledMax):
		return true
	case int64(length) > r.limits.decompressedBytesMax():
		r.reservation.err = fmt.Errorf("%d bytes: %w", r.limits.decompressedBytesMax(), ErrTooLarge)
		return false
	case !r.reservation.enlarge(&r.reservation.window, length):
		return false
	}
	window := make([]byte, length)
	c.buf, c.base, c.pos, c.end = window, c.consumed(), 0, copy(window, c.buf[c.pos:c.end])
	return true
}

// reserveHeaders reserves the list of a record's headers, a caller's copy of that list, and their keys.
func (r *Reader) reserveHeaders(count int32, bytes int) bool {
	listed := min(int64(count), int64(bytes), r.limits.decompressedBytesMax()/listedHeaderBytes)
	return r.reservation.enlarge(&r.reservation.headers, 2*int(listed)*listedHeaderBytes+bytes)
}
