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

// markerBeyond is stored as the last offset of an aborted transaction whose abort marker is in a later block.
const markerBeyond = model.Offset(math.MaxInt64)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// span is the offset range [start, end) of a block, object or page, with an upper bound of its records' timestamps.
//
// A span ends where its last batch ends, and the next span starts there. So offsets that compaction has removed belong
// to the following span: blocks with the records 0-9 and 15-19 have the spans [0, 10) and [10, 20).
type span struct {
	start, end   model.Offset
	maxTimestamp model.Timestamp
}

func (s span) overlaps(start, end model.Offset) bool { return s.start < end && start < s.end }

// blockInfo is a block's description in a manifest.
type blockInfo struct {
	span
	size, crc uint32
}

// block is a downloaded and verified block. Its slices point into the download buffer.
type block struct {
	span
	batches []byte
	aborted []byte // the encoded aborted transactions, abortedSize bytes each
}

// sealBlock appends the aborted transactions and the trailer to the block whose batches are object[position:] and whose
// span begins at start. It returns the extended object and the block's description. It verifies the batches first: a
// batch that is damaged on this disk must not be uploaded, because the replicas later delete their good copies.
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
		if err == nil {
			// Only the block's first batch may begin below the expected offset.
			overlapsPrevious := info.end > start && b.BaseOffset() < info.end
			if b.NextOffset() <= info.end || overlapsPrevious {
				err = fmt.Errorf("unexpected offsets %d to %d: %w", b.BaseOffset(), b.LastOffset(), record.ErrCorrupt)
			}
		}
		if err != nil {
			return object, info, fmt.Errorf("batch at offset %d: %w", info.end, err)
		}
		if len(aborted) > 0 && b.Attributes().Control() {
			markers[b.ProducerID()] = append(markers[b.ProducerID()], b.BaseOffset())
		}
		info.end = b.NextOffset()
		info.maxTimestamp = max(info.maxTimestamp, b.MaxTimestamp())
		rest = after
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
	info.size = uint32(len(object) - position)
	info.crc = crc32.Checksum(object[position:], castagnoli)
	return object, info, nil
}

// decodeBlock parses a downloaded block, and verifies its checksum and offsets against the manifest's description. After
// a repair that may cover only some of the block's batches; the others are left out.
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
	batches := data[:size]
	rest := batches
	for len(rest) > 0 && next < info.end {
		b, after, err := record.Split(rest)
		if err != nil {
			return block{}, err
		}
		if next == info.start && b.NextOffset() <= next {
			batches, rest = after, after
			continue
		}
		if b.NextOffset() <= next {
			return block{}, fmt.Errorf("a batch ends at offset %d, expected at least %d", b.LastOffset(), next)
		}
		next = b.NextOffset()
		rest = after
	}
	if next != info.end {
		return block{}, fmt.Errorf("it ends at offset %d, and the manifest has %d", next, info.end)
	}
	return block{info.span, batches[:len(batches)-len(rest)], data[size:trailer]}, nil
}

// decodeAborted returns the aborted transaction at the start of b, and its last offset.
func decodeAborted(b []byte) (segment.Aborted, model.Offset) {
	be := binary.BigEndian
	return segment.Aborted{ProducerID: model.ProducerID(be.Uint64(b)), FirstOffset: model.Offset(be.Uint64(b[8:]))}, model.Offset(be.Uint64(b[16:]))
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
	next        model.Offset // the first offset that has not been collected
	to          model.Offset // exclusive upper bound of the read
	maxBytes    int
	minOneBatch bool // take the first batch even if it exceeds maxBytes
	committed   bool // also collect aborted transactions, for read_committed

	pieces  [][]byte
	bytes   int
	aborted []segment.Aborted
}

// add collects batches from the blocks, and reports whether the read can continue with further blocks.
func (c *collector) add(blocks []block) (more bool) {
	for i := range blocks {
		if b := &blocks[i]; b.end > c.next && !c.addBlock(b) {
			return false
		}
	}
	return true
}

// addBlock collects a block's batches from c.next on, and reports whether all were within the read's limits.
func (c *collector) addBlock(b *block) (more bool) {
	from := c.next
	batches := b.from(c.next)
	n := 0
	for n < len(batches) {
		batch, _, _ := record.Split(batches[n:])
		taken := c.bytes + n
		limitApplies := taken > 0 || !c.minOneBatch
		tooLarge := limitApplies && taken+len(batch) > c.maxBytes
		if batch.NextOffset() > c.to || tooLarge {
			break
		}
		c.next = batch.NextOffset()
		n += len(batch)
	}
	if n == 0 {
		return false
	}
	for rest := b.aborted; c.committed && len(rest) > 0; rest = rest[abortedSize:] {
		a, last := decodeAborted(rest)
		first := a.FirstOffset
		// A transaction whose abort marker precedes the read must not be listed: the consumer would never see the
		// marker, and would drop the producer's next transaction.
		overlapsRead := first < c.next && last >= from
		listedWithPreviousBlock := c.bytes != 0 && first < from
		if overlapsRead && !listedWithPreviousBlock {
			c.aborted = append(c.aborted, a)
		}
	}
	c.pieces = append(c.pieces, batches[:n])
	c.bytes += n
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
