package vfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Permissions: a broker's data are its user's alone.
const (
	filePerm fs.FileMode = 0o640
	dirPerm  fs.FileMode = 0o750
)

type osFS struct{}

func (osFS) Create(name string) (File, error) {
	return openOS(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
}

func (osFS) Open(name string) (File, error) { return openOS(name, os.O_RDONLY) }

func (osFS) OpenReadWrite(name string) (File, error) {
	return openOS(name, os.O_RDWR|os.O_CREATE)
}

func openOS(name string, flag int) (File, error) {
	f, err := os.OpenFile(name, flag, filePerm)
	if err != nil {
		return nil, err
	}
	return &osFile{f: f, fd: f.Fd()}, nil
}

func (osFS) Remove(name string) error             { return os.Remove(name) }
func (osFS) RemoveAll(name string) error          { return os.RemoveAll(name) }
func (osFS) Rename(oldName, newName string) error { return os.Rename(oldName, newName) }
func (osFS) Link(oldName, newName string) error   { return os.Link(oldName, newName) }
func (osFS) MkdirAll(dir string) error            { return os.MkdirAll(dir, dirPerm) }

func (osFS) ReadDir(dir string) ([]Info, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	infos := make([]Info, 0, len(entries))
	for _, e := range entries {
		i, err := e.Info()
		if os.IsNotExist(err) {
			continue // removed since it was listed
		}
		if err != nil {
			return nil, err
		}
		infos = append(infos, infoOf(i))
	}
	return infos, nil
}

func (osFS) Stat(name string) (Info, error) {
	i, err := os.Stat(name)
	if err != nil {
		return Info{}, err
	}
	return infoOf(i), nil
}

func infoOf(i fs.FileInfo) Info {
	info := Info{Name: i.Name(), ModTime: i.ModTime(), IsDir: i.IsDir(), Symlink: i.Mode()&fs.ModeSymlink != 0}
	addSystemInfo(&info, i)
	if !info.IsDir {
		info.Size = i.Size()
	}
	return info
}

func (osFS) SyncDir(dir string) error { return syncDir(filepath.Clean(dir)) }

func (osFS) Volume(dir string) (Volume, error) { return openVolume(filepath.Clean(dir)) }

func (osFS) Lock(name string) (io.Closer, error) { return lockOS(name, lockFile) }

func lockOS(name string, lock func(*os.File) error) (io.Closer, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, filePerm)
	if err != nil {
		return nil, err
	}
	if err := lock(f); err != nil {
		return nil, errors.Join(&fs.PathError{Op: "lock", Path: name, Err: err}, f.Close())
	}
	return osLock{f}, nil
}

// osLock is a locked file. Close unlocks it first, since a lock lasts while any copy of the descriptor is open. A child
// process has such a copy from its fork to its exec.
type osLock struct{ f *os.File }

func (l osLock) Close() error { return errors.Join(unlockFile(l.f), l.f.Close()) }

func (osFS) Usage(dir string) (Usage, error) {
	u, err := diskUsage(dir)
	if err != nil {
		return Usage{}, &fs.PathError{Op: "statfs", Path: dir, Err: err}
	}
	return u, nil
}

type osFile struct {
	f      *os.File
	fd     uintptr // of f: ReadCached, which is called for every read, has no time for more
	id     fileID  // set by SizeAt
	direct bool    // Uncached has set O_DIRECT, although it may be cleared since
}

func (f *osFile) ReadCached(p []byte, off int64) int { return readCached(f, p, off) }
func (f *osFile) NoReadAhead()                       { noReadAhead(f.f) }
func (f *osFile) Uncached()                          { f.direct = setDirect(f.f, true) }
func (f *osFile) Evict(off, length int64)            { evict(f.f, off, length) }
func (f *osFile) WriteBack(off, length int64)        { writeBack(f.f, off, length) }
func (f *osFile) Close() error                       { return f.f.Close() }
func (f *osFile) Truncate(size int64) error          { return f.f.Truncate(size) }
func (f *osFile) Sync() error                        { return f.f.Sync() }

func (f *osFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.f.ReadAt(p, off)
	if err != nil && f.giveUpDirect(err) {
		return f.f.ReadAt(p, off)
	}
	return n, err
}

func (f *osFile) WriteAt(p []byte, off int64) (int, error) {
	n, err := f.f.WriteAt(p, off)
	if err != nil && f.giveUpDirect(err) {
		return f.f.WriteAt(p, off)
	}
	return n, err
}

// giveUpDirect goes back to the page cache if a transfer with O_DIRECT was refused, as by a device that wants another alignment.
func (f *osFile) giveUpDirect(err error) bool {
	return f.direct && IsRefused(err) && setDirect(f.f, false)
}

func (f *osFile) Size() (int64, error) {
	i, err := f.f.Stat()
	if err != nil {
		return 0, err
	}
	return i.Size(), nil
}

func (f *osFile) SizeAt(name string) (int64, error) {
	id, size, quick := statQuickly(name)
	if quick && id == f.id {
		return size, nil
	}
	own, err := f.f.Stat()
	if err != nil {
		return 0, err
	}
	named, err := os.Stat(name)
	switch {
	case errors.Is(err, syscall.ENOTDIR), err == nil && !os.SameFile(own, named):
		return 0, &fs.PathError{Op: "stat", Path: name, Err: fs.ErrNotExist}
	case err != nil:
		return 0, err
	case quick:
		f.id = id
	}
	return own.Size(), nil
}

func (f *osFile) SyncData() error {
	if err := syncData(f.f); err != nil {
		return &fs.PathError{Op: "fdatasync", Path: f.f.Name(), Err: err}
	}
	return nil
}

func (f *osFile) Preallocate(offset, length int64) error {
	if err := preallocate(f.f, offset, length); err != nil {
		return &fs.PathError{Op: "fallocate", Path: f.f.Name(), Err: err}
	}
	return nil
}

// OSFile returns the operating system's file behind f, for sendfile; false where
// there is none. A wrapper that leaves reads alone shows its file with a method Unwrap.
func OSFile(f File) (*os.File, bool) {
	switch f := f.(type) {
	case *osFile:
		return f.f, true
	case *retryingFile:
		return OSFile(f.File)
	case interface{ Unwrap() File }:
		return OSFile(f.Unwrap())
	}
	return nil, false
}
