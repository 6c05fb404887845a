package vfs

import (
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// readCached reads only what is in memory. File systems that cannot tell (such as FUSE's) read
// everything, and so does a process that may not call preadv2.
//
// The kernel is asked first what is in memory. RWF_NOWAIT alone would not do: it starts reading
// the missing part of p from the disk (read-ahead), out of turn, and nobody would know that those
// pages came from the disk.
func readCached(f *osFile, p []byte, off int64) int {
	if len(p) == 0 || absent(f.fd, off, int64(len(p))) {
		return 0
	}
	n, err := unix.Preadv2(int(f.fd), [][]byte{p}, off, unix.RWF_NOWAIT)
	if err != nil && !errors.Is(err, unix.EAGAIN) {
		if n, err = f.ReadAt(p, off); err != nil && !errors.Is(err, io.EOF) {
			return 0
		}
	}
	return max(n, 0)
}

// absent reports whether a part of a range is known not to be in memory. Before Linux 6.5 that is
// never known.
func absent(fd uintptr, off, n int64) bool {
	in, err := pagesInMemory(fd, off, n)
	if err != nil || in == pagesOf(off, n) {
		return false
	}
	var st unix.Stat_t
	if unix.Fstat(int(fd), &st) != nil || off+n <= st.Size {
		return true
	}
	return off < st.Size && in < pagesOf(off, st.Size-off)
}

// pagesInMemory returns how many pages of a range are in the page cache, or on their way to it.
func pagesInMemory(fd uintptr, off, n int64) (uint64, error) {
	var found unix.Cachestat_t
	within := unix.CachestatRange{Off: uint64(off), Len: uint64(n)}
	err := unix.Cachestat(uint(fd), &within, &found, 0)
	return found.Cache, err
}

var pageSize = int64(os.Getpagesize())

// pagesOf returns how many pages n bytes from off touch.
func pagesOf(off, n int64) uint64 { return uint64((off+n-1)/pageSize - off/pageSize + 1) }

// noReadAhead turns read-ahead off. If it fails, the disk only has more to do.
func noReadAhead(f *os.File) {
	_ = onDescriptor(f, func(fd int) error { return unix.Fadvise(fd, 0, 0, unix.FADV_RANDOM) })
}

// setDirect sets or clears O_DIRECT, and reports whether it has. It does so on ext4 and XFS, which take any write that is aligned to their
// blocks.
func setDirect(f *os.File, direct bool) bool {
	return onDescriptor(f, func(fd int) error {
		var system unix.Statfs_t
		if err := unix.Fstatfs(fd, &system); err != nil {
			return err
		}
		kind := int64(system.Type) //nolint:unconvert // 32 bits on some systems
		if kind != unix.EXT4_SUPER_MAGIC && kind != unix.XFS_SUPER_MAGIC || system.Bsize > BlockBytes {
			return errors.ErrUnsupported
		}
		flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFL, 0)
		flags &^= unix.O_DIRECT
		if direct {
			flags |= unix.O_DIRECT
		}
		if err == nil {
			_, err = unix.FcntlInt(uintptr(fd), unix.F_SETFL, flags)
		}
		return err
	}) == nil
}

// evict drops pages from the page cache. If it fails, there is only less memory for others.
func evict(f *os.File, off, length int64) {
	if length > 0 { // 0 would mean everything
		_ = onDescriptor(f, func(fd int) error { return unix.Fadvise(fd, off, length, unix.FADV_DONTNEED) })
	}
}

// writeBack starts the writing of dirty pages. It must not wait for them: a call that waits takes their error, which the next
// fsync would then miss.
func writeBack(f *os.File, off, length int64) {
	if length > 0 { // 0 would mean everything
		_ = onDescriptor(f, func(fd int) error { return unix.SyncFileRange(fd, off, length, unix.SYNC_FILE_RANGE_WRITE) })
	}
}

// InMemory reports whether a range of a file is in memory as a whole. It returns false if that is
// not known (before Linux 6.5, or on file systems that cannot tell), and for no bytes.
func InMemory(f *os.File, off, n int64) bool {
	if n <= 0 {
		return false
	}
	if in, err := pagesInMemory(f.Fd(), off, n); err != nil || in != pagesOf(off, n) {
		return false
	}
	var first [1]byte // FUSE's file systems cannot tell, and have no such read
	m, err := unix.Preadv2(int(f.Fd()), [][]byte{first[:]}, off, unix.RWF_NOWAIT)
	return m == 1 && err == nil
}

// prefetchStep is the smallest usual limit of a device on one request for read-ahead. The kernel ignores what exceeds the limit, so
// the rest is asked for again after each step.
const prefetchStep = 256 << 10

// Prefetch starts reading a range of a file into the page cache, and does not wait for it. It is a hint.
func Prefetch(f *os.File, off, n int64) {
	_ = onDescriptor(f, func(fd int) (err error) { // if it fails, a later read waits for the disk
		for end := off + n; off < end && err == nil; off += prefetchStep {
			err = unix.Fadvise(fd, off, end-off, unix.FADV_WILLNEED)
		}
		return err
	})
}
