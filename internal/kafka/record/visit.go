package record

import (
	"encoding/binary"
	"math"

	"github.com/chronik/chronik/internal/kafka/model"
)

// RawHeaders are a record's headers with their count, as the batch has them.
type RawHeaders []byte

// Last returns the value of the last header of a name, or nil.
func (h RawHeaders) Last(name string) []byte {
	if len(h) <= len(name) {
		return nil
	}
	return h.find(name)
}

func (h RawHeaders) find(name string) (value []byte) {
	f := fields{b: h}
	for left := f.varint32(); left > 0 && f.p == ""; left-- {
		if key, v := f.bytes(0), f.bytes(-1); string(key) == name {
			value = v
		}
	}
	return value
}

// Visit calls visit with the content of each record, until that returns false. The slices are valid during the call. It
// takes a fraction of a Reader's time, because it checks no more than it needs to find them: it is for a batch that
// Inspect gets as well. Errors are those of Records and Reader.Next.
func (b Batch) Visit(l Limits, visit func(key, value []byte, headers RawHeaders) bool) error {
	r, err := b.Records(l)
	if err != nil {
		return err
	}
	defer r.Close()
	c := &r.cursor
	for count := b.Count(); r.next < count; r.next++ {
		length, p := c.varint32()
		if p != "" || length <= 0 || !c.ensure(int(length)) {
			return r.fail(problemTruncated)
		}
		body := c.buf[c.pos : c.pos+int(length)]
		c.pos += int(length)
		at := skipVarint(body, skipVarint(body, 1)) // attributes, timestamp and offset
		key, at := bytesAt(body, at)
		value, at := bytesAt(body, at)
		if at >= len(body) {
			return r.fail("a field ends behind its record")
		}
		if !visit(key, value, body[at:]) {
			break
		}
	}
	return nil
}

// skipVarint returns the position after a varint.
func skipVarint(b []byte, at int) int {
	for at < len(b) && b[at] >= 0x80 {
		at++
	}
	return at + 1
}

// bytesAt returns the bytes that follow a length, or nil for a negative one, and the position after them. If they do not
// fit, that is the end of b.
func bytesAt(b []byte, at int) (_ []byte, next int) {
	if at >= len(b) {
		return nil, len(b)
	}
	length, n := binary.Varint(b[at:])
	at += n
	switch {
	case n <= 0 || length > int64(len(b)-at):
		return nil, len(b)
	case length < 0:
		return nil, at
	}
	next = at + int(length)
	return b[at:next:next], next
}

// Timestamps calls visit with the offset and the timestamp of each record, until that returns false. Unlike a Reader it holds
// no record in memory, and so needs no limit. Errors are those of Records and Reader.Next.
func (b Batch) Timestamps(visit func(model.Offset, model.Timestamp) bool) error {
	r, err := b.Records(Limits{DecompressedBytesMax: math.MaxInt})
	if err != nil {
		return err
	}
	defer r.Close()
	c := &r.cursor
	for ; r.next < b.Count(); r.next++ {
		length, p := c.varint32()
		end := c.consumed() + int64(length)
		if p != "" || !c.skip(1) { // attributes
			return r.fail(problemTruncated)
		}
		timeDelta, p := c.varint64()
		offsetDelta, q := c.varint32()
		switch {
		case p != "" || q != "" || end < c.consumed() || !c.skip(end-c.consumed()):
			return r.fail(problemTruncated)
		case offsetDelta <= r.last || offsetDelta > b.LastOffsetDelta():
			return r.fail("its offset delta is out of order")
		}
		r.last = offsetDelta
		at := b.BaseTimestamp() + model.Timestamp(timeDelta)
		if b.Attributes().LogAppendTime() {
			at = b.MaxTimestamp()
		}
		if !visit(b.BaseOffset()+model.Offset(offsetDelta), at) {
			return nil
		}
	}
	return r.finish()
}
