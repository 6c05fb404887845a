package record

import (
	"errors"
	"fmt"
	"slices"
)

// Recompress returns b with its records compressed by another codec, for a topic whose
// compression.type is not "producer". The records' bytes, offsets and timestamps stay. If the
// batch has that codec already, it is returned as it is.
func Recompress(b Batch, codec Codec, level int, l Limits) (Batch, error) {
	from := b.Attributes().Codec()
	if from == codec || b.Count() <= 0 {
		return b, nil
	}
	if !codec.known() || !from.known() {
		return nil, fmt.Errorf("recompress from codec %d to %d: %w", from, codec, ErrUnsupportedCodec)
	}
	c := sliceCursor(b.Payload())
	if from != CodecNone {
		f, err := openInflater(from, b.Payload(), l)
		if err != nil {
			return nil, fmt.Errorf("recompress: %w", err)
		}
		c = f.cursor()
		defer f.release(&c)
	}
	out := c.compressRest(b[:HeaderSize], codec, level)
	if err := c.streamError(); err != nil {
		return nil, fmt.Errorf("recompress from %s: %w", from, err)
	}
	out.setAttributes(b.Attributes()&^attrCodecMask | Attributes(codec))
	out.seal()
	return out, nil
}

// recompressedAtOnceMax is the size up to which decompressed records are compressed in one call, and not as a stream.
const recompressedAtOnceMax = 4 << 20

// compressRest reads to the end of the stream, and returns header followed by what it has read, in a codec.
func (c *cursor) compressRest(header []byte, codec Codec, level int) Batch {
	if !c.ensure(int(min(recompressedAtOnceMax, c.heldMax))) || c.in == nil {
		records := c.buf[c.pos:c.end]
		return appendCompressed(append(make([]byte, 0, len(header)+len(records)/2), header...), codec, level, records)
	}
	d := newDeflater(slices.Clone(header), codec, level)
	for c.ensure(len(c.buf)) || c.pos < c.end {
		d.compress(c.buf[c.pos:c.end])
		c.pos = c.end
		if int64(len(d.out)) > c.heldMax {
			c.err = heldError(c.heldMax)
		}
	}
	return d.finish()
}

// rest reads to the end of the stream, and returns what it has read in the window.
func (c *cursor) rest() ([]byte, error) {
	for c.ensure(c.end - c.pos + 1) {
	}
	if err := c.streamError(); err != nil {
		return nil, err
	}
	return c.buf[c.pos:c.end], nil
}

// streamError is failure as an error about the batch.
func (c *cursor) streamError() error {
	err := c.failure()
	if err == nil || errors.Is(err, ErrTooLarge) {
		return err
	}
	return invalidBatch("%v", err)
}
