package storage

import (
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// appendZeros makes a file longer, as a power loss does that keeps its size and not its data.
func (b *fixture) appendZeros(path string, n int) {
	b.t.Helper()
	f, err := b.fs.OpenReadWrite(path)
	b.must(err)
	size, err := f.Size()
	b.must(err)
	b.must(f.Close())
	b.must(setFileSize(b.fs, path, size+int64(n), true))
	b.must(b.fs.SyncDir(b.log.dir))
}

func TestZerosInAnIndexAreNoEntries(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), smallSegments())
	b.mustAppend(keyed(&record.Producer{}, true, "k", "v"), Append{SkipVerification: true, Now: testNow})
	b.mustAppend(markerBatch(0, 0, record.ControlCommit), Append{Origin: producers.FromCoordinator, Now: testNow})
	newest := b.append(9).EndOffset - 1
	for range 5 {
		b.append(1)
	}
	b.must(b.disk.AdvanceRecoveryPoints())
	b.appendZeros(b.log.active().aborted.path, segment.TxnEntrySize)
	b.appendZeros(b.log.active().times.path, 8*segment.TimeEntrySize)
	b = b.crashed()
	if aborted, err := b.aborted(0, b.log.EndOffset()); err != nil || len(aborted) > 0 {
		t.Errorf("aborted are %v, %v", aborted, err)
	}
	if got := b.log.active().newest; got != (segment.TimeEntry{Timestamp: testNow + 8, Offset: newest}) {
		t.Errorf("the newest record is %v, want offset %d", got, newest)
	}
}

// Release 0.3 has kept such zeros, and written further entries behind them.
func TestEntriesBehindZerosAreKept(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), smallSegments())
	b.must(b.log.active().aborted.add(b.fs, segment.TxnEntry{}))
	b.mustAppend(keyed(&record.Producer{ID: 7}, true, "k", "v"), Append{SkipVerification: true, Now: testNow})
	b.mustAppend(markerBatch(7, 0, record.ControlAbort), Append{Origin: producers.FromCoordinator, Now: testNow})
	for range 2 {
		if aborted, err := b.aborted(0, 2); err != nil || !slices.Equal(aborted, []Aborted{{ProducerID: 7, FirstOffset: 0}}) {
			t.Errorf("aborted are %v, %v", aborted, err)
		}
		b = b.reopen(true)
	}
}

// The snapshot at the recovery point is all that a trimmed or compacted log has of its producers.
func TestANewSegmentLeavesTheSnapshotOfARecoveryPoint(t *testing.T) {
	for _, during := range []bool{false, true} {
		var b *fixture
		created := 0
		b = newFixture(t, vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
			if b != nil && op.Name == b.log.snapshotPath(1) && op.Kind == vfs.OpCreate {
				created++
			}
			return nil
		}), compacted())
		b.append(1)
		if during {
			_, err := b.log.saved.beginRecoveryPoint()
			b.must(err)
		} else {
			b.must(b.disk.AdvanceRecoveryPoints())
		}
		b.must(b.log.activeEnd.roll(b.log.end))
		if created > 0 || !slices.Contains(b.log.write.snapshots, 1) {
			t.Errorf("during the recovery point: %t; the file was emptied %d times, snapshots %v", during, created, b.log.write.snapshots)
		}
	}
}

func TestRecoveryKeepsTheEpochsOfACompactedLog(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), compacted())
	for epoch := range model.LeaderEpoch(3) {
		b.fillAndClean(epoch, CleanOptions{}, 0)
	}
	b.must(b.disk.AdvanceRecoveryPoints())
	b.must(b.log.dropSnapshots(func(model.Offset) bool { return true })) // recovery has to read all batches
	b.must(b.fs.SyncDir(b.log.dir))
	if got := b.crashed().log.epochs; !slices.Equal(got, b.log.epochs) {
		t.Errorf("the epochs are %v, want %v", got, b.log.epochs)
	}
}
