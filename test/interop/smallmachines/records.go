package smallmachines

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/snappy/xerial"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// framing is how a client compresses the records of a batch.
type framing struct {
	name     string
	codec    record.Codec
	compress func(plain []byte) ([]byte, error)
}

func framings() []framing {
	return []framing{
		{"no compression", record.CodecNone, func(plain []byte) ([]byte, error) { return plain, nil }},
		{"gzip", record.CodecGzip, streamed(1<<20, func(to io.Writer) (compressor, error) { return gzip.NewWriterLevel(to, gzip.BestSpeed) })},
		{"Snappy in chunks, as from Java", record.CodecSnappy, func(plain []byte) ([]byte, error) { return xerial.Encode(nil, plain), nil }},
		{"Snappy in one block, as from librdkafka", record.CodecSnappy, func(plain []byte) ([]byte, error) { return s2.EncodeSnappy(nil, plain), nil }},
		{"LZ4 in blocks of 64 KiB, as from Java", record.CodecLZ4, lz4Blocks(lz4.Block64Kb)},
		{"LZ4 in blocks of 4 MiB, as from Go", record.CodecLZ4, lz4Blocks(lz4.Block4Mb)},
		{"zstd in one segment with its size, as from Python", record.CodecZstd, func(plain []byte) ([]byte, error) {
			w, err := zstd.NewWriter(nil, zstd.WithSingleSegment(true), zstd.WithEncoderLevel(zstd.SpeedFastest))
			if err != nil {
				return nil, err
			}
			return w.EncodeAll(plain, nil), nil
		}},
		{"zstd of level 3 without a size, as from Java", record.CodecZstd, zstdStream(2<<20, 128<<10)},
		{"zstd of level 20 without a size", record.CodecZstd, zstdStream(32<<20, 32<<10)},
		{"zstd of level 22 without a size", record.CodecZstd, zstdStream(128<<20, 8<<10)},
	}
}

// compressor is a stream whose Flush ends a block.
type compressor interface {
	io.WriteCloser
	Flush() error
}

// streamed compresses with a stream, in blocks of at most blockBytes.
func streamed(blockBytes int, open func(to io.Writer) (compressor, error)) func([]byte) ([]byte, error) {
	return func(plain []byte) ([]byte, error) {
		var out bytes.Buffer
		w, err := open(&out)
		if err != nil {
			return nil, err
		}
		for block := range slices.Chunk(plain, blockBytes) {
			_, err := w.Write(block)
			if err := cmp.Or(err, w.Flush()); err != nil {
				return nil, err
			}
		}
		err = w.Close()
		return out.Bytes(), err
	}
}

func lz4Blocks(size lz4.BlockSize) func([]byte) ([]byte, error) {
	return streamed(int(size), func(to io.Writer) (compressor, error) {
		w := lz4.NewWriter(to)
		return w, w.Apply(lz4.BlockSizeOption(size))
	})
}

// zstdStream makes the frame of one of libzstd's levels: its window, and the small blocks that high levels cut. It does not search
// as long as they do, which would take a second for each MB.
func zstdStream(windowBytes, blockBytes int) func([]byte) ([]byte, error) {
	return streamed(blockBytes, func(to io.Writer) (compressor, error) {
		return zstd.NewWriter(to, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(windowBytes), zstd.WithEncoderConcurrency(1))
	})
}

// batch returns a batch of one record.
func (f framing) batch(key, value []byte) ([]byte, error) {
	const lengthAt, crcAt, attributesAt = 8, 17, 21
	b := record.NewBuilder(record.BuildOptions{})
	b.Append(model.TimestampOf(time.Now()), key, value)
	plain := b.Build()
	payload, err := f.compress(plain.Payload())
	batch := slices.Concat(plain[:record.HeaderSize], payload)
	binary.BigEndian.PutUint32(batch[lengthAt:], uint32(len(batch)-lengthAt-4))
	binary.BigEndian.PutUint16(batch[attributesAt:], uint16(f.codec))
	binary.BigEndian.PutUint32(batch[crcAt:], crc32.Checksum(batch[attributesAt:], crc32.MakeTable(crc32.Castagnoli)))
	return batch, err
}

// document returns JSON lines that compress to about a third.
func document(size int) []byte {
	random, text := rand.New(rand.NewPCG(1, 1)), make([]byte, 0, size+100)
	for len(text) < size {
		text = fmt.Appendf(text, `{"id": %d, "state": "paid", "scan": "%x"}`+"\n", random.IntN(1_000_000), random.Uint64())
	}
	return text[:size]
}

// takesLargeRecords writes a record in each framing, one at a time, to an ordinary topic and to a compacted one.
func takesLargeRecords(size int) func(*cappedNode) error {
	value := sync.OnceValue(func() []byte { return document(size) })
	compressed := sync.OnceValues(func() (batches [][]byte, _ error) { // once for all builds
		for i, f := range framings() {
			batch, err := f.batch(number(i), value())
			if err != nil {
				return nil, err
			}
			batches = append(batches, batch)
		}
		return batches, nil
	})
	return func(n *cappedNode) error {
		batches, err := compressed()
		if err != nil {
			return err
		}
		for _, policy := range []string{"delete", "compact"} {
			t, err := n.createTopic("documents-"+policy, 1, "cleanup.policy="+policy, fmt.Sprint("max.message.bytes=", 2*size))
			if err != nil {
				return err
			}
			for i, f := range framings() {
				if err := n.produce(t, batches[i]); err != nil {
					return fmt.Errorf("%s, into %s: %w", f.name, t.Topic, err)
				}
			}
			if err := n.hasEverywhere(t, len(batches), func(int) []byte { return value() }); err != nil {
				return err
			}
		}
		return nil
	}
}
