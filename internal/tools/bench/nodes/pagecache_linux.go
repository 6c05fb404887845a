package nodes

import (
	"context"
	"os"

	"golang.org/x/sys/unix"
)

// Evict writes a directory's files to disk and evicts them from the page cache. One syncfs is much faster than an fsync for
// each of thousands of partitions.
func Evict(ctx context.Context, dir string) error {
	if err := withFile(dir, func(f *os.File) error { return os.NewSyscallError("syncfs", unix.Syncfs(int(f.Fd()))) }); err != nil {
		return err
	}
	return eachFile(ctx, dir, func(f *os.File) error {
		return os.NewSyscallError("posix_fadvise", unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
	})
}
