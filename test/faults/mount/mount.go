//go:build linux

package mount

import (
	"fmt"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"github.com/chronik/chronik/test/faults/disk"
)

// Mount is a disk that processes can use.
type Mount struct {
	server *fuse.Server
}

// New mounts a disk on an empty directory. It takes root, and /dev/fuse.
func New(d *disk.Disk, dir string) (*Mount, error) {
	server, err := fuse.NewServer(newFiles(d), dir, &fuse.MountOptions{
		FsName: "faults", Name: "faults", AllowOther: true, DirectMountStrict: true,
		DisableXAttrs: true, DisableReadDirPlus: true,
		// Nobody else changes the files.
		ExplicitDataCacheControl: true,
		MaxWrite:                 1 << 20,
	})
	if err != nil {
		return nil, fmt.Errorf("mount on %s: %w", dir, err)
	}
	go server.Serve()
	if err := server.WaitMount(); err != nil {
		return nil, fmt.Errorf("mount on %s: %w", dir, err)
	}
	return &Mount{server: server}, nil
}

// Unmount takes the disk away from processes. No file may be open.
func (m *Mount) Unmount() error { return m.server.Unmount() }

// evict drops files from the kernel's page cache, so that their next reads reach the disk.
func (m *Mount) evict(files []uint64) {
	for _, id := range files {
		m.server.InodeNotify(id, 0, 0) // it fails for a file that the kernel has forgotten
	}
}

// Detach removes a stale mount that a dead process has left on dir, if there is one.
func Detach(dir string) { _ = syscall.Unmount(dir, syscall.MNT_DETACH) }

// cacheTimeout is how long the kernel may cache entries and attributes. A disk changes only through its single mount.
const cacheTimeout = time.Hour
