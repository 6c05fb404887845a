package harness

import (
	"fmt"
	"syscall"
)

// ownFiles is the allowance for a process's other open files. The logs of a thousand partitions take some thousands.
const ownFiles = 3800

// AllowFiles raises the limit of open files to n plus ownFiles, for this process and its children.
func AllowFiles(n int) error {
	want := uint64(n + ownFiles)
	var now syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &now); err != nil {
		return err
	}
	// Set it even if this process has enough: Go raises the limit for itself, but restores the original for its children.
	wanted := syscall.Rlimit{Cur: max(now.Cur, want), Max: max(now.Max, want)}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &wanted); err != nil {
		return fmt.Errorf("%d open files are needed, %d are allowed; raise that with ulimit -Hn, or measure less: %w",
			want, now.Max, err)
	}
	return nil
}
