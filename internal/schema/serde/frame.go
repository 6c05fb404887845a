package serde

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"uuid"

	"github.com/chronik/chronik/internal/schema"
)

// The first byte says what follows it, in a payload or in a header.
const (
	magicID   = 0 // an id of four bytes, big-endian
	magicGUID = 1 // a GUID of 16 bytes
)

// ErrNoID is the error for data that names no schema.
var ErrNoID = errors.New("it has no schema id, neither in its first five bytes nor in a header")

var errIndexes = errors.New("the indexes of its Protobuf message are damaged")

// HeaderName returns the name of the header that can hold the schema id of a record's key or value.
func HeaderName(key bool) string {
	if key {
		return "__key_schema_id"
	}
	return "__value_schema_id"
}

// Field is a record's key or value.
type Field struct {
	Topic string
	Key   bool
	Data  []byte
	// Header is the value of the record's last header with the name HeaderName, or nil.
	Header []byte
}

// Subject returns the subject that serializers use for the field by default.
func (f Field) Subject() string {
	if f.Key {
		return f.Topic + "-key"
	}
	return f.Topic + "-value"
}

// ID is how a record names its schema: by a number, or else by a GUID.
type ID struct {
	Number int32
	GUID   [16]byte
}

// IsGUID reports whether the schema is named by its GUID.
func (id ID) IsGUID() bool { return id.GUID != [16]byte{} }

func (id ID) String() string {
	if id.IsGUID() {
		return uuid.UUID(id.GUID).String()
	}
	return strconv.Itoa(int(id.Number))
}

// Frame is a field without its schema id.
type Frame struct {
	ID ID
	// rest follows the id. If the id was in a header, so is rest, and payload is the field's data.
	rest, payload []byte
	inHeader      bool
}

// Frame splits off the schema id. A header wins over the payload, as it does in the deserializers.
func (f Field) Frame() (Frame, error) {
	switch h := f.Header; {
	case len(h) > 16 && h[0] == magicGUID:
		return Frame{ID: ID{GUID: [16]byte(h[1:])}, rest: h[17:], payload: f.Data, inHeader: true}, nil
	case len(h) > 4 && h[0] == magicID:
		return Frame{ID: ID{Number: int32(binary.BigEndian.Uint32(h[1:]))}, rest: h[5:], payload: f.Data, inHeader: true}, nil
	case h != nil:
		return Frame{}, fmt.Errorf("its header %s holds no schema id", HeaderName(f.Key))
	}
	// Ids count from 1. Without that rule, every small number of eight bytes would seem to have one.
	if d := f.Data; len(d) > 4 && d[0] == magicID && int32(binary.BigEndian.Uint32(d[1:])) > 0 {
		return Frame{ID: ID{Number: int32(binary.BigEndian.Uint32(d[1:]))}, rest: d[5:]}, nil
	}
	return Frame{}, ErrNoID
}

// Open returns the payload, and its type in the schema that the frame's id names.
func (f Frame) Open(s *Registered) (t schema.Type, payload []byte, err error) {
	t, payload = s.first, f.rest
	switch {
	case s.Format() != schema.Protobuf:
	case len(payload) > 0 && payload[0] == 0 && t != nil: // short for the first message
		payload = payload[1:]
	default:
		var indexes []int
		if indexes, payload, err = splitIndexes(payload); err != nil {
			return nil, nil, err
		}
		if chooser, ok := s.Schema.(typeChooser); ok {
			t, err = chooser.TypeOf(indexes, f.payloadOr(payload))
		} else {
			t, err = s.TypeAt(indexes)
		}
	}
	return t, f.payloadOr(payload), err
}

// typeChooser is a schema in which the same indexes may name several messages, as serializers count in different ways.
type typeChooser interface {
	TypeOf(indexes []int, payload []byte) (schema.Type, error)
}

// payloadOr returns the field's data if the id was in a header, and otherwise what follows the id and the indexes.
func (f Frame) payloadOr(rest []byte) []byte {
	if f.inHeader {
		return f.payload
	}
	return rest
}

// splitIndexes reads the path of a Protobuf message: a count and as many indexes, all as zigzag varints.
func splitIndexes(b []byte) (indexes []int, rest []byte, err error) {
	count, n := binary.Varint(b)
	if n <= 0 || count < 0 || count > schema.DepthMax {
		return nil, nil, errIndexes
	}
	b = b[n:]
	if count == 0 {
		return []int{0}, b, nil
	}
	for range count {
		index, n := binary.Varint(b)
		if n <= 0 || index < 0 || index > schema.TextBytesMax {
			return nil, nil, errIndexes
		}
		indexes, b = append(indexes, int(index)), b[n:]
	}
	return indexes, b, nil
}

// prefix returns what precedes a payload of the type.
func prefix(id int32, format schema.Format, t schema.Type) []byte {
	b := binary.BigEndian.AppendUint32([]byte{magicID}, uint32(id))
	if format != schema.Protobuf {
		return b
	}
	indexes := t.Indexes()
	if len(indexes) == 1 && indexes[0] == 0 {
		return append(b, 0)
	}
	b = binary.AppendVarint(b, int64(len(indexes)))
	for _, index := range indexes {
		b = binary.AppendVarint(b, int64(index))
	}
	return b
}
