package vfs

import (
	"os"
	"runtime"
)

// MakePrivate closes a directory to all but its owner, and with it all that is or will be in it.
// It does nothing on a file system in memory, nor on Windows, which have no such modes.
func MakePrivate(fsys FS, dir string) error {
	switch f := fsys.(type) {
	case *patientFS:
		return MakePrivate(f.fs, dir)
	case *faultyFS:
		return MakePrivate(f.fs, dir)
	case osFS:
		const ofOthers = 0o077
		info, err := os.Stat(dir)
		if err != nil || info.Mode()&ofOthers == 0 || runtime.GOOS == "windows" {
			return err
		}
		return os.Chmod(dir, info.Mode()&^ofOthers)
	}
	return nil
}
