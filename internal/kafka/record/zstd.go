package record

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
)

const (
	// zstdPooledWindowMax is the largest window that pooled decoders take, and
	// keep: that of the default level is 2 MiB. Larger ones get a decoder of their
	// own.
	zstdPooledWindowMax = 2 << 20
	// zstdFirstWindowMax is the largest window that a frame gets before it has shown a need for more: that of level 19.
	zstdFirstWindowMax = 8 << 20
	// zstdWindowMin is what a window is never made smaller than: one block.
	zstdWindowMin = zstdBlockBytesMax

	// From RFC 8878.
	zstdBlockBytesMax    = 128 << 10
	zstdBlockHeaderSize  = 3
	zstdWindowPos        = 5      // of the window descriptor, where there is one
	zstdSingleSegment    = 1 << 5 // in the byte before: the window is the content, and has no descriptor
	zstdWindowExponent   = 10
	zstdWindowDescriptor = 0xff // the largest
)

// zstdReader decompresses a stream. A decoder allocates the window that a frame claims. Kafka's
// level 22 claims 128 MiB for a batch of ten records, and so could thirty bytes from anyone. So
// the window in the frame's header is replaced by a smaller one, with which the decoder either
// gives the same bytes or fails at a match that reaches further back. Then the window is doubled,
// and the frame is decoded again.
//
// No match reaches back beyond the frame's beginning, so a window never needs to be larger than
// the content. The headers of the blocks tell only a bound of that: high levels cut small blocks.
type zstdReader struct {
	pooled *zstd.Decoder // nil: none yet
	own    *zstd.Decoder // for one batch; nil: pooled is in use

	src     *bytes.Reader // over payload
	payload []byte
	header  zstd.Header
	// window is that of the decoder, enough is one with which no match fails, and heldMax is the largest that is allowed.
	window, enough, heldMax uint64
	read                    int64        // what Read has returned
	reservation             *reservation // nil: nobody accounts for the window
}

func (z *zstdReader) reset(src *bytes.Reader, payload []byte, l Limits) (err error) {
	z.src, z.payload, z.heldMax, z.read = src, payload, uint64(l.heldBytesMax()), 0
	if err := z.header.Decode(payload); err != nil {
		return invalidBatch("zstd: %v", err)
	}
	z.enough = 0
	if !z.header.Skippable {
		if z.enough, err = zstdWindow(&z.header, payload, l); err != nil {
			return err
		}
	}
	return z.begin(zstdFirstWindowMax)
}

// begin starts to decode the payload, with a window of about that size at most.
func (z *zstdReader) begin(window uint64) error {
	h := &z.header
	z.window = min(window, z.enough, z.heldMax)
	z.src.Reset(z.payload)
	var in io.Reader = z.src
	if z.window < z.enough || z.window < h.WindowSize {
		afterDescriptor := zstdWindowPos + 1
		if h.SingleSegment {
			afterDescriptor--
		}
		head := append([]byte(nil), z.payload[:zstdWindowPos+1]...)
		head[zstdWindowPos-1] &^= zstdSingleSegment
		head[zstdWindowPos], z.window = zstdWindowAtLeast(z.window)
		z.src.Reset(z.payload[afterDescriptor:])
		in = io.MultiReader(bytes.NewReader(head), z.src)
	}
	d, err := z.decoder(max(z.window, min(z.enough, z.heldMax))) // further frames keep their headers
	if err != nil {
		return err
	}
	if err := d.Reset(in); err != nil {
		return invalidBatch("zstd: %v", err)
	}
	return nil
}

// mayNeedLargerWindow reports whether a failure of the next block can be due to the replaced window.
func (z *zstdReader) mayNeedLargerWindow() bool {
	return z.window < z.enough && z.window < uint64(z.read)+zstdBlockBytesMax
}

// enlarge doubles the window, and decodes again what has been read.
func (z *zstdReader) enlarge() error {
	if z.window >= z.heldMax {
		return heldError(z.heldMax)
	}
	window := min(2*z.window, z.enough, z.heldMax)
	if z.reservation != nil && !z.reservation.enlarge(&z.reservation.codec, int(window)) {
		return z.reservation.err
	}
	z.closeOwn()
	if err := z.begin(window); err != nil {
		return err
	}
	_, err := io.CopyN(io.Discard, z.current(), z.read)
	return err
}

