package vfs

import (
	"bytes"
	"syscall"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

// failingOnce returns a Mem whose file "f" has a synced sector of a and two unsynced ones of b, and a view of it in which the next
// operation of a kind fails.
func failingOnce(t *testing.T, kind OpKind, cause error) (*Mem, FS) {
	m := newMem(newDir(), false)
	require.NoError(t, WriteFileAtomically(m, "f", sectorsOf("a")))
	f, err := m.OpenReadWrite("f")
	require.NoError(t, err)
	_, err = f.WriteAt(sectorsOf("bb"), sectorBytes)
	require.NoError(t, err)
	return m, NewFaulty(m, func(op Op) (err error) {
		if op.Kind == kind {
			err, cause = cause, nil
		}
		return err
	})
}

func sectorsOf(letters string) (content []byte) {
	for _, letter := range []byte(letters) {
		content = append(content, bytes.Repeat([]byte{letter}, sectorBytes)...)
	}
	return content
}

func wantSectors(t *testing.T, fsys FS, letters, when string) {
	t.Helper()
	got, err := ReadFile(fsys, "f", 1<<20)
	require.NoError(t, err)
	if !bytes.Equal(got, sectorsOf(letters)) {
		t.Errorf("%s: the file has %q, want sectors of %q", when, got, letters)
	}
}

func TestWhatAFailedSyncHadToWriteStaysOnlyInTheCache(t *testing.T) {
	m, faulty := failingOnce(t, OpSyncData, syscall.EIO)
	f, err := faulty.OpenReadWrite("f")
	require.NoError(t, err)
	if f.SyncData() == nil {
		t.Fatal("the sync has not failed")
	}
	require.NoError(t, f.SyncData())
	wantSectors(t, m.Clone(), "abb", "after a kill")
	wantSectors(t, m.Crash(), "a\x00\x00", "after a second sync and a power loss")

	_, err = f.WriteAt([]byte("b"), 2*sectorBytes+7)
	require.NoError(t, err)
	m.DropCache()
	wantSectors(t, m, "a\x00b", "after a write to one sector and an eviction")
	require.NoError(t, f.SyncData())
	wantSectors(t, m.Crash(), "a\x00b", "after its sync and a power loss")
}

func TestAVolumeAndEachFileReportAFailureOnce(t *testing.T) {
	m, faulty := failingOnce(t, OpSyncData, syscall.EIO)
	earlier, _ := m.Open("f")
	f, _ := faulty.Open("f")
	if f.SyncData() == nil {
		t.Fatal("the sync has not failed")
	}
	later, _ := m.Open("f")
	first, _ := m.Volume(".")
	second, _ := m.Volume(".")
	for name, sync := range map[string]func() error{"an earlier file": earlier.Sync, "a volume": first.Sync, "another one": second.Sync} {
		if sync() == nil || sync() != nil {
			t.Errorf("%s does not report the failure exactly once", name)
		}
	}
	third, _ := m.Volume(".")
	require.NoError(t, later.Sync())
	require.NoError(t, third.Sync())
}

func TestAFailedSyncOfAVolumeIsReportedByItsFilesUnlessItWasRefused(t *testing.T) {
	for cause, want := range map[error]string{syscall.EIO: "a\x00\x00", syscall.EPERM: "abb"} {
		m, faulty := failingOnce(t, OpSyncVolume, cause)
		volume, _ := faulty.Volume(".")
		if volume.Sync() == nil {
			t.Fatal("the sync has not failed")
		}
		f, _ := m.Open("f")
		if err := f.Sync(); (err == nil) != IsRefused(cause) {
			t.Errorf("after %v the file's sync returns %v", cause, err)
		}
		wantSectors(t, m.Crash(), want, cause.Error())
	}
}
