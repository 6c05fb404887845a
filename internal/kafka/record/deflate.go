package record

import (
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy/xerial"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// LevelDefault is each codec's own default, as is 0.
const LevelDefault = -1

const (
	gzipLevelDefault = 6
	gzipLevelMax     = 9
	lz4LevelDefault  = 9 // Kafka's; it means the fast compressor (Lz4BlockOutputStream)
	lz4LevelMax      = 9 // the library's highest; Kafka's is 17
	zstdLevelDefault = 3
)

// Encoders are pooled by level: making one costs more than compressing a batch.
var (
	gzipWriters  [gzipLevelMax + 1]sync.Pool
	lz4Writers   [lz4LevelMax + 1]sync.Pool
	zstdEncoders [zstd.SpeedBestCompression + 1]sync.Pool
)

// encoder is the writer of gzip, LZ4 or zstd.
type encoder interface {
	io.WriteCloser
	Reset(io.Writer)
}

// deflater compresses one stream onto the end of a slice.
type deflater struct {
	out     []byte
	codec   Codec
	encoder encoder // nil without compression, and for Snappy, whose blocks are independent
	pool    *sync.Pool
}

// appendCompressed compresses src onto dst.
func appendCompressed(dst []byte, codec Codec, level int, src []byte) []byte {
	switch codec {
	case CodecNone:
		return append(dst, src...)
	case CodecZstd: // unlike a stream, this frame states its size, so a reader needs no larger window
		e, pool := zstdEncoder(level)
		defer pool.Put(e)
		return e.EncodeAll(src, dst)
	default:
		d := newDeflater(dst, codec, level)
		d.compress(src)
		return d.finish()
	}
}

func newDeflater(dst []byte, codec Codec, level int) *deflater {
	d := &deflater{out: dst, codec: codec}
	switch codec {
	case CodecNone:
		return d
	case CodecSnappy:
		d.out = append(dst, xerialHeader...)
		return d
	case CodecGzip:
		d.encoder, d.pool = gzipEncoder(level)
	case CodecLZ4:
		d.encoder, d.pool = lz4Encoder(level)
	case CodecZstd:
		d.encoder, d.pool = zstdEncoder(level)
	default:
		panic(fmt.Sprintf("record: no compressor for codec %d", codec))
	}
	d.encoder.Reset(d)
	return d
}

// Write takes the encoder's output.
func (d *deflater) Write(p []byte) (int, error) {
	d.out = append(d.out, p...)
	return len(p), nil
}

// compress adds src to the stream.
func (d *deflater) compress(src []byte) {
	switch d.codec {
	case CodecNone:
		d.out = append(d.out, src...)
	case CodecSnappy:
		d.out = xerial.Encode(d.out, src)
	default:
		_, err := d.encoder.Write(src)
		mustCompress(err)
	}
}

// finish ends the stream, and returns the slice with it.
func (d *deflater) finish() []byte {
	if d.encoder != nil {
		mustCompress(d.encoder.Close())
		d.encoder.Reset(io.Discard)
		d.pool.Put(d.encoder)
	}
	return d.out
}

// mustCompress checks the result of an encoder that writes to memory. Only a bug of ours could make that fail.
func mustCompress(err error) {
	if err != nil {
		panic(fmt.Sprintf("record: compress to memory: %v", err))
	}
}

func gzipEncoder(level int) (*gzip.Writer, *sync.Pool) {
	if level <= 0 || level > gzipLevelMax {
		level = gzipLevelDefault
	}
	w, ok := gzipWriters[level].Get().(*gzip.Writer)
	if !ok {
		w, _ = gzip.NewWriterLevel(io.Discard, level) // the level is in range
	}
	return w, &gzipWriters[level]
}

func lz4Encoder(level int) (*lz4.Writer, *sync.Pool) {
	if level <= 0 || level == lz4LevelDefault {
		level = 0
	}
	level = min(level, lz4LevelMax)
	w, ok := lz4Writers[level].Get().(*lz4.Writer)
	if !ok {
		w = lz4.NewWriter(io.Discard)
		strength := lz4.Fast
		if level > 0 {
			strength = lz4.CompressionLevel(1 << (8 + level)) // Level1 is 1<<9, and so on
		}
		// 64 KiB is Kafka's block size: its decoder takes a buffer of it.
		mustCompress(w.Apply(lz4.CompressionLevelOption(strength), lz4.BlockSizeOption(lz4.Block64Kb), lz4.ConcurrencyOption(1)))
	}
	return w, &lz4Writers[level]
}

func zstdEncoder(level int) (*zstd.Encoder, *sync.Pool) {
	if level == 0 || level == LevelDefault {
		level = zstdLevelDefault
	}
	// From level 18 on the library would choose an encoder that is up to 40 times slower, and holds 30 MB.
	speed := min(zstd.EncoderLevelFromZstd(level), zstd.SpeedBestCompression)
	e, ok := zstdEncoders[speed].Get().(*zstd.Encoder)
	if !ok {
		var err error
		e, err = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(speed), zstd.WithLowerEncoderMem(true))
		mustCompress(err)
	}
	return e, &zstdEncoders[speed]
}
