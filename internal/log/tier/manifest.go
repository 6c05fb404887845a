package tier

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"sort"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
)

// The root of a manifest and its pages have one format. Big-endian; a key is a uint16 length and that many bytes; the
// CRC-32C covers all before it.
//
//	"CKM1" │ own key │ start int64 │ n uint32 │ entry × n │ crc uint32
//
//	entry of an object:  0 │ key │ max timestamp int64 │ bytes int64 │ n uint32 │ block × n
//	block:               end int64 │ max timestamp int64 │ size uint32 │ crc uint32
//	entry of a page:     1 │ key │ max timestamp int64 │ bytes int64 │ end int64 │ objects uint32 │ size uint32
//
// Each entry and block begins at the offset where the previous one ends. Only a root has entries of pages.
const (
	manifestMagic = "CKM1"
	entryOfObject = 0
	entryOfPage   = 1
	blockInfoSize = 24

	// pageObjects is the number of data objects that a page lists. A root lists at most twice as many directly.
	pageObjects = 128
	// manifestBytesMax bounds a root or page. It is enough for 50 million objects.
	manifestBytesMax = 64 << 20
)

// manifest is a root or a page. It does not change once it is encoded or decoded.
type manifest struct {
	start   model.Offset
	entries []entry
}

// entry describes a data object, or a page that lists data objects.
type entry struct {
	span
	key     string
	bytes   int64 // of the batches
	objects int64

	blocks   []blockInfo // nil for a page
	pageSize uint32      // the encoded size of a page; 0 for a data object

	// A borrowed entry describes blocks that a rebuild has found, from position on, in an object that may never have been
	// committed. It is only in memory: a manifest names a copy instead.
	borrowed bool
	position int64
}

// placeholderSuffix follows the key of a lost manifest in the key of a placeholder.
const placeholderSuffix = ".lost"

// placeholder returns the entry for offsets whose objects were lost together with the manifest that listed them. It names
// an object that does not exist, so that reads fail in every release.
func placeholder(manifestKey string, offsets span) entry {
	return entry{
		span: offsets, key: manifestKey + placeholderSuffix, bytes: 1, objects: 1,
		blocks: []blockInfo{{span: offsets, size: blockTrailerSize + 1}},
	}
}

func (e *entry) isPlaceholder() bool { return strings.HasSuffix(e.key, placeholderSuffix) }

// chain returns the manifest of ascending entries. Unused offsets before a data object become a part of it.
func chain(start model.Offset, entries []entry) *manifest {
	m := &manifest{start, entries}
	for i := range entries {
		if e := &entries[i]; !e.isPage() {
			e.start, e.blocks[0].start = start, start
		}
		start = entries[i].end
	}
	return m
}

func (e *entry) isPage() bool { return e.blocks == nil }

// summary returns an entry with the manifest's offset range, greatest timestamp, and total bytes and objects.
func (m *manifest) summary() entry {
	all := entry{span: span{m.start, m.start, model.NoTimestamp}}
	for i := range m.entries {
		e := &m.entries[i]
		all.end = e.end
		all.maxTimestamp = max(all.maxTimestamp, e.maxTimestamp)
		all.bytes += e.bytes
		all.objects += e.objects
	}
	return all
}

// search returns the index of the first entry that ends after an offset.
func (m *manifest) search(offset model.Offset) int {
	return sort.Search(len(m.entries), func(i int) bool { return m.entries[i].end > offset })
}

// memory estimates the bytes that the manifest occupies.
func (m *manifest) memory() (bytes int64) {
	for i := range m.entries {
		bytes += entryMemory(len(m.entries[i].blocks))
	}
	return bytes
}

func entryMemory(blocks int) int64 { return 256 + 32*int64(blocks) }

func appendInt64[T ~int64](b []byte, n T) []byte { return binary.BigEndian.AppendUint64(b, uint64(n)) }

func appendKey(b []byte, key string) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(key))), key...)
}

