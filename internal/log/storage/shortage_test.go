package storage

import (
	"slices"
	"syscall"
	"testing"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// Each operation in a log's life that can run out of file descriptors or memory fails once, under a file system that
// retries.
func TestALogSurvivesEveryShortageOfFiles(t *testing.T) {
	live := func(fs vfs.FS) []string {
		b := newFixture(t, fs, smallSegments())
		for range 20 {
			b.append(10)
			b.sync()
		}
		b.must(b.log.AdvanceStart(30))
		_, err := b.log.Retain(testNow, 150)
		b.must(err)
		b.must(b.log.TruncateTo(180))
		b.append(5)
		b.must(b.disk.AdvanceRecoveryPoints())
		b.must(b.log.Close())
		b.must(b.disk.AdvanceRecoveryPoints())
		b, err = openFixture(t, fs, smallSegments(), true)
		b.must(err)
		b.must(b.disk.Err())
		return b.all()
	}
	operations := 0
	count := func(op vfs.Op) error {
		if canRunShort(op.Kind) {
			operations++
		}
		return nil
	}
	want := live(vfs.NewFaulty(vfs.NewMem(), count))
	for at := range operations {
		n := 0
		again := 0
		fs := vfs.NewRetrying(vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
			if !canRunShort(op.Kind) {
				return nil
			}
			n++
			if n == at+1 {
				return syscall.EMFILE
			}
			return nil
		}), func(vfs.Op, vfs.Shortage, error, int) bool { again++; return true })
		if got := live(fs); !slices.Equal(got, want) {
			t.Errorf("operation %d: the log has %d records, want %d", at, len(got), len(want))
		}
		if again != 1 {
			t.Errorf("operation %d was done again %d times", at, again)
		}
	}
}

// canRunShort reports whether an operation can run out of file descriptors or memory and be retried. Syncs are never
// retried.
func canRunShort(kind vfs.OpKind) bool {
	switch kind {
	case vfs.OpClose, vfs.OpSync, vfs.OpSyncData, vfs.OpSyncVolume, vfs.OpPreallocate, vfs.OpUsage:
		return false
	default:
		return true
	}
}
