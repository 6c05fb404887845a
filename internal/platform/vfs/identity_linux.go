package vfs

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// fileID tells a file from all others while it is open.
type fileID struct {
	inode        uint64
	major, minor uint32
}

// statQuickly returns the id and the length of the file with a name, or false if it cannot tell. It is for the produce path, so it
// allocates nothing, and does not ask for times: that makes NFS write the file back, and local file systems update the next time.
func statQuickly(name string) (id fileID, size int64, ok bool) {
	const wanted = unix.STATX_INO | unix.STATX_SIZE
	var path [512]byte // ends with a zero
	if copy(path[:], name) == len(path) {
		return id, 0, false
	}
	var s unix.Statx_t
	relativeTo := unix.AT_FDCWD
	_, _, errno := unix.Syscall6(unix.SYS_STATX,
		uintptr(relativeTo), uintptr(unsafe.Pointer(&path)), 0, wanted, uintptr(unsafe.Pointer(&s)), 0)
	return fileID{s.Ino, s.Dev_major, s.Dev_minor}, int64(s.Size), errno == 0 && s.Mask&wanted == wanted
}