// decoder returns a decoder that accepts the window.
func (z *zstdReader) decoder(window uint64) (*zstd.Decoder, error) {
	which, windowMax := &z.pooled, uint64(zstdPooledWindowMax)
	if window > zstdPooledWindowMax {
		which, windowMax = &z.own, window
	}
	if *which == nil {
		d, err := zstd.NewReader(nil,
			zstd.WithDecoderConcurrency(1), // no goroutine
			zstd.WithDecoderLowmem(true),
			zstd.WithDecoderMaxWindow(windowMax))
		if err != nil {
			return nil, fmt.Errorf("zstd decoder: %w", err)
		}
		*which = d
	}
	return *which, nil
}

// zstdWindow returns a window that is enough for the first frame of payload.
func zstdWindow(h *zstd.Header, payload []byte, l Limits) (uint64, error) {
	bytesMax := l.decompressedBytesMax()
	content, _ := zstdContentMax(payload[h.HeaderSize:])
	if h.HasFCS && h.FrameContentSize > content {
		return 0, invalidBatch("zstd: the frame claims %d bytes, its blocks hold at most %d", h.FrameContentSize, content)
	}
	if h.HasFCS && h.FrameContentSize > uint64(bytesMax) {
		return 0, l.tooLarge(nil)
	}
	if h.SingleSegment {
		return h.FrameContentSize, nil
	}
	return min(h.WindowSize, max(min(content, uint64(bytesMax)), zstdWindowMin)), nil
}

// zstdContentMax is the most that the blocks of a frame can hold, and how many bytes follow them. Blocks that are
// cut off end it: the decoder will say so.
//
//	bit 0: last │ bits 1-2: type (0 raw, 1 one byte repeated, 2 compressed) │ bits 3-23: size, little endian
func zstdContentMax(blocks []byte) (sum uint64, rest int) {
	for len(blocks) >= zstdBlockHeaderSize {
		header := uint32(blocks[0]) | uint32(blocks[1])<<8 | uint32(blocks[2])<<16
		size, stored := uint64(header>>3), uint64(header>>3)
		switch header >> 1 & 3 {
		case 1:
			stored = 1
		case 2:
			size = zstdBlockBytesMax
		}
		sum += min(size, zstdBlockBytesMax)
		if stored > uint64(len(blocks)-zstdBlockHeaderSize) {
			return sum, 0
		}
		blocks = blocks[zstdBlockHeaderSize+stored:]
		if header&1 != 0 {
			break
		}
	}
	return sum, len(blocks)
}

// zstdWindowAtLeast returns the smallest window of at least that size, and its encoding in a
// frame:
//
//	bits 3-7: exponent e │ bits 0-2: mantissa m │ window: 2^(10+e) × (1 + m/8)
func zstdWindowAtLeast(size uint64) (descriptor byte, window uint64) {
	for d := range zstdWindowDescriptor {
		base := uint64(1) << (zstdWindowExponent + d>>3)
		if window = base + base/8*uint64(d&7); window >= size {
			return byte(d), window
		}
	}
	panic(fmt.Sprintf("record: no zstd window of %d bytes", size)) // it was a window's, or a length in memory
}

func (z *zstdReader) current() *zstd.Decoder { return cmp.Or(z.own, z.pooled) }

func (z *zstdReader) Read(p []byte) (int, error) {
	for {
		n, err := z.current().Read(p)
		z.read += int64(n)
		if err == nil || errors.Is(err, io.EOF) || !z.mayNeedLargerWindow() {
			return n, err
		}
		if err := z.enlarge(); err != nil || n > 0 {
			return n, err
		}
	}
}

func (z *zstdReader) closeOwn() {
	if z.own != nil {
		z.own.Close()
		z.own = nil
	}
}

func (z *zstdReader) release() {
	z.closeOwn()
	z.payload, z.reservation = nil, nil
	if z.pooled != nil && z.pooled.Reset(nil) != nil {
		z.pooled.Close()
		z.pooled = nil
	}
}
