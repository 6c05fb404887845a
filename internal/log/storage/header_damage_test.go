package storage

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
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
		b.mustAppend(markerBatch(1, epoch, kind), Append{Now: testNow, Origin: FromCoordinator})
	}
	b.sync()
}

// toggle inverts bits of one byte of a file, in place.
func (b *fixture) toggle(path string, position int64, bits byte) {
	b.t.Helper()
	f, err := b.fs.OpenReadWrite(path)
	b.must(err)
	var one [1]byte
	_, err = f.ReadAt(one[:], position)
	b.must(err)
	_, err = f.WriteAt([]byte{one[0] ^ bits}, position)
	b.must(err)
	b.must(f.Close())
}

// eachFlippedBaseOffset calls check with a new log for each batch of the second segment, and several bits of its base offset.
// toggle damages the batch, and repairs it at the second call.
func eachFlippedBaseOffset(t *testing.T, check func(b *fixture, toggle func(), name string)) {
	t.Helper()
	mem := vfs.NewMem()
	whole := newFixture(t, mem, compacted())
	whole.appendTransactions(20)
	whole.must(whole.disk.Checkpoint())
	path, position := whole.log.segments[1].logPath, int64(0)
	data, err := readFile(mem, path)
	whole.must(err)
	for _, batch := range splitBatches(t, data) {
		for _, bit := range []int64{0, 1, 2, 3, 4, 5, 15, 63} {
			b := newFixture(t, mem.Crash(), compacted())
			check(b, func() { b.toggle(path, position+7-bit/8, 1<<(bit%8)) }, fmt.Sprintf("bit %d of offset %d", bit, batch.BaseOffset()))
		}
		position += int64(len(batch))
	}
}

// With a higher offset, a committed batch falls into an aborted transaction, and the cleaner skips the aborted ones before that.
func TestTheCleanerStopsAtAFlippedBaseOffset(t *testing.T) {
	eachFlippedBaseOffset(t, func(b *fixture, toggle func(), name string) {
		want := table(t, b)
		toggle()
		if _, err := b.log.Clean(CleanOptions{EndOffset: b.log.EndOffset()}); !isCorrupt(err) {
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
	b.toggle(b.log.active().logPath, 15, 4)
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
			b.must(b.log.Seal())
			b.must(new(Scrubber).Check(b.log, 0, unpaced))
			return b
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
		b.must(b.disk.Checkpoint())
		b.toggle(b.log.segments[0].logPath, int64(len(batch))+7, 1) // 10 becomes 11
		if err := new(Scrubber).Check(b.log, 0, unpaced); !isCorrupt(err) {
			t.Errorf("%s: the background check: %v", name, err)
		}
		if _, err := b.log.Clean(CleanOptions{EndOffset: b.log.EndOffset()}); !isCorrupt(err) {
			t.Errorf("%s: the cleaner: %v", name, err)
		}
		b.must(b.log.Close())
		if x, err := b.disk.Expected(testPartition); err != nil || len(x.Faulty) != 1 || x.Faulty[0].Problem() != hasMovedBatch {
			t.Errorf("%s: faulty segments %+v, %v", name, x.Faulty, err)
		}
	}
}
