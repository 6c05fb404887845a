package record

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

// batchOfZeros has records of the given sizes, at the times 1000, 1001 and so on.
func batchOfZeros(codec Codec, sizes ...int) Batch {
	b := NewBuilder(BuildOptions{Codec: codec, BaseOffset: 7})
	for i, size := range sizes {
		b.Append(model.Timestamp(1000+i), nil, make([]byte, size))
	}
	return b.Build()
}

// recoded returns an uncompressed batch with another payload.
func recoded(plain Batch, codec Codec, payload []byte) Batch {
	b := slices.Concat(plain[:HeaderSize], payload)
	b.setAttributes(Attributes(codec))
	b.seal()
	return b
}

func allocatedBy(f func()) int64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int64(after.TotalAlloc - before.TotalAlloc)
}

// batchWithFarMatch has one record, whose last 64 KiB repeat its first, and zeros between them.
func batchWithFarMatch(size int) Batch {
	value := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value[:64<<10]) // it never fails
	copy(value[size-64<<10:], value[:64<<10])
	b := NewBuilder(BuildOptions{})
	b.Append(1000, nil, value)
	return b.Build()
}

// asZstd compresses a batch as clients do at high levels: in one call, or as a stream of small blocks without a size.
func asZstd(t *testing.T, plain Batch, window int, stream bool) Batch {
	t.Helper()
	var out bytes.Buffer
	e, err := zstd.NewWriter(&out, zstd.WithWindowSize(window), zstd.WithEncoderConcurrency(1))
	require.NoError(t, err)
	if !stream {
		return recoded(plain, CodecZstd, e.EncodeAll(plain.Payload(), nil))
	}
	for block := range slices.Chunk(plain.Payload(), 16<<10) {
		_, err := e.Write(block)
		require.NoError(t, errors.Join(err, e.Flush()))
	}
	require.NoError(t, e.Close())
	return recoded(plain, CodecZstd, out.Bytes())
}

func TestZstdTakesTheWindowThatItsMatchesNeed(t *testing.T) {
	const size = 10 << 20
	far := batchWithFarMatch(size)
	words := NewBuilder(BuildOptions{})
	words.Append(1000, nil, bytes.Repeat([]byte("near matches "), size/13))
	for _, stream := range []bool{false, true} {
		b := asZstd(t, far, 32<<20, stream)
		again, err := Recompress(b, CodecNone, 0, Limits{HeldBytesMax: 16 << 20})
		if err != nil || !bytes.Equal(again, far) {
			t.Errorf("stream %v: the records differ, or %v", stream, err)
		}
		if err := b.Validate(Limits{HeldBytesMax: 9 << 20}); !errors.Is(err, ErrTooLarge) {
			t.Errorf("stream %v, with too small a window: %v", stream, err)
		}
		errFull := errors.New("full")
		for room, want := range map[int]error{size + 16<<20 + 1<<10: nil, size + 9<<20: errFull} {
			r, err := b.RecordsWithin(Limits{}, func(n int) error { return map[bool]error{true: errFull}[n > room] })
			require.NoError(t, err)
			if _, _, err := r.Next(); !errors.Is(err, want) {
				t.Errorf("stream %v, with room for %d bytes: %v", stream, room, err)
			}
			r.Close()
		}
		cut := recoded(b, CodecZstd, b.Payload()[:len(b.Payload())-20])
		checkError(t, "cut off", cut.Validate(Limits{HeldBytesMax: 16 << 20}), &InvalidRecordError{})
	}
	near := asZstd(t, words.Build(), 32<<20, true)
	if n := allocatedBy(func() { require.NoError(t, near.Validate(Limits{})) }); n > size {
		t.Errorf("%d bytes were allocated for near matches", n)
	}
}

func TestABatchThatIsLargerThanAPieceIsRecompressed(t *testing.T) {
	sizes := slices.Repeat([]int{300_000}, 10)
	want, limits := batchOfZeros(CodecNone, sizes...), Limits{HeldBytesMax: 1 << 20}
	for from := CodecGzip; from < codecCount; from++ {
		b := batchOfZeros(from, sizes...)
		_, err := b.Inspect(Rules{Limits: limits, RequireHeld: true})
		require.NoError(t, err)
		b, err = Recompress(b, from%CodecZstd+1, 0, limits)
		require.NoError(t, err)
		if got, err := Recompress(b, CodecNone, 0, Limits{}); err != nil || !bytes.Equal(got, want) {
			t.Errorf("from %s: the records differ, or %v", from, err)
		}
	}
}

