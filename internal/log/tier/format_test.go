package tier

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"os"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/testkit/require"
)

// sampleBlock has an aborted transaction at offsets 10 and 11, and the beginning of another at 15.
func sampleBlock(t testing.TB) ([]byte, blockInfo) {
	batch := func(offset model.Offset) []byte {
		b := record.NewBuilder(record.BuildOptions{BaseOffset: offset, Transactional: true, Producer: &record.Producer{ID: 7}})
		b.Append(testNow, []byte("key"), []byte("value"))
		return b.Build()
	}
	marker := record.ControlBatch(record.Marker{Type: record.ControlAbort, BaseOffset: 11, ProducerID: 7, Timestamp: testNow + 1})
	aborted := []segment.Aborted{{ProducerID: 7, FirstOffset: 10}, {ProducerID: 7, FirstOffset: 15}}
	data, info, err := sealBlock(slices.Concat(batch(10), marker, batch(15)), 0, 10, aborted)
	require.NoError(t, err)
	return data, info
}

func sampleRoot(t testing.TB) []byte {
	_, info := sampleBlock(t)
	return (&manifest{start: 10, entries: []entry{
		{span: info.span, key: "a.data", bytes: 230, objects: 1, blocks: []blockInfo{info}},
		{span: span{16, 1000, testNow + 2}, key: "b.page", bytes: 50_000, objects: 128, pageSize: 4000},
	}}).encode("c.root")
}

// The files in testdata are what buckets contain. They must never change, and must always be readable.
func TestTheFirstFormatsAreReadAndWritten(t *testing.T) {
	data, err := os.ReadFile("testdata/1.data")
	require.NoError(t, err)
	encoded, err := os.ReadFile("testdata/1.root")
	require.NoError(t, err)
	root, err := decodeManifest(encoded, "c.root")
	require.NoError(t, err)
	k, err := decodeBlock(data, root.entries[0].blocks[0])
	require.NoError(t, err)
	c := collector{next: 12, to: noLimit, minOneBatch: true, committed: true}
	c.add([]block{k})
	if c.next != 16 || !slices.Equal(c.aborted, []segment.Aborted{{ProducerID: 7, FirstOffset: 15}}) {
		t.Errorf("read to %d, aborted %v", c.next, c.aborted)
	}
	if all := root.summary(); all.span != (span{10, 1000, testNow + 2}) || all.bytes != 50_230 || all.objects != 129 {
		t.Errorf("%+v", all)
	}
	if written, _ := sampleBlock(t); !bytes.Equal(written, data) || !bytes.Equal(sampleRoot(t), encoded) {
		t.Error("a format has changed; older nodes could not read it")
	}
}

// The fuzzers supply the right checksum, so that they reach what is behind it.

func FuzzManifest(f *testing.F) {
	root := sampleRoot(f)
	f.Add(root[:len(root)-crc32.Size])
	f.Fuzz(func(t *testing.T, body []byte) {
		data := binary.BigEndian.AppendUint32(slices.Clone(body), crc32.Checksum(body, castagnoli))
		m, err := decodeManifest(data, "c.root")
		if err != nil {
			return
		}
		if !bytes.Equal(m.encode("c.root"), data) {
			t.Error("it is encoded differently")
		}
		for _, e := range m.entries {
			if !e.isPage() && e.rangeAt(e.end-1, e.end, 0).size <= 0 {
				t.Errorf("%+v has no last block", e)
			}
		}
	})
}

func FuzzBlock(f *testing.F) {
	data, info := sampleBlock(f)
	f.Add(data, int64(info.end))
	f.Fuzz(func(t *testing.T, data []byte, end int64) {
		k, err := decodeBlock(data, blockInfo{start: 10, end: model.Offset(end), crc: crc32.Checksum(data, castagnoli)})
		if err != nil {
			return
		}
		c := collector{next: 10, to: noLimit, maxBytes: len(data), committed: true}
		if !c.add([]block{k}) || c.next != k.end || !bytes.Equal(c.appendTo(nil), k.batches) {
			t.Errorf("read to %d of %d", c.next, k.end)
		}
	})
}

func TestBufferClassesFitAndWasteLittle(t *testing.T) {
	capacities := map[int]int{}
	for n := 64; n < 1<<30; n += 1 + n/37 {
		class, capacity := bufferClass(n)
		if again, _ := bufferClass(capacity); capacity < n || capacity > n+n/4 || again != class || capacities[class]%capacity != 0 {
			t.Fatalf("%d bytes: class %d of %d", n, class, capacity)
		}
		capacities[class] = capacity
	}
}
