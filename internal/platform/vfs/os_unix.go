//go:build unix

package vfs

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// OS returns the operating system's file system. Names are its paths.
func OS() FS { return osFS{} }

// systemShortage has nothing to add to the errors that ShortageOf knows.
func systemShortage(error) Shortage { return NoShortage }

// onDescriptor calls do while f cannot be closed.
func onDescriptor(f *os.File, do func(fd int) error) error {
	c, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var result error
	if err := c.Control(func(fd uintptr) { result = do(int(fd)) }); err != nil {
		return err
	}
	return result
}

// ignoringInterrupts repeats a call that a signal interrupted: Go's own
// preemption signals do (os does the same).
func ignoringInterrupts(call func() error) error {
	for {
		err := call()
		if !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// ignoringSomeInterrupts is ignoringInterrupts for a call that one can do without. A filter may answer it with EINTR for ever.
func ignoringSomeInterrupts(call func() error) error {
	const triesMax = 100
	for tries := 1; ; tries++ {
		if err := call(); tries == triesMax || !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	err = d.Sync()
	return errors.Join(err, d.Close())
}

func lockFile(f *os.File) error {
	err := onDescriptor(f, func(fd int) error {
		return ignoringInterrupts(func() error { return unix.Flock(fd, unix.LOCK_EX|unix.LOCK_NB) })
	})
	if errors.Is(err, unix.EWOULDBLOCK) {
		return ErrLocked
	}
	return err
}

func unlockFile(f *os.File) error {
	return onDescriptor(f, func(fd int) error {
		return ignoringInterrupts(func() error { return unix.Flock(fd, unix.LOCK_UN) })
	})
}

func addSystemInfo(info *Info, from os.FileInfo) {
	if s, ok := from.Sys().(*syscall.Stat_t); ok {
		info.Linked, info.Owner = !info.IsDir && s.Nlink > 1, s.Uid
	}
}

func onOtherDevice(dir string) bool {
	var own, parent unix.Stat_t
	return unix.Stat(dir, &own) == nil && unix.Stat(filepath.Dir(dir), &parent) == nil && own.Dev != parent.Dev
}

func checkAccess(name string) error { return unix.Access(name, unix.R_OK|unix.W_OK) }

func diskUsage(dir string) (Usage, error) {
	var s unix.Statfs_t
	if err := ignoringSomeInterrupts(func() error { return unix.Statfs(dir, &s) }); err != nil {
		return Usage{}, err
	}
	//nolint:unconvert // signed on some systems
	u := usageOfBlocks(countedBlockBytes(&s), s.Blocks, s.Bfree, uint64(s.Bavail))
	u.Inodes = s.Files
	return u, nil
}

// usageOfBlocks leaves out the free blocks that are not available, as the percentage of df does. A volume that reserves
// most of its blocks would otherwise count as full, and get no replicas, while it has gigabytes left.
func usageOfBlocks(blockBytes, blocks, free, available uint64) Usage {
	used := blocks - min(free, blocks)
	return Usage{TotalBytes: min(used+available, blocks) * blockBytes, FreeBytes: available * blockBytes}
}
