package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/snappy"
)

// Snappy has two forms. Java and librdkafka write xerial's framing, as we do; franz-go and others
// write a bare block. The framing:
//
//	82 'S' 'N' 'A' 'P' 'P' 'Y' 00 │ version int32 │ compatible int32 │ { length int32 │ block }…
//
// It is big endian, with blocks of 32 KiB before compression. If streams were joined, the header
// may be there again in place of a length.
const (
	xerialMagic      = "\x82SNAPPY\x00"
	xerialHeader     = xerialMagic + "\x00\x00\x00\x01\x00\x00\x00\x01" // its version, and the oldest that can read it
	xerialHeaderSize = len(xerialHeader)

	// snappyRatioMax is the most that a block can expand: a copy of three bytes yields 64. No
	// memory is allocated for a block that claims more.
	snappyRatioMax = 22
	// snappyPooledMax is the largest block buffer that is kept.
	snappyPooledMax = 1 << 20
)

var errSnappy = errors.New("malformed snappy data")

// snappyReader decompresses block by block.
type snappyReader struct {
	src     []byte
	left    int64 // bytes that may still come out
	heldMax int64 // of a block
	framed  bool
	started bool
	block   []byte // what is decompressed and not read yet
	buf     []byte // memory of block
}

func (s *snappyReader) reset(src []byte, l Limits) {
	s.src, s.left, s.heldMax, s.block, s.started = src, l.decompressedBytesMax(), l.heldBytesMax(), nil, false
	s.framed = bytes.HasPrefix(src, []byte(xerialMagic))
}

func (s *snappyReader) release() {
	s.src, s.block = nil, nil
	if cap(s.buf) > snappyPooledMax {
		s.buf = nil
	}
}

func (s *snappyReader) Read(p []byte) (int, error) {
	for len(s.block) == 0 {
		compressed, err := s.cut()
		if err != nil {
			return 0, err
		}
		if err := s.decompress(compressed); err != nil {
			return 0, err
		}
	}
	n := copy(p, s.block)
	s.block = s.block[n:]
	return n, nil
}

// cut reads the next compressed block from the source.
func (s *snappyReader) cut() ([]byte, error) {
	if !s.framed {
		if s.started {
			return nil, io.EOF
		}
		s.started = true
		return s.src, nil
	}
	for bytes.HasPrefix(s.src, []byte(xerialMagic)) {
		if len(s.src) < xerialHeaderSize {
			return nil, errSnappy
		}
		s.src = s.src[xerialHeaderSize:]
	}
	if len(s.src) == 0 {
		return nil, io.EOF
	}
	if len(s.src) < 4 {
		return nil, errSnappy
	}
	length := int64(binary.BigEndian.Uint32(s.src))
	s.src = s.src[4:]
	if length > int64(len(s.src)) {
		return nil, errSnappy
	}
	compressed := s.src[:length]
	s.src = s.src[length:]
	return compressed, nil
}

func (s *snappyReader) decompress(compressed []byte) error {
	size, err := snappy.DecodedLen(compressed)
	if err != nil || int64(size) > int64(len(compressed))*snappyRatioMax {
		return errSnappy
	}
	s.left -= int64(size)
	if s.left < 0 {
		return ErrTooLarge
	}
	if int64(size) > s.heldMax {
		return heldError(s.heldMax)
	}
	if size > cap(s.buf) {
		s.buf = make([]byte, size)
	}
	// The strict decoder refuses an extension that no Kafka client reads.
	s.block, err = snappy.DecodeStrict(s.buf[:0], compressed)
	if err != nil {
		return fmt.Errorf("%w: %w", errSnappy, err)
	}
	return nil
}
