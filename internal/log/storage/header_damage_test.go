package storage

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// appendTransactions appends transactions of producer 1, each with two new keys, and aborts every second one.
func (b *fixture) appendTransactions(n int) {
	b.t.Helper()
	for i := range n {
		end := b.log.EndOffset()
		epoch, kind := model.ProducerEpoch(end), []record.ControlType{record.ControlCommit, record.ControlAbort}[i%2]
		batch := keyed(&record.Producer{ID: 1, Epoch: epoch}, true, fmt.Sprint("k", end), "v", fmt.Sprint("k", end+1), "v")
		b.mustAppend(batch, Append{Now: testNow, SkipVerification: true})
		b.mustAppend(markerBatch(1, epoch, kind), Append{Now: testNow, Origin: producers.FromCoordinator})
	}
	b.sync()
}

// eachFlippedBaseOffset calls check with a new log for each batch of the second segment, and several bits of its base offset.
// toggle damages the batch, and repairs it at the second call.
func eachFlippedBaseOffset(t *testing.T, check func(b *fixture, toggle func(), name string)) {
	t.Helper()
	mem := vfs.NewMem()
	whole := newFixture(t, mem, compacted())
	whole.appendTransactions(20)
	whole.must(whole.disk.AdvanceRecoveryPoints())
	path, position := whole.log.segments[1].logPath, int64(0)
	data, err := readFile(mem, path)
	whole.must(err)
	for _, batch := range splitBatches(t, data) {
		for _, bit := range []int64{0, 1, 2, 3, 4, 5, 15, 63} {
			b := newFixture(t, mem.Crash(), compacted())
			check(b, func() { b.flipBits(path, position+7-bit/8, 1<<(bit%8)) }, fmt.Sprintf("bit %d of offset %d", bit, batch.BaseOffset()))
		}
		position += int64(len(batch))
	}
}

// With a higher offset, a committed batch falls into an aborted transaction, and the cleaner skips the aborted ones before that.
func TestTheCleanerStopsAtAFlippedBaseOffset(t *testing.T) {
	eachFlippedBaseOffset(t, func(b *fixture, toggle func(), name string) {
		want := table(t, b)
		toggle()
		if _, err := b.log.Compactor().Clean(CleanOptions{EndOffset: b.log.EndOffset()}); !isCorrupt(err) {
			t.Fatalf("%s: the pass ended with the error %v", name, err)
		}
		toggle()
		wantTable(t, b, want, name)
	})
}

func TestNoReadSkipsOrMovesABatchWithAFlippedBaseOffset(t *testing.T) {
	eachFlippedBaseOffset(t, func(b *fixture, toggle func(), name string) {
		for from := range b.log.EndOffset() {
			for _, size := range []int{1, 200, 1000} {
				read := Read{From: from, To: b.log.EndOffset(), MaxBytes: size, MinOneBatch: true}
				want, err := b.log.Read(read)
				b.must(err)
				toggle()
				if got, err := b.log.Read(read); !isCorrupt(err) && !slices.Equal(got.Batches, want.Batches) {
					t.Fatalf("%s: %d bytes from %d are other batches, with the error %v", name, size, from, err)
				}
				toggle()
			}
		}
	})
}

func TestAFollowerGetsTheRecordedLeaderEpochOfADamagedBatch(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), compacted())
	b.appendTransactions(2)
	b.flipBits(b.log.active().logPath, 15, 4)
	read, err := b.log.Read(Read{To: b.log.EndOffset(), MaxBytes: 1000})
	b.must(err)
	follower := newFixture(t, vfs.NewMem(), compacted())
	_, err = follower.log.AppendFollower(b.log.MarkEpochs(0, read.Batches))
	b.must(err)
	if got, want := follower.log.Epochs(), b.log.Epochs(); !slices.Equal(got, want) {
		t.Errorf("epochs %v, want %v", got, want)
	}
}

