package vfs

import (
	"errors"
	"syscall"
)

// Some system calls only save time, and a seccomp filter, a sandbox or a file system may answer them with any error. So none of them
// is needed:
//
//	call                        for                        after any error
//	fadvise, fcntl(O_DIRECT)    hints to the page cache    nothing: these methods return no error
//	cachestat, preadv2, statx   ReadCached and SizeAt      they use pread and stat
//	fallocate                   Preallocate                callers write without reserved space
//	statfs, syncfs              Volume                     callers sync each file
//
// A write with O_DIRECT does necessary work in a faster way. Its error may be the disk's, which is final. So it is repeated in the plain
// way only if IsRefused.

// IsRefused reports whether an error says that a call is not allowed or not possible here, rather than that the disk has failed.
func IsRefused(err error) bool {
	return isAny(err, errors.ErrUnsupported, syscall.EPERM, syscall.EACCES, syscall.EINVAL)
}
