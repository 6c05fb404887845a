//go:build !linux

package vfs

import (
	"errors"
	"io"
	"os"
)

// syncData is Sync where there is no fdatasync. On Darwin os.File.Sync is
// F_FULLFSYNC, the only call there that empties the disk's own cache.
func syncData(f *os.File) error { return f.Sync() }

type fileID struct{}

// statQuickly leaves everything to os.Stat.
func statQuickly(string) (id fileID, size int64, ok bool) { return id, 0, false }

// openVolume is unsupported: only Linux's syncfs waits for the disk and reports errors.
func openVolume(string) (Volume, error) { return nil, errors.ErrUnsupported }

// preallocate does nothing: elsewhere than on Linux it would change the length,
// and it only saves time.
func preallocate(*os.File, int64, int64) error { return errors.ErrUnsupported }

// readCached reads everything: only Linux tells what is in memory.
func readCached(f *osFile, p []byte, off int64) int {
	n, err := f.ReadAt(p, off)
	if err != nil && !errors.Is(err, io.EOF) {
		return 0
	}
	return n
}

// noReadAhead does nothing; it is only an optimization.
func noReadAhead(*os.File) {}

// setDirect does nothing; it is only an optimization.
func setDirect(*os.File, bool) bool { return false }

// InMemory returns false: only Linux tells what is in memory.
func InMemory(*os.File, int64, int64) bool { return false }

// Prefetch does nothing: other systems keep their own read-ahead.
func Prefetch(*os.File, int64, int64) {}

// evict does nothing; it is only an optimization.
func evict(*os.File, int64, int64) {}

// writeBack does nothing; it is only an optimization.
func writeBack(*os.File, int64, int64) {}

// lockAgainstJava is lockFile: only on Linux do flock and fcntl ignore each other.
func lockAgainstJava(f *os.File) error { return lockFile(f) }

func isBindMount(string) bool { return false }
