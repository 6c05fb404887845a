package record

import (
	"fmt"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
)

// problemRoom stands for the error in room.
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
	if !m.enlarge(&m.codec, codecBytes(b.Attributes().Codec(), b.Payload(), l.decompressedBytesMax())) {
		return nil, m.err
	}
	r, err := b.Records(l)
	if err == nil {
		r.room = m
	}
	return r, err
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
	case int64(length) > r.limit:
		r.room.err = fmt.Errorf("%d bytes: %w", r.limit, ErrTooLarge)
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
	listed := min(int64(count), int64(bytes), r.limit/listedHeaderBytes)
	return r.room.enlarge(&r.room.headers, 2*int(listed)*listedHeaderBytes+bytes)
}

// codecBytes returns the buffers that a decompressor needs for a payload, as far as they depend on it. What cannot be read
// needs none, since the decompressor refuses it.
func codecBytes(codec Codec, payload []byte, bytesMax int64) (bytes int) {
	switch codec {
	case CodecSnappy:
		var s snappyReader
		s.reset(payload, bytesMax)
		for block, err := s.cut(); err == nil; block, err = s.cut() {
			if size, _ := snappy.DecodedLen(block); int64(size) <= bytesMax {
				bytes = max(bytes, size)
			}
		}
	case CodecLZ4:
		const blockSizePos = 5 // bits 4-6 are n, for blocks of 4^(n+4) bytes
		if len(payload) > blockSizePos {
			bytes = 2 << (2*(payload[blockSizePos]>>4&7) + 8) // compressed and not
		}
	case CodecZstd:
		var h zstd.Header
		if h.Decode(payload) == nil && !h.Skippable {
			window, _ := zstdWindow(&h, payload, bytesMax)
			bytes = int(window + min(window, zstdPooledWindowMax))
		}
	default:
	}
	return bytes
}
