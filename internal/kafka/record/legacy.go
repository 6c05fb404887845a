package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
)

// A message of formats 0 and 1, big endian. The CRC (IEEE) covers all from the magic on, and format 0 has no timestamp.
//
//	offset int64 │ length int32 │ crc uint32 │ magic int8 │ attributes int8 │ timestamp int64 │ key bytes │ value bytes
//
// If the attributes name a codec, the value is further messages, compressed, and the offset is that of the last of them.
const (
	legacyCodecMask     = 0x07
	legacyLogAppendTime = 0x08
	// lz4Header begins the LZ4 frames of Kafka's clients, and lz4Checksum follows it. In format 0 they wrote a wrong one (KIP-57).
	lz4Header, lz4Checksum = "\x04\x22\x4d\x18\x60\x40", "\x82"
)

// SplitUpgrading is like Split, for clients that read from Apache Kafka. It converts a message of the formats before Kafka
// 0.11 to a batch with the same offsets, timestamps and codec.
func SplitUpgrading(b []byte, l Limits) (first Batch, rest []byte, err error) {
	if first, rest, err = Split(b); !errors.Is(err, ErrUnsupportedMagic) {
		return first, rest, err
	}
	outer, rest, err := splitMessage(b)
	if err != nil {
		return nil, b, err
	}
	o := BuildOptions{Codec: Codec(outer.Attributes & legacyCodecMask), LeaderEpoch: -1}
	o.LogAppendTime = outer.Magic == 1 && outer.Attributes&legacyLogAppendTime != 0
	messages := []kmsg.MessageV1{outer}
	if o.Codec != CodecNone {
		if messages, err = unwrap(outer, o.Codec, l); err != nil {
			return nil, b, err
		}
	}
	// The inner offsets of format 1 are relative, and those of format 0 absolute. Both end at the outer one.
	shift := outer.Offset - messages[len(messages)-1].Offset
	o.BaseOffset = model.Offset(messages[0].Offset + shift)
	builder := NewBuilder(o)
	for i, m := range messages {
		if o.BaseOffset < 0 || m.Offset < 0 || i > 0 && m.Offset <= messages[i-1].Offset || m.Offset-messages[0].Offset > math.MaxInt32 {
			return nil, b, fmt.Errorf("message %d has an impossible offset: %w", i, ErrCorrupt)
		}
		if o.LogAppendTime {
			m.Timestamp = outer.Timestamp
		}
		builder.AppendAt(model.Offset(m.Offset+shift), model.Timestamp(m.Timestamp), m.Key, m.Value)
	}
	return builder.Build(), rest, nil
}

// UpgradeFetched returns the whole batches of a fetch in format 2, without the partial one that may end it. Each message of an
// older format becomes one batch, as by SplitUpgrading, so the result does not depend on where fetches begin and end. Without
// such messages it is a prefix of b.
func UpgradeFetched(b []byte, l Limits) ([]byte, error) {
	var out []byte // nil until a message is converted
	rest := b
	for len(rest) > 0 {
		batch, after, err := SplitUpgrading(rest, l)
		if errors.Is(err, ErrTruncated) {
			break
		}
		if err != nil {
			return nil, err
		}
		if out == nil && &batch[0] != &rest[0] {
			out = append(make([]byte, 0, 2*len(b)), b[:len(b)-len(rest)]...)
		}
		if out != nil {
			out = append(out, batch...)
		}
		rest = after
	}
	if out == nil {
		return b[:len(b)-len(rest)], nil
	}
	return out, nil
}

// splitMessage checks the first message of b, and returns it in format 1.
func splitMessage(b []byte) (m kmsg.MessageV1, rest []byte, err error) {
	if len(b) <= posMagic {
		return m, b, fmt.Errorf("%d bytes: %w", len(b), ErrTruncated)
	}
	size := int64(binary.BigEndian.Uint32(b[posLength:])) + LengthPrefix
	switch magic := b[posMagic]; {
	case magic > 1:
		return m, b, fmt.Errorf("magic %d: %w", magic, ErrUnsupportedMagic)
	case size > int64(len(b)):
		return m, b, fmt.Errorf("%d bytes of a message of %d: %w", len(b), size, ErrTruncated)
	case magic == 0:
		var old kmsg.MessageV0
		err = old.ReadFrom(b[:size])
		m = kmsg.MessageV1{
			Offset: old.Offset, CRC: old.CRC, Attributes: old.Attributes, Timestamp: int64(model.NoTimestamp), Key: old.Key, Value: old.Value,
		}
	default:
		err = m.ReadFrom(b[:size])
	}
	if err != nil || uint32(m.CRC) != crc32.ChecksumIEEE(b[posMagic:size]) {
		return m, b, fmt.Errorf("a message of format %d has a wrong length or CRC: %w", b[posMagic], ErrCorrupt)
	}
	return m, b[size:], nil
}

// unwrap returns the messages in a compressed one. There is at least one.
func unwrap(outer kmsg.MessageV1, codec Codec, l Limits) (messages []kmsg.MessageV1, _ error) {
	if !codec.known() {
		return nil, fmt.Errorf("codec %d: %w", codec, ErrUnsupportedCodec)
	}
	payload := outer.Value
	if after, ok := bytes.CutPrefix(payload, []byte(lz4Header)); ok && outer.Magic == 0 && codec == CodecLZ4 && len(after) > 0 {
		payload = slices.Concat([]byte(lz4Header+lz4Checksum), after[1:])
	}
	f, err := openInflater(codec, payload, l)
	if err != nil {
		return nil, err
	}
	defer f.release(&cursor{buf: f.window})
	rest, err := io.ReadAll(io.LimitReader(f.out, l.decompressedBytesMax()+1))
	if int64(len(rest)) > l.decompressedBytesMax() || errors.Is(err, ErrTooLarge) {
		return nil, ErrTooLarge
	}
	for err == nil && (len(rest) > 0 || len(messages) == 0) {
		var m kmsg.MessageV1
		if m, rest, err = splitMessage(rest); m.Attributes&legacyCodecMask != 0 {
			err = errors.New("it is compressed twice")
		}
		messages = append(messages, m)
	}
	if err != nil { // not wrapped: ErrTruncated would mean that more bytes can follow
		return nil, fmt.Errorf("in a compressed message: %s: %w", err.Error(), ErrCorrupt)
	}
	return messages, nil
}
