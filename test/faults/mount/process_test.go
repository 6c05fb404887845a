//go:build linux

package mount

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/test/faults/disk"
)

// The test binary also acts as the disk's process.
func TestADiskRunsInAProcessOfItsOwn(t *testing.T) {
	const asked = "FAULTS_SERVE_A_DISK_IN"
	if work := os.Getenv(asked); work != "" {
		require.NoError(t, Serve(filepath.Join(work, "store"), filepath.Join(work, "mount"), os.Stdin, os.Stdout))
		os.Exit(0) // so that the test framework prints nothing to the parent's pipe
	}
	if os.Geteuid() != 0 {
		t.Skip("only root may mount")
	}
	work := t.TempDir()
	dir := filepath.Join(work, "mount")
	require.NoError(t, os.Mkdir(dir, 0o755))
	t.Setenv(asked, work)
	p, err := Start([]string{os.Args[0], "-test.run=^" + t.Name() + "$"}, dir)
	require.NoError(t, err)
	require.NoError(t, p.Fill(0))
	if err := os.WriteFile(filepath.Join(dir, "file"), []byte("text"), 0o600); err == nil {
		t.Error("a full disk takes a file")
	}
	require.NoError(t, p.MakeRoom())
	require.NoError(t, os.WriteFile(filepath.Join(dir, "file"), []byte("text"), 0o600))
	for _, unreadable := range [][]uint64{nil, {disk.AllFiles}, {disk.RootID}, {disk.RootID + 1}, nil} { // each good read fills the cache
		require.NoError(t, p.FailReads(unreadable))
		_, err := os.ReadFile(filepath.Join(dir, "file"))
		if fails := len(unreadable) > 0 && unreadable[0] != disk.RootID; errors.Is(err, syscall.EIO) != fails {
			t.Errorf("with the unreadable files %v: %v", unreadable, err)
		}
	}
	require.NoError(t, errors.Join(p.RefuseSyncs(true), p.Stall(disk.Slowness{Each: time.Microsecond}, time.Hour)))
	f, err := os.Open(dir)
	require.NoError(t, err)
	if f.Sync() == nil {
		t.Error("a sync succeeds")
	}
	require.NoError(t, errors.Join(f.Close(), p.RefuseSyncs(false)))
	if felt, err := p.ErrorCounts(); err != nil || felt.NoSpace == 0 || felt.Unsynced == 0 || felt.Delayed != 1 || felt.Unread == 0 {
		t.Errorf("error counts %+v, %v", felt, err)
	}
	if loss, err := p.LosePower(3); err != nil || loss.Names != 1 {
		t.Errorf("lost %+v, %v", loss, err)
	}
	if list, err := os.ReadDir(dir); err != nil || len(list) > 0 {
		t.Errorf("left: %v, %v", list, err)
	}
	require.NoError(t, p.Close())
}
