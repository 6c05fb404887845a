package record

import (
	"errors"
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

func TestNoMoreOfABatchIsHeldThanTheProcessAllows(t *testing.T) {
	const held = 1 << 20
	plain := batchOfZeros(CodecNone, 2*held)
	wide, err := zstd.NewWriter(nil, zstd.WithWindowSize(4*held))
	require.NoError(t, err)
	oneWindow, oneBlock := recoded(plain, CodecZstd, wide.EncodeAll(plain.Payload(), nil)), recoded(plain, CodecSnappy, snappy.Encode(nil, plain.Payload()))
	oneRecord, manyRecords := batchOfZeros(CodecGzip, 2*held), batchOfZeros(CodecGzip, slices.Repeat([]int{held / 4}, 8)...)
	limits := Limits{HeldBytesMax: held}
	visit := func(b Batch, l Limits) error { return b.Visit(l, func(_, _ []byte, _ RawHeaders) bool { return true }) }
	for name, read := range map[string]func(Limits) error{
		"window":     oneWindow.Validate,
		"block":      oneBlock.Validate,
		"record":     func(l Limits) error { return visit(oneRecord, l) },
		"whole":      func(l Limits) error { return manyRecords.Validate(l.Whole()) },
		"recompress": func(l Limits) error { _, err := Recompress(manyRecords, CodecLZ4, 0, l); return err },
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
