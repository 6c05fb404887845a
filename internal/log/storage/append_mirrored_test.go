package storage

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// ofSource gives a batch an offset, and a leader epoch that is not ours.
func ofSource(base model.Offset, b record.Batch) []byte {
	b.SetBaseOffset(base)
	b.SetLeaderEpoch(77)
	return b
}

func (b *fixture) mirror(epoch model.LeaderEpoch, batches ...[]byte) Appended {
	appended, err := b.log.AppendMirrored(slices.Concat(batches...), epoch)
	b.must(err)
	return appended
}

func TestMirroredBatchesKeepTheirBytesAndGapsThroughACrash(t *testing.T) {
	c := smallSegments()
	c.MaxMessageBytes = 100
	b := newFixture(t, vfs.NewMem(), c)
	open := record.NewBuilder(record.BuildOptions{Producer: &record.Producer{ID: 9}, Transactional: true})
	open.Append(1, nil, []byte("aborted"))
	sent := [][]byte{
		ofSource(3, values(500, "larger than a segment")),
		ofSource(600, record.Batch(produced(7, 0, 40, 2)).WithoutRecords()),
		ofSource(700, open.Build()),
		ofSource(701, record.ControlBatch(record.Marker{Type: record.ControlAbort, ProducerID: 9})),
		ofSource(1<<33, values(1, "far")),
	}
	b.must(b.log.StartEpoch(5))
	b.mirror(5, sent...)
	if end, _ := b.log.Compactor().RemovedTombstones(); end > 1 {
		t.Errorf("followers below %d would start over", end)
	}
	b.sync()
	b = b.reopen(false)
	for _, want := range sent {
		record.Batch(want).SetLeaderEpoch(5)
		read, err := b.log.Read(Read{From: record.Batch(want).BaseOffset(), To: b.log.EndOffset(), MinOneBatch: true})
		if err != nil || !bytes.Equal(read.Batches, want) {
			t.Errorf("the batch at %d has changed: %v", record.Batch(want).BaseOffset(), err)
		}
	}
	if aborted, err := b.aborted(700, 702); err != nil || len(aborted) != 1 {
		t.Errorf("aborted: %v, %v", aborted, err)
	}
}

// An earlier leader may hold uncommitted records in the gap, and has to be told to drop them.
func TestAMirroredEpochThatBeginsWithAGapKeepsItsStart(t *testing.T) {
	for _, before := range []int{0, 2} {
		mem := vfs.NewMem()
		b := newFixture(t, mem, smallSegments())
		if before > 0 {
			b.mirror(1, ofSource(0, values(before, "a")))
		}
		b.must(b.log.StartEpoch(2))
		b.mirror(2, ofSource(10, values(1, "b")))
		b.sync()
		if end := newFixture(t, mem.Crash(), smallSegments()).log.EpochEnd(1); end.EndOffset != model.Offset(before) {
			t.Errorf("epoch 1 has %d records, and ends at %d", before, end.EndOffset)
		}
	}
}

func TestBadMirroredBatchesAreRefused(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), smallSegments())
	b.mirror(2, ofSource(0, values(2, "a")))
	f := func(batches []byte, epoch model.LeaderEpoch, want error) {
		t.Helper()
		if _, err := b.log.AppendMirrored(batches, epoch); !errors.Is(err, want) || b.log.EndOffset() != 2 {
			t.Errorf("got %v, want %v; the log ends at %d", err, want, b.log.EndOffset())
		}
	}
	damaged := ofSource(2, values(1, "b"))
	damaged[len(damaged)-2]++
	f(nil, 2, ErrInvalidBatch)
	f(damaged, 2, record.ErrCorrupt)
	f(damaged[:70], 2, record.ErrTruncated)
	f(ofSource(1, values(2, "b")), 2, ErrOffsetGap)
	f(slices.Concat(ofSource(5, values(1, "b")), ofSource(4, values(1, "b"))), 2, ErrOffsetGap)
	f(ofSource(2, values(1, "b")), 1, ErrEpochBackwards)
}

// Producers 1 and 2000 have written at the source. This cluster has handed out id 1 too.
func TestOnlySharedProducerIDsLoseTheirMirroredState(t *testing.T) {
	c := smallSegments()
	c.ProducerIDExpiration = never
	b := newFixture(t, vfs.NewMem(), c)
	b.mirror(0, ofSource(0, produced(1, 0, 0, 1)), ofSource(1, produced(1, 0, 1, 1)), ofSource(2, produced(2000, 0, 0, 1)))
	how := Append{Shared: producers.SharedIDs{Below: 1000, End: 3}}
	f := func(batch []byte, duplicate bool) {
		t.Helper()
		if got := b.mustAppend(batch, how); got.Duplicate != duplicate {
			t.Errorf("got %+v", got)
		}
	}
	f(produced(2000, 0, 0, 1), true)
	f(produced(1, 0, 0, 1), false)
	b.sync()
	b = b.reopen(false)
	f(produced(1, 0, 1, 1), false)
	f(produced(1, 0, 0, 1), true)
}

func TestARetryOfAnAmbiguousProducerNeedsTheSameRecords(t *testing.T) {
	batch := func(sequence model.Sequence, time model.Timestamp, value string) []byte {
		b := record.NewBuilder(record.BuildOptions{Producer: &record.Producer{ID: 1, BaseSequence: sequence}})
		b.Append(time, []byte("k"), []byte(value))
		return b.Build()
	}
	for _, rewrites := range []bool{false, true} {
		c := smallSegments()
		c.ProducerIDExpiration, c.LogAppendTime = never, rewrites
		c.Compression.Recompress, c.Compression.Codec = rewrites, record.CodecGzip
		b, how := newFixture(t, vfs.NewMem(), c), Append{AmbiguousBelow: 2}
		for sequence := range model.Sequence(windowBatches + 1) {
			b.mustAppend(batch(sequence, 1, "one"), how)
		}
		f := func(batch []byte, isRetry bool) {
			t.Helper()
			if got, err := b.log.Append(batch, how); got.Duplicate != isRetry || errors.Is(err, producers.ErrOutOfOrderSequence) == isRetry {
				t.Errorf("got %+v, %v", got, err)
			}
		}
		f(batch(2, 1, "one"), true)
		f(batch(2, 1, "other"), false)
		f(batch(2, 2, "one"), false)
		f(batch(0, 1, "other"), false)
	}
}