func TestABatchThatMovedWithinAGapIsDamage(t *testing.T) {
	for name, change := range map[string]func(*fixture) *fixture{
		"running":   func(b *fixture) *fixture { return b },
		"restarted": func(b *fixture) *fixture { return b.reopen(true).reopen(false) },
		"truncated": func(b *fixture) *fixture {
			b.must(b.log.TruncateTo(30))
			return b
		},
		"upgraded": func(b *fixture) *fixture {
			b.must(b.log.Seal())
			b.log.segments[0].gaps.set(nil)
			b.must(new(Scrubber).Check(b.log, 0, unpaced))
			return b.reopen(true)
		},
	} {
		b := newFixture(t, vfs.NewMem(), compacted())
		batch := values(1, "v")
		for i := range model.Offset(4) {
			assignOffsets(batch, 10*i, 0, model.NoTimestamp)
			_, err := b.log.AppendFollower(batch)
			b.must(err)
		}
		b = change(b)
		b.must(b.log.Seal())
		b.must(b.disk.AdvanceRecoveryPoints())
		b.flipBits(b.log.segments[0].logPath, int64(len(batch))+7, 1) // 10 becomes 11
		if _, _, err := b.log.OffsetForTimestamp(0, b.log.EndOffset()); !isCorrupt(err) {
			t.Errorf("%s: a search by timestamp: %v", name, err)
		}
		if _, err := b.log.Read(Read{From: 1, To: b.log.EndOffset(), MaxBytes: 1, MinOneBatch: true}); !isCorrupt(err) {
			t.Errorf("%s: a read: %v", name, err)
		}
		if err := new(Scrubber).Check(b.log, 0, unpaced); !isCorrupt(err) {
			t.Errorf("%s: the background check: %v", name, err)
		}
		if _, err := b.log.Compactor().Clean(CleanOptions{EndOffset: b.log.EndOffset()}); !isCorrupt(err) {
			t.Errorf("%s: the cleaner: %v", name, err)
		}
		b.must(b.log.Close())
		if x, err := b.disk.Expected(testPartition); err != nil || len(x.Faulty) != 1 || x.Faulty[0].Problem() != hasMovedBatch {
			t.Errorf("%s: faulty segments %+v, %v", name, x.Faulty, err)
		}
	}
}

// The logs have gaps before and between their segments' batches, and several sums in a segment.
func TestNoReadMovesABatchInALogWithGaps(t *testing.T) {
	for seed := range uint64(10) {
		rng, c := rand.New(rand.NewPCG(seed, 0)), compacted()
		c.SegmentBytes = 3 * gapSumBytes
		b := newFixture(t, vfs.NewMem(), c)
		batch := values(1, strings.Repeat("v", gapSumBytes/3))
		for range 25 {
			offset := b.log.EndOffset() + []model.Offset{0, 0, 5}[rng.IntN(3)]
			assignOffsets(batch, offset, 0, model.NoTimestamp)
			_, err := b.log.AppendFollower(batch)
			b.must(err)
			switch b.sync(); rng.IntN(8) {
			case 0:
				b.must(b.log.TruncateTo(offset))
			case 1:
				b = b.reopen(rng.IntN(2) == 0)
			}
		}
		for _, s := range b.log.segments {
			for position := int64(0); position < s.size.Load(); position += int64(len(batch)) {
				id, err := readBatchID(b.fs, s, position)
				b.must(err)
				read := Read{From: id.End - 1, To: b.log.EndOffset(), MaxBytes: 1, MinOneBatch: true}
				for _, mask := range []byte{1, 2, 4} {
					b.flipBits(s.logPath, position+7, mask)
					if _, err := b.log.Read(read); !isCorrupt(err) {
						t.Fatalf("seed %d: offset %d with the bits %d flipped: %v", seed, read.From, mask, err)
					}
					b.flipBits(s.logPath, position+7, mask)
				}
				_, err = b.log.Read(read)
				b.must(err)
			}
		}
	}
}

func TestAFlippedBaseOffsetInAnInterruptedSwapRemovesNoOtherSegment(t *testing.T) {
	mem, crashed := vfs.NewMem(), (*vfs.Mem)(nil)
	b := newFixture(t, vfs.NewFaulty(mem, func(op vfs.Op) error {
		if crashed == nil && op.Kind == vfs.OpRename && strings.HasSuffix(op.Name, logSuffix) {
			crashed = mem.Crash()
		}
		return nil
	}), compacted())
	b.appendTransactions(20)
	b.clean(testNow.Time(), 0)
	first, second := b.log.segments[0], b.log.segments[1]
	after := &fixture{t: t, fs: crashed}
	after.flipBits(first.logPath+swapSuffix, first.last.Position+6, 1)
	m, err := readManifest(crashed, b.log.path(ManifestFile))
	b.must(err)
	found, err := listAndFinishSwaps(crashed, b.log.dir, &expectation{manifest: m})
	b.must(err)
	if !slices.Contains(found.segments, second.base) {
		t.Errorf("segments %v are left, without %d", found.segments, second.base)
	}
}

func TestTheCleanerDoesNotTakeATruncationForDamage(t *testing.T) {
	var onRead func()
	b := newFixture(t, vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
		if do := onRead; do != nil && op.Kind == vfs.OpRead && strings.HasSuffix(op.Name, logSuffix) {
			onRead = nil
			do()
		}
		return nil
	}), compacted())
	b.appendTransactions(20)
	b.must(b.disk.AdvanceRecoveryPoints())
	onRead = func() { b.must(b.log.TruncateTo(3)) }
	if _, err := b.log.Compactor().Clean(CleanOptions{EndOffset: b.log.EndOffset()}); !errors.Is(err, ErrCleanStopped) {
		t.Errorf("the pass ended with the error %v", err)
	}
}
