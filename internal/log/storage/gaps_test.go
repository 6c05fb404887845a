package storage

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// flipBase flips a bit of the base offset of the batch at a position.
func flipBase(t tester, fs vfs.FS, path string, position int64, bit int) {
	t.Helper()
	f, err := fs.OpenReadWrite(path)
	require.NoError(t, err)
	var b [1]byte
	at := position + 7 - int64(bit)/8
	if _, err := f.ReadAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 1 << (bit % 8)
	if _, err := f.WriteAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	require.NoError(t, f.Close())
}

// The checksum leaves the base offset out. Recovery must not take a flipped one for a gap: the
// log's end would be wrong, and the replica could be elected with records missing.
func TestAFlippedBaseOffsetIsDamage(t *testing.T) {
	const batches, records = 6, 3
	for _, compact := range []bool{false, true} {
		m := vfs.NewMem()
		c := smallSegments()
		c.SegmentBytes, c.Compact, c.Delete = 1<<20, compact, !compact
		b := newFixture(t, m, c)
		var positions []int64
		for range batches {
			positions = append(positions, b.log.active().size.Load())
			b.append(records)
		}
		b.sync()
		want := b.all()
		for i, position := range positions {
			for bit := range 64 {
				clone := m.Clone()
				flipBase(t, clone, b.log.active().logPath, position, bit)
				_, err := openFixture(t, clone, c, false)
				if up := (i*records)&(1<<min(bit, 62)) == 0; compact && up && i == batches-1 && bit < 31 {
					b.must(err)
					continue // as a cleaner may have left it: nobody can tell
				}
				if damage, ok := errors.AsType[*CorruptError](err); !ok || damage.Position != position {
					t.Fatalf("compact %v, batch %d, bit %d: %v", compact, i, bit, err)
				}
				flipBase(t, clone, b.log.active().logPath, position, bit)
				same(t, newFixture(t, clone, c).all(), want) // the refusal has cut nothing off
			}
		}
	}
}

// A log that was compacted once has gaps, which are no damage.
func TestGapsThatACleanerLeftAreAccepted(t *testing.T) {
	for _, compact := range []bool{false, true} {
		m := vfs.NewMem()
		c := smallSegments()
		b := newFixture(t, m, c)
		for i := range 4 {
			batch := values(2, fmt.Sprint(i))
			assignOffsets(batch, model.Offset(10*i), 0, model.NoTimestamp)
			_, err := b.log.AppendFollower(batch)
			b.must(err)
		}
		b.append(1) // as a leader writes them
		b.sync()
		want := b.all()
		c.Compact, c.Delete = compact, !compact
		after := newFixture(t, m.Clone(), c)
		same(t, after.all(), want)
	}
}

// A log that is cut at an offset in a gap ends where its last batch does: it must not claim
// offsets that it does not have.
func TestATruncationInAGapEndsTheLogAtItsLastBatch(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), smallSegments())
	b.append(2)
	batch := values(2, "v")
	assignOffsets(batch, 34, 0, model.NoTimestamp)
	_, err := b.log.AppendFollower(batch)
	b.must(err)
	b.must(b.log.TruncateTo(4))
	if end := b.log.EndOffset(); end != 2 {
		t.Errorf("the log ends at %d", end)
	}
}

func TestATruncationDoesNotTakeAFlippedBaseOffsetForAGap(t *testing.T) {
	m := vfs.NewMem()
	b := newFixture(t, m, smallSegments())
	b.append(2)
	at := b.log.active().size.Load()
	b.append(2)
	b.append(2)
	b.sync()
	flipBase(t, m, b.log.active().logPath, at, 5) // 2 becomes 34
	if err := b.log.TruncateTo(4); !isCorrupt(err) || b.log.EndOffset() != 6 {
		t.Errorf("the log ends at %d, with the error %v", b.log.EndOffset(), err)
	}
}

// Recovery reads a log through a window, which moves while it checks a long batch. The batch's
// header has to be read before that, else whole batches count as torn.
func TestBatchesThatReachOutOfTheWindowAreWhole(t *testing.T) {
	step := 5
	if require.Long() {
		step = 1
	}
	for size := 0; size < 40; size += step {
		m := vfs.NewMem()
		c := smallSegments()
		c.SegmentBytes, c.IndexBytes, c.IndexIntervalBytes = 8<<20, 1<<20, 4<<10
		b := newFixture(t, m, c)
		for b.log.active().size.Load() < 3*segment.ScanBufferBytes {
			b.append(20 + 7*size)
		}
		want := b.all()
		after := newFixture(t, m.Clone(), c)
		if after.log.EndOffset() != b.log.EndOffset() {
			t.Fatalf("batches of %d records: the log ended at %d, recovered it ends at %d",
				20+7*size, b.log.EndOffset(), after.log.EndOffset())
		}
		same(t, after.all(), want)
	}
}

// A torn batch may have its size and not its base offset, which lies in the sector before.
// Recovery must not take that for a flipped offset of the batch in front of it, which is
// whole.
func TestABatchIsNotRejectedBecauseOfATornOne(t *testing.T) {
	const sectorBytes = 512
	c := smallSegments()
	c.SegmentBytes = 1 << 20
	for gap := range 2 {
		for pad := range sectorBytes {
			m := vfs.NewMem()
			b := newFixture(t, m, c)
			add := func(offset model.Offset, text string) int64 {
				batch := values(1, text)
				assignOffsets(batch, offset, 0, model.NoTimestamp)
				at := b.log.active().size.Load()
				_, err := b.log.AppendFollower(batch)
				b.must(err)
				return at
			}
			add(0, "a")
			add(model.Offset(1+9*gap), strings.Repeat("b", pad))
			position := add(model.Offset(2+9*gap), "c")
			if position%sectorBytes != sectorBytes-8 {
				continue
			}
			want := b.all()[:2]
			f, err := m.OpenReadWrite(b.log.active().logPath)
			b.must(err)
			_, err = f.WriteAt(make([]byte, 8), position)
			b.must(errors.Join(err, f.Close()))
			after := newFixture(t, m.Clone(), c)
			same(t, after.all(), want)
		}
	}
}

func TestAPowerLossBeforeTheFirstCommitLeavesNoGapAtTheStart(t *testing.T) {
	mem, rng := vfs.NewMem(), rand.New(rand.NewPCG(1, 0))
	b := newFixture(t, mem, smallSegments())
	b.log.syncing.Lock() // holds back the commit
	defer b.log.syncing.Unlock()
	for len(b.log.segments) < 3 {
		b.append(2)
	}
	for i := range 50 {
		after := newFixture(t, mem.CrashClone(rng, vfs.CrashOptions{NameLoss: 0.5}), smallSegments())
		if start := after.log.StartOffset(); start != 0 {
			t.Fatalf("crash %d: the log starts at %d", i, start)
		}
	}
}
