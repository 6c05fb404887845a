package storage

import (
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

func (b *fixture) fillSegments(n int) {
	for n += len(b.log.segments); len(b.log.segments) < n; {
		b.mustAppend(keyed(nil, false, "key", "value"), Append{Now: testNow})
	}
	b.sync()
}

func wantChangedTo(t *testing.T, b *fixture, want model.Offset) {
	t.Helper()
	if got := b.log.Compactor().ChangedTo(); got != want {
		t.Errorf("the log counts as changed up to %d, want %d", got, want)
	}
}

// The end of a pass is recorded only with the next recovery point. The mark covers it after a crash, and covers no more.
func TestTheMarkOfCompactionOutlivesACrash(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), compacted())
	b.fillSegments(2)
	b.must(b.log.saved.advanceRecoveryPoint())
	wantChangedTo(t, b.crashed(), 0)

	end := b.clean(testNow.Time(), 0).DirtyStart
	b.fillSegments(2)
	b = b.crashed()
	if b.log.Compactor().CleanedTo() != 0 {
		t.Fatal("the pass was recorded")
	}
	wantChangedTo(t, b, end)
	b = b.reopen(true)
	wantChangedTo(t, b, end)

	b.must(b.log.TruncateFullyAndStartAt(0))
	b.fillSegments(3)
	wantChangedTo(t, b.crashed(), 0)
}

func TestWithoutItsMarkAnySealedSegmentMayBeCompacted(t *testing.T) {
	f := func(spoil func(fs vfs.FS, path string) error) {
		t.Helper()
		b := newFixture(t, vfs.NewMem(), compacted())
		b.fillSegments(2)
		b.must(b.log.saved.advanceRecoveryPoint())
		b.must(spoil(b.fs, b.log.path(compactionMarkFile)))
		b.must(b.fs.SyncDir(b.log.dir))
		sealedEnd := b.log.active().base
		wantChangedTo(t, b.crashed(), sealedEnd)
		wantChangedTo(t, b.crashed().reopen(true), sealedEnd)
	}
	f(vfs.FS.Remove)
	f(func(fs vfs.FS, path string) error { return vfs.WriteFileAtomically(fs, path, []byte("damaged")) })
}

func TestADamagedNoteOfHolesStandsForHolesAnywhere(t *testing.T) {
	note := Holes{From: 71}
	f := func(data []byte, want Holes) {
		t.Helper()
		fs := vfs.NewMem()
		require.NoError(t, vfs.WriteFile(fs, holesFile, data))
		if got, err := ReadHoles(fs, "."); err != nil || *got != want {
			t.Errorf("%q is read as %v, %v", data, got, err)
		}
	}
	written := appendChecksum(note.text())
	f(written, note)
	f(note.text(), note) // as release 0.5 writes it
	f(slices.Replace(written, 2, 3, '9'), Holes{})
}