func (m *manifest) encode(key string) []byte {
	be := binary.BigEndian
	b := appendKey(append(make([]byte, 0, m.memory()), manifestMagic...), key)
	b = be.AppendUint32(appendInt64(b, m.start), uint32(len(m.entries)))
	for i := range m.entries {
		e := &m.entries[i]
		kind := byte(entryOfObject)
		if e.isPage() {
			kind = entryOfPage
		}
		b = appendInt64(appendInt64(appendKey(append(b, kind), e.key), e.maxTimestamp), e.bytes)
		if e.isPage() {
			b = be.AppendUint32(be.AppendUint32(appendInt64(b, e.end), uint32(e.objects)), e.pageSize)
			continue
		}
		b = be.AppendUint32(b, uint32(len(e.blocks)))
		for _, k := range e.blocks {
			b = be.AppendUint32(be.AppendUint32(appendInt64(appendInt64(b, k.end), k.maxTimestamp), k.size), k.crc)
		}
	}
	return be.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// decodeManifest parses a root or page, and verifies its checksum and that it was written under key. It allocates in
// proportion to len(data).
func decodeManifest(data []byte, key string) (*manifest, error) {
	body := len(data) - crc32.Size
	if body < len(manifestMagic) || crc32.Checksum(data[:body], castagnoli) != binary.BigEndian.Uint32(data[body:]) {
		return nil, errors.New("its checksum is wrong")
	}
	d := decoder{rest: data[:body]}
	if string(d.take(len(manifestMagic))) != manifestMagic {
		return nil, errors.New("it is in an unknown format")
	}
	if own := d.key(); own != key {
		return nil, fmt.Errorf("it has the content of %.200q", own)
	}
	m := &manifest{start: model.Offset(d.int64())}
	next := m.start
	for n := d.uint32(); n > 0 && !d.invalid; n-- {
		e := d.entry(next)
		m.entries = append(m.entries, e)
		next = e.end
	}
	if d.invalid || len(d.rest) > 0 || m.start < 0 {
		return nil, errors.New("its entries are invalid")
	}
	return m, nil
}

// decoder reads the fields of a manifest. Once a field is missing or invalid, all further reads return zeros.
type decoder struct {
	rest    []byte
	invalid bool
}

func (d *decoder) require(ok bool) { d.invalid = d.invalid || !ok }

func (d *decoder) take(n int) []byte {
	d.require(n <= len(d.rest))
	if d.invalid {
		return make([]byte, min(n, 8))
	}
	field := d.rest[:n]
	d.rest = d.rest[n:]
	return field
}

func (d *decoder) int64() int64   { return int64(binary.BigEndian.Uint64(d.take(8))) }
func (d *decoder) uint32() uint32 { return binary.BigEndian.Uint32(d.take(4)) }
func (d *decoder) key() string    { return string(d.take(int(binary.BigEndian.Uint16(d.take(2))))) }

func (d *decoder) entry(start model.Offset) entry {
	kind := d.take(1)[0]
	e := entry{key: d.key(), span: span{start, start, model.Timestamp(d.int64())}, bytes: d.int64()}
	d.require(e.bytes > 0)
	if kind == entryOfPage {
		e.end = model.Offset(d.int64())
		e.objects = int64(d.uint32())
		e.pageSize = d.uint32()
		d.require(e.end > start && e.objects > 0 && e.pageSize <= manifestBytesMax)
		return e
	}
	n := int64(d.uint32())
	d.require(kind == entryOfObject && n > 0 && n*blockInfoSize <= int64(len(d.rest)))
	if d.invalid {
		return e
	}
	e.objects = 1
	e.blocks = make([]blockInfo, n)
	for i := range e.blocks {
		k := blockInfo{span{e.end, model.Offset(d.int64()), model.Timestamp(d.int64())}, d.uint32(), d.uint32()}
		d.require(k.end > k.start && k.size > blockTrailerSize && k.size <= math.MaxInt32)
		e.blocks[i] = k
		e.end = k.end
	}
	return e
}
