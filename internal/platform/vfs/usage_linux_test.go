package vfs

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestBlocksAreCountedInFragments(t *testing.T) {
	for name, s := range map[string]unix.Statfs_t{
		"ext4": {Bsize: 4096, Frsize: 4096}, "virtiofs": {Bsize: 1 << 20, Frsize: 4096}, "a sandbox without f_frsize": {Bsize: 4096},
	} {
		if got := countedBlockBytes(&s); got != 4096 {
			t.Errorf("%s: a block has %d bytes", name, got)
		}
	}
}
