//go:build linux

package disk

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

// A full disk accepts the bytes that fit, overwrites, and writes to preallocated space.
func TestAFullDiskTakesWhatFits(t *testing.T) {
	d := newDisk(t)
	file := d.make(t, RootID, "file", syscall.S_IFREG)
	d.put(t, file, "0123", 0)
	require.NoError(t, d.Allocate(file, 8, true))
	d.Fill(2)
	if n, err := d.Write(file, []byte("456789abcdef"), 4); n != 6 || err != nil {
		t.Errorf("wrote %d bytes: %v", n, err)
	}
	if n, err := d.Write(file, []byte("a"), 10); n != 0 || err != syscall.ENOSPC {
		t.Errorf("wrote %d bytes: %v", n, err)
	}
	d.put(t, file, "x", 0)
	if _, err := d.Make(RootID, "other", NodeSpec{Mode: syscall.S_IFREG}); err != syscall.ENOSPC {
		t.Errorf("made a file: %v", err)
	}
	if err := d.Allocate(file, 100, true); err != syscall.ENOSPC {
		t.Errorf("reserved: %v", err)
	}
	if d.ErrorCounts().NoSpace == 0 {
		t.Error("ENOSPC was not counted")
	}
	d.Empty()
	d.put(t, file, "a", 10)
	if got, _ := d.cat(t, RootID, "file"); got != "x123456789a" {
		t.Errorf("%q", got)
	}
}

// After a failed fsync, a later one succeeds but does not make the earlier writes durable.
func TestAFailedSyncIsFinal(t *testing.T) {
	wantOutcomes(t, func(d *Disk, file uint64) {
		require.NoError(t, d.SyncDir(RootID))
		d.put(t, file, "a", 0)
		d.RefuseSyncs(true)
		if err := d.Sync(file); err != syscall.EIO {
			t.Errorf("sync: %v", err)
		}
		if err := d.SyncDir(RootID); err != syscall.EIO {
			t.Errorf("sync of the directory: %v", err)
		}
		d.RefuseSyncs(false)
		require.NoError(t, d.Sync(file))
		if d.ErrorCounts().Unsynced != 2 {
			t.Errorf("error counts %+v", d.ErrorCounts())
		}
	}, "\x00")
}

func TestOnlyThePagesThatAreWrittenAgainAfterAFailedSyncBecomeDurable(t *testing.T) {
	page := func(letter string) string { return strings.Repeat(letter, pageBytes) }
	wantOutcomes(t, func(d *Disk, file uint64) {
		require.NoError(t, d.SyncDir(RootID))
		d.put(t, file, "aa", 0)
		require.NoError(t, d.Sync(file))
		d.put(t, file, page("b")[1:]+page("c"), 1)
		d.RefuseSyncs(true)
		if err := d.Sync(file); err != syscall.EIO {
			t.Errorf("sync: %v", err)
		}
		d.RefuseSyncs(false)
		d.put(t, file, "c", pageBytes)
		require.NoError(t, d.Sync(file))
	}, "aa"+page("\x00")[2:]+page("c"))
}

// A file is freed once no directory or process refers to it, and no power failure can bring it back.
func TestAnUnreferencedFileIsFreed(t *testing.T) {
	d := newDisk(t)
	a, err := d.Make(RootID, "file", NodeSpec{Mode: syscall.S_IFREG})
	require.NoError(t, err)
	require.NoError(t, d.Remove(RootID, "file", false))
	d.put(t, a.ID, "an open file can be written", 0)
	require.NoError(t, d.SyncDir(RootID))
	d.Forget(a.ID, 1)
	if _, err := d.Stat(a.ID); err != syscall.ESTALE {
		t.Errorf("still there: %v", err)
	}
	if left, err := os.ReadDir(d.dir); err != nil || len(left) > 0 {
		t.Errorf("%d files left: %v", len(left), err)
	}
}

func TestDirectoryOperationsReturnPOSIXErrors(t *testing.T) {
	d := newDisk(t)
	dir := d.make(t, RootID, "dir", syscall.S_IFDIR)
	file := d.make(t, dir, "file", syscall.S_IFREG)
	cases := map[string]struct {
		err, want error
	}{
		"a directory that is not empty": {d.Remove(RootID, "dir", true), syscall.ENOTEMPTY},
		"a directory as a file":         {d.Remove(RootID, "dir", false), syscall.EISDIR},
		"a file as a directory":         {d.Remove(dir, "file", true), syscall.ENOTDIR},
		"nothing":                       {d.Remove(dir, "none", false), syscall.ENOENT},
		"over another, not wanted":      {d.Rename(Place{RootID, "dir"}, Place{dir, "file"}, true), syscall.EEXIST},
		"nothing renamed":               {d.Rename(Place{RootID, "none"}, Place{dir, "x"}, false), syscall.ENOENT},
		"a file for a directory":        {d.SyncDir(file), syscall.ENOTDIR},
		"a directory for a file":        {d.Sync(dir), syscall.EISDIR},
	}
	for name, c := range cases {
		if c.err != c.want {
			t.Errorf("%s: %v, want %v", name, c.err, c.want)
		}
	}
	if _, err := d.Link(dir, RootID, "again"); err != syscall.EPERM {
		t.Errorf("a second name for a directory: %v", err)
	}
	if _, err := d.Link(file, RootID, "again"); err != nil {
		t.Errorf("a second name for a file: %v", err)
	}
	if _, err := d.Make(RootID, "again", NodeSpec{Mode: syscall.S_IFREG}); err != syscall.EEXIST {
		t.Errorf("a name that there is: %v", err)
	}
}

func TestOnlyTheJournalsFilesAreCounted(t *testing.T) {
	d, err := New(t.TempDir())
	require.NoError(t, err)
	defer d.Close()
	for _, name := range []string{journalDir, "t-0"} {
		dir, err := d.Make(RootID, name, NodeSpec{Mode: syscall.S_IFDIR})
		require.NoError(t, err)
		file, err := d.Make(dir.ID, "0", NodeSpec{Mode: syscall.S_IFREG})
		require.NoError(t, err)
		for _, offset := range []int64{0, 0, 5, 0, 0} {
			d.put(t, file.ID, "a", offset)
			require.NoError(t, d.Sync(file.ID))
		}
		d.Fill(0)
		d.RefuseSyncs(true)
		if _, err := d.Write(file.ID, []byte("a"), 100); err == nil || d.Sync(file.ID) == nil {
			t.Errorf("%s: a write or a sync has succeeded", name)
		}
		d.Empty()
		d.RefuseSyncs(false)
	}
	if got, want := d.JournalCounts(), (JournalCounts{Syncs: 5, FailedSyncs: 1, NoSpace: 1, Recycled: 1}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
