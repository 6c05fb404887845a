package nodes

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// After DropCaches, a node's files are no longer in the page cache.
func TestDropCaches(t *testing.T) {
	require.Slow(t) // syncs the whole file system, with what other tests have written
	n := &Measured{Cluster: &cluster.Cluster{Dir: t.TempDir()}}
	var fs unix.Statfs_t
	require.NoError(t, unix.Statfs(n.Dir, &fs))
	if fs.Type == unix.TMPFS_MAGIC {
		t.Skip("tmpfs keeps files only in memory")
	}
	path := filepath.Join(n.Dir, "node1", "t-0", "00000000000000000000.log")
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o750))
	require.NoError(t, os.WriteFile(path, bytes.Repeat([]byte{1}, 1<<20), 0o600))
	if pages := resident(t, path); pages == 0 {
		t.Fatal("what has just been written is not in memory")
	}
	require.NoError(t, n.DropCaches(t.Context()))
	if pages := resident(t, path); pages != 0 {
		t.Errorf("%d pages are still in memory", pages)
	}
}

// resident is how many pages of a file are in memory.
func resident(t *testing.T, path string) uint64 {
	t.Helper()
	f, err := os.Open(path)
	require.NoError(t, err)
	defer func() { _ = f.Close() }()
	var found unix.Cachestat_t
	err = unix.Cachestat(uint(f.Fd()), &unix.CachestatRange{}, &found, 0)
	if err != nil {
		t.Skip("needs cachestat of Linux 6.5: ", err)
	}
	return found.Cache
}
