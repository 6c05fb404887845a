package storage

import (
	"errors"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

func isFileSync(op vfs.Op) bool { return op.Kind == vfs.OpSync || op.Kind == vfs.OpSyncData }

// afterFailedSync returns what the next process finds if a file's sync fails now, and the machine stays up. The lost pages may have
// been evicted by then.
func afterFailedSync(mem *vfs.Mem, path string, evicted bool) *vfs.Mem {
	left := mem.Clone()
	if f, err := failingSyncs(left).Open(path); err == nil { // it may have been renamed
		_, _ = f.Sync(), f.Close()
	}
	if evicted {
		left.DropCache()
	}
	return left
}

func failingSyncs(mem *vfs.Mem) vfs.FS {
	return vfs.NewFaulty(mem, func(op vfs.Op) error {
		if isFileSync(op) {
			return syscall.EIO
		}
		return nil
	})
}

// rewrittenBy returns how many bytes a start writes to segments.
func rewrittenBy(t *testing.T, mem *vfs.Mem) (written int64) {
	newFixture(t, vfs.NewFaulty(mem, func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite && filepath.Ext(op.Name) == logSuffix {
			written += op.Size
		}
		return nil
	}), bigSegments())
	return written
}

// The producer's retry is acknowledged as a duplicate of a batch that only the page cache had.
func TestARetryAfterAFailedSyncSurvivesAPowerLoss(t *testing.T) {
	for _, failedStarts := range []int{0, 1} {
		mem := vfs.NewMem()
		b := newFixture(t, mem, bigSegments())
		b.append(1)
		b.sync()
		b.mustAppend(produced(7, 0, 0, 50_000), Append{Now: testNow}) // more than a scanner's buffer
		mem = afterFailedSync(mem, b.log.active().logPath, false)
		for range failedStarts {
			if _, err := openFixture(t, failingSyncs(mem), bigSegments(), false); err == nil {
				t.Fatal("a log has opened although the disk still fails")
			}
		}
		b = newFixture(t, mem, bigSegments())
		if a := b.mustAppend(produced(7, 0, 0, 50_000), Append{Now: testNow}); !a.Duplicate {
			t.Fatal("the start has not found the batch")
		}
		b.append(1)
		b.sync()
		if got := newFixture(t, mem.Crash(), bigSegments()).all(); !slices.Equal(got, b.all()) {
			t.Errorf("after %d failed starts, %d of %d records have survived", failedStarts, len(got), b.log.EndOffset())
		}
	}
}

// A busy log has far more above its recovery point than a start should write again.
func TestAStartWritesAgainOnlyWhatIsNotKnownToBeSynced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := vfs.NewMem()
		b := newFixture(t, mem, bigSegments())
		b.disk.recoveryPointInterval, b.disk.ledgerStepBytes = time.Hour, 1<<10
		defer runDisk(b.disk)()
		b.append(100)
		<-time.After(2 * ledgerDelay)
		known := b.log.Size()
		if got := rewrittenBy(t, mem.Clone()); got != 0 || b.log.RecoveryPoint() != 0 {
			t.Errorf("%d bytes are written again, and the recovery point is %d", got, b.log.RecoveryPoint())
		}
		b.append(1)
		require.NoError(t, b.log.Flush(t.Context()))
		if got, want := rewrittenBy(t, mem.Clone()), b.log.Size()-known; got != want {
			t.Errorf("%d bytes are written again, want the last %d", got, want)
		}
	})
}

// failAnotherFile has a write of another program fail, which the next sync of the file system reports.
func failAnotherFile(t *testing.T, mem *vfs.Mem) {
	if vfs.WriteFileAtomically(failingSyncs(mem), "another", []byte("lost")) == nil {
		t.Fatal("the write has not failed")
	}
}

func TestAFailedWriteOfAnotherFileStopsNothing(t *testing.T) {
	for name, do := range map[string]func(*logSet) error{
		"a shared commit": func(m *logSet) error { m.disk.commitVolume(m.disk.commit.take()); return nil },
		"closing":         func(m *logSet) error { return CloseLogs(m.logs) },
		"new directories": func(m *logSet) error {
			err := m.disk.MakeDirs(newDirs(volumeSyncLogsMin))
			m.disk.commit.drain(m.disk.commitNext)
			return err
		},
	} {
		mem := vfs.NewMem()
		require.NoError(t, vfs.MkdirAllSynced(mem, testDir))
		m := newLogSet(t, mem, testDir, volumeSyncLogsMin)
		require.NoError(t, mem.SyncDir(testDir))
		m.appendAll(t)
		failAnotherFile(t, mem)
		m.disk.openVolumes()
		require.NoError(t, errors.Join(do(m), m.disk.Err()))
		for i, l := range newLogSet(t, mem.Crash(), testDir, len(m.logs)).logs {
			if l.EndOffset() != 2 || m.logs[i].DurableEnd() != 2 {
				t.Fatalf("%s: %s was durable up to %d, and ends at %d after a power loss", name, l.tp, m.logs[i].DurableEnd(), l.EndOffset())
			}
		}
	}
}

// The sync of the file system that reports a log's failure may be for other logs, and the next one reports nothing.
func TestALogsFailureIsNotLostWithTheSharedSyncThatReportedIt(t *testing.T) {
	mem, failing := vfs.NewMem(), true
	m := newLogSet(t, vfs.NewFaulty(mem, func(op vfs.Op) error {
		if op.Kind == vfs.OpSyncVolume && failing {
			failing = false
			return syscall.EIO
		}
		return nil
	}), testDir, 1)
	m.disk.volumes = make(chan vfs.Volume, 1)
	m.disk.openVolumes()
	m.appendAll(t)
	if m.disk.syncVolume() {
		t.Fatal("the sync has not failed")
	}
	m.disk.commitVolume(m.disk.commit.take())
	if !errors.Is(m.disk.Err(), ErrFenced) || m.logs[0].DurableEnd() > 0 {
		t.Errorf("the log is durable up to %d, and the disk says %v", m.logs[0].DurableEnd(), m.disk.Err())
	}
}
