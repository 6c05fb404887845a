//go:build unix

package setup

import (
	"os"
	"syscall"
)

// keepOwner gives a file the owner of the one that it replaces. Root may renew certificates for a
// node that runs as another user.
func keepOwner(f *os.File, replaced string) error {
	var old syscall.Stat_t
	if os.Geteuid() == 0 && syscall.Stat(replaced, &old) == nil {
		return f.Chown(int(old.Uid), int(old.Gid))
	}
	return nil
}
