package storage

import (
	"math"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Extent and BytesBetween agree with a read of the same batches, for all ranges of a log of several segments.
func TestExtentIsTheSizeOfTheBatches(t *testing.T) {
	const each, end = 3, 120
	b := newFixture(t, vfs.NewMem(), smallSegments())
	for range end / each {
		b.append(each)
	}
	if len(b.log.segments) < 3 {
		t.Fatalf("only %d segments", len(b.log.segments))
	}
	for first := range model.Offset(end) {
		for last := first; last < end+each; last++ {
			read, err := b.log.Read(Read{From: first, To: (last/each + 1) * each, MaxBytes: 1 << 20})
			b.must(err)
			if got, err := b.log.BytesBetween(first, (last/each+1)*each); err != nil || got != int64(len(read.Batches)) {
				t.Fatalf("between %d and %d: %d bytes, %v; a read has %d", first, last, got, err, len(read.Batches))
			}
			for _, limit := range []int{200, math.MaxInt32} {
				if got, err := b.log.Extent(first, last+1, limit); err != nil || got != min(len(read.Batches), limit) {
					t.Fatalf("%d to %d within %d: %d bytes, %v; a read has %d", first, last, limit, got, err, len(read.Batches))
				}
			}
		}
	}
}
