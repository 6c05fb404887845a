package vfs

import (
	"io"
	"os"
)

// This file has what only the file system of a Unix has: permissions, mount points, and two kinds of lock.

// isUnix reports whether a file system is that of a Unix, or wraps it.
func isUnix(fsys FS) bool {
	switch f := fsys.(type) {
	case *retryingFS:
		return isUnix(f.fs)
	case *faultyFS:
		return isUnix(f.fs)
	case interface{ Unwrap() FS }:
		return isUnix(f.Unwrap())
	case osFS:
		return true
	}
	return false
}

// MakePrivate removes the group's and others' permissions from a directory, which protects everything in it. It does
// nothing in memory and on Windows, which have no such modes.
func MakePrivate(fsys FS, dir string) error {
	if !isUnix(fsys) {
		return nil
	}
	const ofOthers = 0o077
	info, err := os.Stat(dir)
	if err != nil || info.Mode()&ofOthers == 0 {
		return err
	}
	return os.Chmod(dir, info.Mode()&^ofOthers)
}

// CheckAccess returns an error if this process may not both read and write a file or directory. It opens nothing.
func CheckAccess(fsys FS, name string) error {
	if !isUnix(fsys) {
		return nil
	}
	if err := checkAccess(name); err != nil {
		return pathError("access", name, err)
	}
	return nil
}

// IsMountPoint reports whether a directory is known to be mounted, so that no rename or link leads out of it.
func IsMountPoint(fsys FS, dir string) bool {
	return isUnix(fsys) && (onOtherDevice(dir) || isBindMount(dir))
}

// LockAgainstJava is FS.Lock for a file that a Java program, such as Kafka, may have locked.
func LockAgainstJava(fsys FS, name string) (io.Closer, error) {
	if !isUnix(fsys) {
		return fsys.Lock(name)
	}
	return lockOS(name, lockAgainstJava)
}
