package record

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
)

func (l Limits) heldBytesMax() int64 {
	if l.HeldBytesMax > 0 {
		return l.HeldBytesMax
	}
	return math.MaxInt32
}

// heldError is ErrTooLarge for Limits.HeldBytesMax, which is its value.
type heldError int64

func (e heldError) Error() string {
	return fmt.Sprintf("%v: this node has the memory for %d MiB of a batch in one piece; send less, or set "+
		"max.decompressed.message.bytes for the node",
		ErrTooLarge, int64(e)>>20)
}

func (heldError) Unwrap() error { return ErrTooLarge }

// tooLarge returns the error for a stream that has ended with ErrTooLarge.
func (l Limits) tooLarge(cause error) error {
	if held, ok := errors.AsType[heldError](cause); ok {
		return held
	}
	return fmt.Errorf("%d bytes: %w", l.decompressedBytesMax(), ErrTooLarge)
}

// tooLarge is Limits.tooLarge for a producer, whose limit is a setting.
func (r Rules) tooLarge(cause error) error {
	if held, ok := errors.AsType[heldError](cause); ok {
		return held
	}
	return fmt.Errorf("max.decompressed.message.bytes is %d: %w", r.decompressedBytesMax(), ErrTooLarge)
}

// How much one byte can expand.
const gzipRatioMax, lz4RatioMax = 1032, 255

// StreamBytes returns about the most memory that the batch's codec takes for Inspect or Timestamps. It reads only headers.
func (b Batch) StreamBytes(l Limits) int64 {
	content, window := b.extent()
	return min(content, window, l.heldBytesMax())
}

// WholeBytes is StreamBytes for a Reader, Visit and Recompress. It may decompress a batch of gzip, whose headers tell nothing.
func (b Batch) WholeBytes(l Limits) int64 {
	const copies, measuredMin = 3, 4 << 20 // a window that has just doubled, and the output
	content, _ := b.extent()
	limit := min(l.decompressedBytesMax(), l.heldBytesMax())
	if content > measuredMin && b.Attributes().Codec() == CodecGzip {
		content = 0 // unless it can be read
		if f, err := openInflater(CodecGzip, b.Payload(), l); err == nil {
			content, _ = io.CopyN(io.Discard, f.out, limit) // whoever reads it meets the same error
			f.release(&cursor{buf: f.window})
		}
	}
	return b.StreamBytes(l) + copies*min(content, limit)
}

// extent returns upper bounds of the decompressed records, and of what their codec holds of them.
func (b Batch) extent() (content, window int64) {
	payload := b.Payload()
	switch b.Attributes().Codec() {
	case CodecGzip:
		return gzipRatioMax * int64(len(payload)), windowBytes
	case CodecSnappy:
		return snappyExtent(payload)
	case CodecLZ4:
		return lz4Extent(payload)
	case CodecZstd:
		return zstdExtent(payload)
	default:
		return 0, 0
	}
}

func snappyExtent(payload []byte) (content, window int64) {
	var s snappyReader
	s.reset(payload, Limits{})
	for {
		block, err := s.cut()
		if err != nil {
			return content, window
		}
		n, _ := snappy.DecodedLen(block) // decompression ends at such an error
		content, window = content+int64(n), max(window, int64(n))
	}
}

// lz4Extent reads the block sizes of a frame. Clients send exactly one.
//
//	magic 4 │ flags │ block size │ content size 8, optional │ checksum 1 │ { length 4 │ block │ checksum 4, optional }… │ 0 0 0 0
func lz4Extent(payload []byte) (content, window int64) {
	const magic, headerBytes, lengthBytes, blockBytesMax = 0x184d2204, 7, 4, 8 << 20
	const hasContentSize, hasBlockChecksums, uncompressed = 1 << 3, 1 << 4, 1 << 31
	if len(payload) >= headerBytes && binary.LittleEndian.Uint32(payload) == magic {
		flags, blockBytes := payload[4], int64(1)<<(8+2*(payload[5]>>4&7))
		at, end := int64(headerBytes), int64(len(payload))
		if flags&hasContentSize != 0 {
			at += 8
		}
		for at+lengthBytes <= end {
			length := int64(binary.LittleEndian.Uint32(payload[at:]) &^ uncompressed)
			at += lengthBytes + length
			if length == 0 && end-at <= lengthBytes { // only a checksum follows
				return content, 2 * blockBytes
			}
			if length == 0 {
				break
			}
			if flags&hasBlockChecksums != 0 {
				at += lengthBytes
			}
			content += min(lz4RatioMax*length, blockBytes)
		}
	}
	return lz4RatioMax * int64(len(payload)), 2 * blockBytesMax
}

func zstdExtent(payload []byte) (content, window int64) {
	const checksumBytes = 4
	var h zstd.Header
	if h.Decode(payload) != nil {
		return 0, 0
	}
	if h.Skippable {
		return math.MaxInt32, zstdPooledWindowMax
	}
	first, rest := zstdContentMax(payload[h.HeaderSize:])
	content, window = int64(first), int64(first)
	if !h.SingleSegment {
		window = int64(min(first, h.WindowSize))
	}
	if rest > checksumBytes { // further frames share the decoder of the first
		return math.MaxInt32, max(window, zstdPooledWindowMax)
	}
	return content, window
}
