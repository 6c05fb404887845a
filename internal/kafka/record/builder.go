package record

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Producer identifies an idempotent producer's batch.
type Producer struct {
	ID           model.ProducerID
	Epoch        model.ProducerEpoch
	BaseSequence model.Sequence
}

// BuildOptions has the properties of a Builder's batches.
type BuildOptions struct {
	Codec       Codec
	Level       int // 0 and LevelDefault: the codec's own default
	BaseOffset  model.Offset
	LeaderEpoch model.LeaderEpoch
	// OnlyIfSmaller leaves a batch uncompressed if Codec would not make it smaller.
	OnlyIfSmaller bool
	// Producer is nil if the batch has no idempotent producer.
	Producer      *Producer
	Transactional bool
	Control       bool
	// LogAppendTime says that the timestamps are the broker's.
	LogAppendTime bool
	// DeleteHorizon is the time from which tombstones may be removed (KIP-534); 0 if there is
	// none.
	DeleteHorizon model.Timestamp
}

// OptionsOf returns the options for a batch like b, for compaction.
func OptionsOf(b Batch) BuildOptions {
	a := b.Attributes()
	o := BuildOptions{
		Codec:         a.Codec(),
		BaseOffset:    b.BaseOffset(),
		LeaderEpoch:   b.LeaderEpoch(),
		Transactional: a.Transactional(),
		Control:       a.Control(),
		LogAppendTime: a.LogAppendTime(),
	}
	if b.ProducerID() >= 0 {
		o.Producer = &Producer{ID: b.ProducerID(), Epoch: b.ProducerEpoch(), BaseSequence: b.BaseSequence()}
	}
	if a.DeleteHorizon() {
		o.DeleteHorizon = b.BaseTimestamp()
	}
	return o
}

// builderBytesMax is how much a Builder holds uncompressed before it begins to compress. A batch may decompress to far more
// than a node can hold, and compaction has to build it anew.
const builderBytesMax = 4 << 20

// Builder puts records into one batch. It does not limit the batch: the caller checks Size before
// it appends.
type Builder struct {
	options BuildOptions
	buf     []byte // HeaderSize bytes, then the records that are not compressed yet

	deflater      *deflater // has the earlier records of a large batch; nil for others
	deflatedBytes int       // their size before compression

	count        int32
	last         int32 // offset delta of the last record; -1: none
	lastReserved int32 // as SetLastOffset has it; -1: not called
	base, max    model.Timestamp
}

// NewBuilder makes a builder.
func NewBuilder(o BuildOptions) *Builder {
	if !o.Codec.known() {
		panic(fmt.Sprintf("record: build with codec %d", o.Codec))
	}
	b := &Builder{}
	b.Reset(o)
	return b
}

// Reset begins another batch.
func (b *Builder) Reset(o BuildOptions) {
	var header [HeaderSize]byte
	*b = Builder{
		options: o, buf: append(b.buf[:0], header[:]...), last: -1, lastReserved: -1, base: model.NoTimestamp, max: model.NoTimestamp,
	}
	if o.DeleteHorizon > 0 {
		b.base = o.DeleteHorizon
	}
}

// Count is how many records there are.
func (b *Builder) Count() int { return int(b.count) }

// Size is the bytes of the batch so far, before compression.
func (b *Builder) Size() int { return b.deflatedBytes + len(b.buf) }

// HeldBytes is how much of the batch is in memory.
func (b *Builder) HeldBytes() int {
	if b.deflater == nil {
		return len(b.buf)
	}
	return len(b.deflater.out) + len(b.buf)
}

// Append adds a record at the next offset. Nil is null, for key and value.
func (b *Builder) Append(ts model.Timestamp, key, value []byte, headers ...Header) {
	b.append(b.last+1, ts, key, value, headers, nil)
}

// AppendAt adds a record at an offset behind the last one's: compaction leaves
// gaps.
func (b *Builder) AppendAt(offset model.Offset, ts model.Timestamp, key, value []byte, headers ...Header) {
	b.append(b.deltaOf(offset), ts, key, value, headers, nil)
}

