package tier

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
)

// A data object is a sequence of blocks. The manifest has each block's size and CRC-32C. Big-endian:
//
//	┌───────────────┬───────────────────────────┬──────────────┬────────┐
//	│ batches, ≥ 1  │ aborted transactions × n  │ n     uint32 │ "CKB1" │
//	└───────────────┴───────────────────────────┴──────────────┴────────┘
//	aborted transaction:  producer id int64 │ first offset int64 │ last offset int64
const (
	blockMagic       = "CKB1"
	blockTrailerSize = 8
	abortedSize      = 24
)

// markerBeyond is the last offset of a transaction whose marker follows the block.
const markerBeyond = model.Offset(math.MaxInt64)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// span is a range of offsets, and an upper bound of its records' timestamps. It ends where its last batch ends, so
// offsets that compaction has left unused belong to the span after them.
type span struct {
	start, end   model.Offset
	maxTimestamp model.Timestamp
}

// blockInfo is what a manifest says about a block.
type blockInfo struct {
	span
	size, crc uint32
}

// block is a block that has passed its checks. It refers to the downloaded bytes.
type block struct {
	span
	batches []byte
	aborted []byte
}

// sealBlock completes the block whose batches are object[position:], and which begins at offset start. It verifies
// the batches: damage on a disk must not replace the replicas' good copies.
func sealBlock(object []byte, position int, start model.Offset, aborted []segment.Aborted) ([]byte, blockInfo, error) {
	info := blockInfo{span: span{start, start, math.MinInt64}}
	markers := map[model.ProducerID][]model.Offset{}
	for rest := object[position:]; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err == nil {
			err = b.CheckCRC()
		} else {
			err = fmt.Errorf("%w: %w", record.ErrCorrupt, err)
		}
		// Only the first batch may begin before the offset that was asked for.
		if err == nil && (b.NextOffset() <= info.end || info.end > start && b.BaseOffset() < info.end) {
			err = fmt.Errorf("it has offsets %d to %d: %w", b.BaseOffset(), b.LastOffset(), record.ErrCorrupt)
		}
		if err != nil {
			return object, info, fmt.Errorf("batch at offset %d: %w", info.end, err)
		}
		if len(aborted) > 0 && b.Attributes().Control() {
			markers[b.ProducerID()] = append(markers[b.ProducerID()], b.BaseOffset())
		}
		info.end, info.maxTimestamp, rest = b.NextOffset(), max(info.maxTimestamp, b.MaxTimestamp()), after
	}
	for _, a := range aborted {
		last := markerBeyond
		if i, _ := slices.BinarySearch(markers[a.ProducerID], a.FirstOffset); i < len(markers[a.ProducerID]) {
			last = markers[a.ProducerID][i]
		}
		object = appendInt64(appendInt64(appendInt64(object, a.ProducerID), a.FirstOffset), last)
	}
	object = append(binary.BigEndian.AppendUint32(object, uint32(len(aborted))), blockMagic...)
	if len(object)-position > math.MaxInt32 {
		return object, info, fmt.Errorf("batch at offset %d is larger than 2 GiB", start)
	}
	info.size, info.crc = uint32(len(object)-position), crc32.Checksum(object[position:], castagnoli)
	return object, info, nil
}

// decodeBlock checks data against what the manifest says.
func decodeBlock(data []byte, info blockInfo) (block, error) {
	if sum := crc32.Checksum(data, castagnoli); sum != info.crc {
		return block{}, fmt.Errorf("its checksum is %08x, and the manifest has %08x", sum, info.crc)
	}
	trailer := len(data) - blockTrailerSize
	if trailer < 0 || string(data[trailer+4:]) != blockMagic {
		return block{}, errors.New("it is in an unknown format")
	}
	size := int64(trailer) - int64(binary.BigEndian.Uint32(data[trailer:]))*abortedSize
	if size < record.HeaderSize {
		return block{}, errors.New("it has no batch")
	}
	next := info.start
	for rest := data[:size]; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err != nil {
			return block{}, err
		}
		if b.NextOffset() <= next {
			return block{}, fmt.Errorf("it has offset %d where %d was to come", b.LastOffset(), next)
		}
		next, rest = b.NextOffset(), after
	}
	if next != info.end {
		return block{}, fmt.Errorf("it ends at offset %d, and the manifest has %d", next, info.end)
	}
	return block{info.span, data[:size], data[size:trailer]}, nil
}

// from returns the batches that contain or follow an offset.
func (b *block) from(offset model.Offset) []byte {
	rest := b.batches
	for len(rest) > 0 {
		batch, after, _ := record.Split(rest)
		if batch.NextOffset() > offset {
			break
		}
		rest = after
	}
	return rest
}

// collector gathers the batches of a read from consecutive blocks, without copying them.
type collector struct {
	next, to    model.Offset
	maxBytes    int
	minOneBatch bool
	committed   bool

	pieces  [][]byte
	bytes   int
	aborted []segment.Aborted
}

// add takes what fits from the blocks, and reports whether the read can continue after them.
func (c *collector) add(blocks []block) (more bool) {
	for i := range blocks {
		if b := &blocks[i]; b.end > c.next && !c.addBlock(b) {
			return false
		}
	}
	return true
}

func (c *collector) addBlock(b *block) (more bool) {
	from, batches, n := c.next, b.from(c.next), 0
	for n < len(batches) {
		batch, _, _ := record.Split(batches[n:])
		if taken := c.bytes + n; batch.NextOffset() > c.to || taken+len(batch) > c.maxBytes && (taken > 0 || !c.minOneBatch) {
			break
		}
		c.next, n = batch.NextOffset(), n+len(batch)
	}
	if n == 0 {
		return false
	}
	for rest := b.aborted; c.committed && len(rest) > 0; rest = rest[abortedSize:] {
		first, last := model.Offset(binary.BigEndian.Uint64(rest[8:])), model.Offset(binary.BigEndian.Uint64(rest[16:]))
		// A transaction whose marker precedes the read must not be listed: the consumer would drop the producer's next
		// one. One that began before this block was listed with the previous block.
		if first < c.next && last >= from && (c.bytes == 0 || first >= from) {
			c.aborted = append(c.aborted, segment.Aborted{ProducerID: model.ProducerID(binary.BigEndian.Uint64(rest)), FirstOffset: first})
		}
	}
	c.pieces, c.bytes = append(c.pieces, batches[:n]), c.bytes+n
	return n == len(batches)
}

// appendTo appends the collected batches to buf.
func (c *collector) appendTo(buf []byte) []byte {
	buf = slices.Grow(buf, c.bytes)
	for _, p := range c.pieces {
		buf = append(buf, p...)
	}
	return buf
}
