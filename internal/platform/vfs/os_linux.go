package vfs

import (
	"cmp"
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

func syncData(f *os.File) error {
	return onDescriptor(f, func(fd int) error { return ignoringInterrupts(func() error { return unix.Fdatasync(fd) }) })
}

// preallocate reserves space without changing the length, which says how far a segment was
// written. Without fallocate everything works, only slower.
func preallocate(f *os.File, offset, length int64) error {
	if length <= 0 {
		return nil
	}
	return onDescriptor(f, func(fd int) error {
		return ignoringSomeInterrupts(func() error { return unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE, offset, length) })
	})
}

// lockAgainstJava takes a record lock, as Java does, and lockFile's. On NFS they are the same, and would exclude each other.
func lockAgainstJava(f *os.File) error {
	var system unix.Statfs_t
	err := onDescriptor(f, func(fd int) error {
		if err := ignoringInterrupts(func() error { return unix.Fstatfs(fd, &system) }); err != nil {
			return err
		}
		return unix.FcntlFlock(uintptr(fd), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
	})
	switch {
	case errors.Is(err, unix.EAGAIN), errors.Is(err, unix.EACCES):
		return ErrLocked
	case err != nil || system.Type == unix.NFS_SUPER_MAGIC:
		return err
	}
	return lockFile(f)
}

// countedBlockBytes returns the unit of statfs's counts. On Linux f_bsize is only the best size of a transfer, such as 1 MiB on virtiofs.
func countedBlockBytes(s *unix.Statfs_t) uint64 { return uint64(cmp.Or(s.Frsize, s.Bsize)) }

// isBindMount also finds a mount of the parent's own file system, from Linux 5.8 on.
func isBindMount(dir string) bool {
	var s unix.Statx_t
	return unix.Statx(unix.AT_FDCWD, dir, 0, 0, &s) == nil && s.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
}