// Copy is AppendAt for a record of a Reader. It keeps headers that were skipped, and under LogAppendTime the producer's
// timestamp, for Likeness.
func (b *Builder) Copy(r Record) {
	if b.options.LogAppendTime {
		b.append(b.deltaOf(r.Offset), r.created, r.Key, r.Value, r.Headers, r.skipped)
		b.max = r.Timestamp
		return
	}
	b.append(b.deltaOf(r.Offset), r.Timestamp, r.Key, r.Value, r.Headers, r.skipped)
}

func (b *Builder) deltaOf(offset model.Offset) int32 {
	delta := offset - b.options.BaseOffset
	if delta <= model.Offset(b.last) || delta > math.MaxInt32 {
		panic(fmt.Sprintf("record: append at %d, base %d, last delta %d", offset, b.options.BaseOffset, b.last))
	}
	return int32(delta)
}

// SetLastOffset makes the batch cover the offsets up to last, even without records at them. A
// compacted batch keeps its range, so that a producer's sequence numbers still follow from it.
func (b *Builder) SetLastOffset(last model.Offset) {
	delta := last - b.options.BaseOffset
	if delta < model.Offset(b.last) || delta < 0 || delta > math.MaxInt32 {
		panic(fmt.Sprintf("record: last offset %d, base %d, last delta %d", last, b.options.BaseOffset, b.last))
	}
	b.lastReserved = int32(delta)
}

// append takes headers as a list, or encoded with their count.
func (b *Builder) append(delta int32, ts model.Timestamp, key, value []byte, headers []Header, encoded []byte) {
	if b.count == 0 {
		b.max = ts
		if b.options.DeleteHorizon <= 0 {
			b.base = ts
		}
	}
	b.max = max(b.max, ts)
	tsDelta := int64(ts - b.base)
	size := 1 + varintSize(tsDelta) + varintSize(int64(delta)) + sizeOfBytes(key) + sizeOfBytes(value) +
		max(len(encoded), varintSize(int64(len(headers))))
	for i := range headers {
		size += varintSize(int64(len(headers[i].Key))) + len(headers[i].Key) + sizeOfBytes(headers[i].Value)
	}
	buf := appendVarint(b.buf, int64(size))
	buf = append(buf, 0) // attributes
	buf = appendVarint(buf, tsDelta)
	buf = appendVarint(buf, int64(delta))
	buf = appendBytes(buf, key)
	if b.isTooLargeToHold(len(value)) {
		b.buf = appendVarint(buf, int64(len(value)))
		b.deflate()
		b.deflater.compress(value)
		buf, b.deflatedBytes = b.buf, b.deflatedBytes+len(value)
	} else {
		buf = appendBytes(buf, value)
	}
	if encoded != nil {
		buf = append(buf, encoded...)
	} else {
		buf = appendVarint(buf, int64(len(headers)))
	}
	for i := range headers {
		buf = appendVarint(buf, int64(len(headers[i].Key)))
		buf = append(buf, headers[i].Key...)
		buf = appendBytes(buf, headers[i].Value)
	}
	b.buf = buf
	b.last = delta
	b.count++
	if b.isTooLargeToHold(len(buf)) {
		b.deflate()
	}
}

// isTooLargeToHold reports whether so many bytes are compressed at once, instead of waiting for Build.
func (b *Builder) isTooLargeToHold(bytes int) bool {
	return bytes > builderBytesMax && b.options.Codec != CodecNone && !b.options.OnlyIfSmaller
}

// deflate compresses the records in buf, and empties it.
func (b *Builder) deflate() {
	if b.deflater == nil {
		b.deflater = newDeflater(make([]byte, HeaderSize), b.options.Codec, b.options.Level)
	}
	b.deflater.compress(b.buf[HeaderSize:])
	b.buf, b.deflatedBytes = b.buf[:HeaderSize], b.deflatedBytes+len(b.buf)-HeaderSize
}

