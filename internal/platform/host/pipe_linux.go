package host

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// AwaitClosedPipe blocks until a pipe has no reader, and then returns true. For any other file it returns false at once.
func AwaitClosedPipe(f *os.File) bool {
	if info, err := f.Stat(); err != nil || info.Mode()&fs.ModeNamedPipe == 0 {
		return false
	}
	for watched := []unix.PollFd{{Fd: int32(f.Fd())}}; ; {
		if _, err := unix.Poll(watched, -1); !errors.Is(err, unix.EINTR) {
			return watched[0].Revents&unix.POLLERR != 0
		}
	}
}
