package nodes

import (
	"fmt"
	"io/fs"

	"golang.org/x/sys/unix"
)

// deviceNumber returns the major:minor of the file system that holds a path.
func deviceNumber(path string) (string, error) {
	var s unix.Stat_t
	if err := unix.Stat(path, &s); err != nil {
		return "", &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	return fmt.Sprintf("%d:%d", unix.Major(s.Dev), unix.Minor(s.Dev)), nil
}