func sizeOfBytes(v []byte) int {
	if v == nil {
		return varintSize(-1)
	}
	return varintSize(int64(len(v))) + len(v)
}

func appendBytes(b, v []byte) []byte {
	if v == nil {
		return appendVarint(b, -1)
	}
	b = appendVarint(b, int64(len(v)))
	return append(b, v...)
}

// Build returns the batch, which belongs to the caller from then on. The builder has to be Reset
// before it is used again. A batch without records has the range that SetLastOffset gave it.
func (b *Builder) Build() Batch {
	last := max(b.last, b.lastReserved)
	if last < 0 {
		panic("record: build a batch of nothing")
	}
	out := Batch(b.buf)
	switch {
	case b.deflater != nil:
		b.deflate()
		out = b.deflater.finish()
	case b.options.Codec != CodecNone && b.count > 0:
		out = appendCompressed(make([]byte, HeaderSize, HeaderSize+len(b.buf)/2), b.options.Codec, b.options.Level, b.buf[HeaderSize:])
		if b.options.OnlyIfSmaller && len(out) >= len(b.buf) {
			out, b.options.Codec = append(out[:0], b.buf...), CodecNone
		}
	default:
		b.buf = nil // the caller has it now
	}
	b.putHeader(out, last)
	return out
}

func (b *Builder) putHeader(out Batch, last int32) {
	o := &b.options
	p := Producer{ID: model.NoProducerID, Epoch: model.NoProducerEpoch, BaseSequence: model.NoSequence}
	if o.Producer != nil {
		p = *o.Producer
	}
	out.SetBaseOffset(o.BaseOffset)
	out.SetLeaderEpoch(o.LeaderEpoch)
	out[posMagic] = magicV2
	out.setAttributes(b.attributes())
	binary.BigEndian.PutUint32(out[posLastOffsetDelta:], uint32(last))
	binary.BigEndian.PutUint64(out[posBaseTimestamp:], uint64(b.base))
	binary.BigEndian.PutUint64(out[posMaxTimestamp:], uint64(b.max))
	binary.BigEndian.PutUint64(out[posProducerID:], uint64(p.ID))
	binary.BigEndian.PutUint16(out[posProducerEpoch:], uint16(p.Epoch))
	binary.BigEndian.PutUint32(out[posBaseSequence:], uint32(p.BaseSequence))
	binary.BigEndian.PutUint32(out[posCount:], uint32(b.count))
	out.seal()
}

func (b *Builder) attributes() Attributes {
	o := &b.options
	a := Attributes(o.Codec)
	if b.count == 0 {
		a = Attributes(CodecNone)
	}
	if o.LogAppendTime {
		a |= attrLogAppendTime
	}
	if o.Transactional {
		a |= attrTransactional
	}
	if o.Control {
		a |= attrControl
	}
	if o.DeleteHorizon > 0 {
		a |= attrDeleteHorizon
	}
	return a
}

// seal writes the length and the CRC.
func (b Batch) seal() {
	if len(b)-LengthPrefix > math.MaxInt32 {
		panic(fmt.Sprintf("record: batch of %d bytes", len(b)))
	}
	binary.BigEndian.PutUint32(b[posLength:], uint32(len(b)-LengthPrefix))
	b.sealCRC()
}

// WithoutRecords returns the header of a batch without its records. Compaction keeps it if all
// records are gone but the producer's last sequence number must still be known.
func (b Batch) WithoutRecords() Batch {
	out := append(Batch(nil), b[:HeaderSize]...)
	out.setAttributes(b.Attributes() &^ (attrCodecMask | attrDeleteHorizon))
	binary.BigEndian.PutUint64(out[posBaseTimestamp:], uint64(b.MaxTimestamp()))
	binary.BigEndian.PutUint32(out[posCount:], 0)
	out.seal()
	return out
}