func TestABuilderDoesNotCopyALargeValue(t *testing.T) {
	value := bytes.Repeat([]byte("0123456"), builderBytesMax/3)
	for codec := CodecGzip; codec < codecCount; codec++ {
		b := NewBuilder(BuildOptions{Codec: codec})
		b.Append(1, []byte("key"), value, Header{Key: "h"})
		b.Append(2, nil, []byte("small"))
		held, size := cap(b.buf), b.Size()
		got := readAll(t, b.Build())
		if held > builderBytesMax || size < len(value) || len(got) != 2 || !bytes.Equal(got[0].Value, value) || len(got[0].Headers) != 1 {
			t.Errorf("%s: %d of %d bytes are held, or the %d records differ", codec, held, size, len(got))
		}
	}
}

func TestNoMoreOfABatchIsHeldThanTheProcessAllows(t *testing.T) {
	const held = 1 << 20
	plain := batchWithFarMatch(2 * held)
	oneWindow, oneBlock := asZstd(t, plain, 4*held, false), recoded(plain, CodecSnappy, snappy.Encode(nil, plain.Payload()))
	oneRecord, manyRecords := batchOfZeros(CodecGzip, 2*held), batchOfZeros(CodecGzip, slices.Repeat([]int{held / 4}, 8)...)
	limits := Limits{HeldBytesMax: held}
	visit := func(b Batch, l Limits) error { return b.Visit(l, func(_, _ []byte, _ RawHeaders) bool { return true }) }
	for name, read := range map[string]func(Limits) error{
		"window":     oneWindow.Validate,
		"block":      oneBlock.Validate,
		"record":     func(l Limits) error { return visit(oneRecord, l) },
		"compacted":  func(l Limits) error { _, err := oneRecord.Inspect(Rules{Limits: l, RequireHeld: true}); return err },
		"recompress": func(l Limits) error { _, err := Recompress(manyRecords, CodecNone, 0, l); return err },
	} {
		require.NoError(t, read(Limits{}))
		if err := read(limits); !errors.Is(err, ErrTooLarge) || !strings.Contains(err.Error(), "the memory for 1 MiB") {
			t.Errorf("%s: %v", name, err)
		}
	}
	require.NoError(t, oneRecord.Validate(limits))
	require.NoError(t, visit(manyRecords, limits))
	if n := oneWindow.StreamBytes(limits); n != held || oneBlock.StreamBytes(limits) != held {
		t.Errorf("%d bytes are expected for a window, and %d for a block", n, oneBlock.StreamBytes(Limits{}))
	}
}

func TestTimestampsHoldNoRecord(t *testing.T) {
	for codec := range Codec(codecCount) {
		b := batchOfZeros(codec, 10, 8<<20, 0)
		var got []int64
		allocated := allocatedBy(func() {
			require.NoError(t, b.Timestamps(func(o model.Offset, at model.Timestamp) bool {
				got = append(got, int64(o), int64(at))
				return true
			}))
		})
		if !slices.Equal(got, []int64{7, 1000, 8, 1001, 9, 1002}) || allocated > b.StreamBytes(Limits{})+2<<20 {
			t.Errorf("%s: %v with %d bytes, of which %d are expected", codec, got, allocated, b.StreamBytes(Limits{}))
		}
	}
	plain := batchOfZeros(CodecNone, 10, 10)
	for cut := range len(plain.Payload()) {
		err := recoded(plain, CodecNone, plain.Payload()[:cut]).Timestamps(func(model.Offset, model.Timestamp) bool { return true })
		if !errors.Is(err, ErrCorrupt) {
			t.Errorf("cut at %d: %v", cut, err)
		}
	}
}

// The estimates cover a large batch, and are small for a usual one, which then needs no reservation.
func TestMemoryOfABatchIsKnownBeforeItIsRead(t *testing.T) {
	for codec := CodecGzip; codec < codecCount; codec++ {
		if n := batchOfZeros(codec, 50<<10).StreamBytes(Limits{}); n > 128<<10 {
			t.Errorf("%s: %d bytes for a usual batch", codec, n)
		}
		b := batchOfZeros(codec, 10<<20)
		if n := b.WholeBytes(Limits{}); n < 30<<20 || n > 42<<20 {
			t.Errorf("%s: %d bytes for 10 MiB", codec, n)
		}
		joined := recoded(b, codec, slices.Concat(batchOfZeros(codec, 1).Payload(), b.Payload()))
		if n := joined.WholeBytes(Limits{}); n < 30<<20 {
			t.Errorf("%s: %d bytes for 10 MiB behind a small frame", codec, n)
		}
		for cut := range 64 {
			recoded(b, codec, b.Payload()[:cut]).WholeBytes(Limits{})
		}
	}
}
