package vfs

import (
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// volumeTypes has the file systems whose syncfs is known to wait until everything is on the disk,
// with its cache flushed. FUSE's is not: the file system behind it does not get the call.
var volumeTypes = []int64{unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC}

// openVolume keeps the directory open, since the kernel remembers for each open file which errors
// of its file system it has reported.
func openVolume(dir string) (Volume, error) {
	var s unix.Statfs_t
	// A trial without a file syncs nothing. Any other answer than EBADF shows that something keeps the call from the kernel.
	if ignoringSomeInterrupts(func() error { return unix.Statfs(dir, &s) }) != nil || !errors.Is(unix.Syncfs(-1), unix.EBADF) ||
		!slices.Contains(volumeTypes, int64(s.Type)) || !reportsErrors() { //nolint:unconvert // 32 bits on some systems
		return nil, errors.ErrUnsupported
	}
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	return &osVolume{f}, nil
}

// reportsErrors reports whether syncfs returns all errors. It returns those of files since Linux 5.8, but those of the file system's
// own journal and of flushing the disk's cache only since 5.17.
func reportsErrors() bool {
	var u unix.Utsname
	if unix.Uname(&u) != nil {
		return false
	}
	return releaseAtLeast(unix.ByteSliceToString(u.Release[:]), 5, 17)
}

// releaseAtLeast compares a kernel release, such as 6.1.0-18-amd64.
func releaseAtLeast(release string, major, minor int) bool {
	first, rest, _ := strings.Cut(release, ".")
	a, err := strconv.Atoi(first)
	if err != nil || a != major {
		return err == nil && a > major
	}
	digits := strings.IndexFunc(rest, func(r rune) bool { return r < '0' || r > '9' })
	if digits >= 0 {
		rest = rest[:digits]
	}
	b, err := strconv.Atoi(rest)
	return err == nil && b >= minor
}

type osVolume struct{ dir *os.File }

func (v *osVolume) Sync() error {
	return onDescriptor(v.dir, func(fd int) error { return ignoringInterrupts(func() error { return unix.Syncfs(fd) }) })
}

func (v *osVolume) Close() error { return v.dir.Close() }
