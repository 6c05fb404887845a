package storage

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
)

func TestTheCleanerDoesNotGoByADamagedTransactionIndex(t *testing.T) {
	const firstOffsetByte = 17
	for _, active := range []bool{false, true} {
		b := newFixture(t, vfs.NewMem(), compacted())
		b.appendTransactions(10)
		b.must(b.disk.AdvanceRecoveryPoints())
		want, s := table(t, b), b.log.segments[1]
		if active {
			s = b.log.active()
		}
		entries, err := s.aborted.all(&b.disk.handles)
		b.must(err)
		b.flipBits(s.aborted.path, firstOffsetByte, byte(entries[0].First)) // it now aborts from offset 0 on
		if _, err := b.log.Compactor().Clean(CleanOptions{EndOffset: b.log.EndOffset()}); isCorrupt(err) != active {
			t.Errorf("active %t: %v; only the index of a sealed segment can be rebuilt in use", active, err)
		}
		wantTable(t, b.reopen(true), want, "after cleaning")
	}
}

// A truncation leaves no snapshot at the recovery point, so the next recovery rewrites index entries below it. A roll then puts a
// snapshot there, and the recovery after that relies on those entries.
func TestAbortedTransactionsSurviveATruncationAndTwoCrashes(t *testing.T) {
	mem := vfs.NewMem()
	b := newFixture(t, mem, compacted())
	b.appendTransactions(3)
	b.must(b.disk.AdvanceRecoveryPoints())
	b.must(b.log.TruncateTo(6))
	want := table(t, b)
	mem = mem.Crash()
	b = newFixture(t, mem, compacted())
	b.must(b.log.Seal())
	for seed := range uint64(30) {
		crashed := mem.CrashClone(rand.New(rand.NewPCG(seed, 0)), vfs.CrashOptions{DataLoss: 0.5})
		wantTable(t, newFixture(t, crashed, compacted()), want, fmt.Sprint("seed ", seed))
	}
}

// A full offset map ends a pass inside a segment. The next pass must know that an aborted transaction before that point has ended.
// Otherwise the producer's later tombstone replaces nothing, and expires alone.
func TestAPassThatResumesAfterAnAbortedTransactionAppliesTombstones(t *testing.T) {
	c := compacted()
	c.SegmentBytes = 1 << 20
	b := newFixture(t, vfs.NewMem(), c)
	b.appendTransactions(2)
	var pairs []string
	for i := range offsetMapEntriesMin {
		pairs = append(pairs, fmt.Sprint("filler", i), "v")
	}
	b.mustAppend(keyed(nil, false, pairs...), Append{Now: testNow})
	b.mustAppend(keyed(&record.Producer{ID: 1, Epoch: 9}, true, "k0", ""), Append{Now: testNow, SkipVerification: true})
	b.mustAppend(markerBatch(1, 9, record.ControlCommit), Append{Now: testNow, Origin: producers.FromCoordinator})
	for pass := range 4 {
		b.mustAppend(keyed(nil, false, "other", "v"), Append{Now: testNow})
		b.must(b.log.Seal())
		b.clean(testNow.Time().Add(time.Duration(2*pass)*time.Hour), 1)
		if _, back := table(t, b)["k0"]; back {
			t.Fatalf("the deleted key is back after pass %d", pass)
		}
	}
}

func TestAPowerLossThatKeepsOnlySomeRenamesOfASwapLeavesNoOldFile(t *testing.T) {
	mem, rng, c := vfs.NewMem(), rand.New(rand.NewPCG(1, 0)), compacted()
	var crashes []*vfs.Mem
	renamed := false
	b := newFixture(t, vfs.NewFaulty(mem, func(op vfs.Op) error {
		for renamed && len(crashes) < 100 {
			crashes = append(crashes, mem.CrashClone(rng, vfs.CrashOptions{NameLoss: 0.3}))
		}
		renamed = op.Kind == vfs.OpRename && strings.HasSuffix(op.Name, logSuffix+swapSuffix)
		return nil
	}), c)
	b.appendTransactions(14)
	want := table(t, b)
	c.SegmentBytes *= 10 // so that the segments are merged
	b.log.SetConfig(c)
	b.clean(testNow.Time(), 0)
	if len(crashes) == 0 {
		t.Fatal("no segment was swapped")
	}
	for i, crashed := range crashes {
		after := newFixture(t, crashed, c)
		wantTable(t, after, want, fmt.Sprint("crash ", i))
		if got, want := len(after.log.segments), len(b.log.segments); got != want {
			t.Errorf("crash %d: %d segments, want %d", i, got, want)
		}
	}
}
