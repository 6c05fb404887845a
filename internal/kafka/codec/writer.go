package codec

import "github.com/twmb/franz-go/pkg/kbin"

// Key returns a key that consists of strings. No string may be longer than 32767 bytes.
func Key(kind int16, parts ...string) []byte {
	key := kbin.AppendInt16(nil, kind)
	for _, part := range parts {
		key = kbin.AppendString(key, part)
	}
	return key
}

// Writer is the bytes written so far. Each method returns them with one more field, as append does.
type Writer []byte

// Value begins a value of format 0.
func Value() Writer { return make(Writer, 2, 64) }

// Int8 appends a number.
func (w Writer) Int8(n int8) Writer { return kbin.AppendInt8(w, n) }

// Int16 appends a number.
func (w Writer) Int16(n int16) Writer { return kbin.AppendInt16(w, n) }

// Int32 appends a number.
func (w Writer) Int32(n int32) Writer { return kbin.AppendInt32(w, n) }

// Int64 appends a number.
func (w Writer) Int64(n int64) Writer { return kbin.AppendInt64(w, n) }

// UUID appends an id.
func (w Writer) UUID(id [16]byte) Writer { return append(w, id[:]...) }

// Text appends a string of any length. kbin would leave out one of more than 32767 bytes, such as a long URL or error message.
func (w Writer) Text(s string) Writer { return append(w.Count(len(s)), s...) }

// TextOrNull appends a string, or null for an empty one.
func (w Writer) TextOrNull(s string) Writer {
	if s == "" {
		return append(w, 0)
	}
	return w.Text(s)
}

// Bytes appends bytes with their length.
func (w Writer) Bytes(b []byte) Writer { return kbin.AppendCompactBytes(w, b) }

// Count begins an array.
func (w Writer) Count(n int) Writer { return kbin.AppendCompactArrayLen(w, n) }

// AppendArray appends an array, such as AppendArray(w, names, Writer.Text).
func AppendArray[T any](w Writer, list []T, one func(Writer, T) Writer) Writer {
	w = w.Count(len(list))
	for _, element := range list {
		w = one(w, element)
	}
	return w
}

// Tag is a tagged field.
type Tag struct {
	Number uint32
	Field  Writer
}

// End ends a structure with its tagged fields, in ascending order.
func (w Writer) End(tags ...Tag) Writer {
	w = kbin.AppendUvarint(w, uint32(len(tags)))
	for _, t := range tags {
		w = kbin.AppendUvarint(kbin.AppendUvarint(w, t.Number), uint32(len(t.Field)))
		w = append(w, t.Field...)
	}
	return w
}
