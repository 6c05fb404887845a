package virtual

import (
	"bytes"
	"math"
	"path"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Glob returns the paths on a disk that match an absolute pattern, as filepath.Glob does.
func Glob(disk vfs.FS, pattern string) []string {
	found := []string{"/"}
	for part := range strings.SplitSeq(strings.TrimPrefix(pattern, "/"), "/") {
		var below []string
		for _, dir := range found {
			entries, _ := disk.ReadDir(dir) // a file, or a directory that is gone, has none
			for _, entry := range entries {
				if matches, _ := path.Match(part, entry.Name); matches {
					below = append(below, path.Join(dir, entry.Name))
				}
			}
		}
		found = below
	}
	return found
}

// CopyDir copies a directory to the same path on another disk, in place of what is there. It returns that disk.
func CopyDir(t *testing.T, to, from vfs.FS, dir string) vfs.FS {
	t.Helper()
	require.NoError(t, to.RemoveAll(dir))
	require.NoError(t, to.MkdirAll(dir))
	entries, err := from.ReadDir(dir)
	require.NoError(t, err)
	for _, entry := range entries {
		name := path.Join(dir, entry.Name)
		if entry.IsDir {
			CopyDir(t, to, from, name)
			continue
		}
		data, err := vfs.ReadFile(from, name, math.MaxInt32)
		require.NoError(t, err)
		require.NoError(t, vfs.WriteFile(to, name, data))
	}
	return to
}

// ReplaceInFile replaces a text wherever a file has it.
func ReplaceInFile(t *testing.T, disk vfs.FS, name, old, with string) {
	t.Helper()
	data, err := vfs.ReadFile(disk, name, math.MaxInt32)
	require.NoError(t, err)
	require.NoError(t, vfs.WriteFileAtomically(disk, name, bytes.ReplaceAll(data, []byte(old), []byte(with))))
}
