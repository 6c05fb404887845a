package diskwatch

import (
	"sync/atomic"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// watchedFS counts the operations that change a watched directory. Writes and syncs of files and directories are timed.
// The others are chores (health.Sample). Reads are counted apart, and only to see whether one hangs.
type watchedFS struct {
	vfs.FS
	watch *Watch
}

// Unwrap lets vfs see whether the files are the operating system's, for their modes and mounts.
func (f *watchedFS) Unwrap() vfs.FS { return f.FS }

// chore does an operation on a path that may take long on a healthy disk.
func (f *watchedFS) chore(path string, do func() error) error {
	if d := f.watch.diskOf(path); d != nil {
		defer d.begin(&d.chores).Add(-1)
	}
	err := do()
	f.watch.noteChange(path, err)
	return err
}

func (f *watchedFS) open(name string, open func(string) (vfs.File, error)) (vfs.File, error) {
	d := f.watch.diskOf(name)
	if d == nil {
		return open(name)
	}
	defer d.begin(&d.chores).Add(-1)
	file, err := open(name)
	f.watch.noteChange(name, err)
	if err != nil {
		return nil, err
	}
	return &watchedFile{File: file, disk: d}, nil
}

func (f *watchedFS) Open(name string) (vfs.File, error) {
	file, err := f.FS.Open(name)
	if d := f.watch.diskOf(name); d != nil && err == nil {
		return &watchedFile{File: file, disk: d}, nil
	}
	return file, err
}

func (f *watchedFS) Create(name string) (vfs.File, error) { return f.open(name, f.FS.Create) }

func (f *watchedFS) OpenReadWrite(name string) (vfs.File, error) {
	return f.open(name, f.FS.OpenReadWrite)
}

func (f *watchedFS) Remove(name string) error {
	return f.chore(name, func() error { return f.FS.Remove(name) })
}

func (f *watchedFS) RemoveAll(name string) error {
	return f.chore(name, func() error { return f.FS.RemoveAll(name) })
}

func (f *watchedFS) Rename(oldName, newName string) error {
	return f.chore(newName, func() error { return f.FS.Rename(oldName, newName) })
}

func (f *watchedFS) MkdirAll(dir string) error {
	return f.chore(dir, func() error { return f.FS.MkdirAll(dir) })
}

func (f *watchedFS) SyncDir(dir string) error {
	d := f.watch.diskOf(dir)
	if d == nil {
		return f.FS.SyncDir(dir)
	}
	defer d.endSync(d.beginSync(0))
	return f.FS.SyncDir(dir)
}

func (f *watchedFS) Volume(dir string) (vfs.Volume, error) {
	v, err := f.FS.Volume(dir)
	if d := f.watch.diskOf(dir); d != nil && err == nil {
		return watchedVolume{v, d}, nil
	}
	return v, err
}

// watchedVolume counts the sync of a whole file system as a chore, since it includes what other programs have written.
type watchedVolume struct {
	vfs.Volume
	disk *disk
}

func (v watchedVolume) Sync() error {
	defer v.disk.begin(&v.disk.chores).Add(-1)
	v.disk.volumeSyncs.Add(1)
	defer v.disk.volumeSyncs.Add(-1)
	return v.Volume.Sync()
}

type watchedFile struct {
	vfs.File
	disk     *disk
	unsynced atomic.Int64 // bytes
}

// Unwrap is for vfs.OSFile.
func (f *watchedFile) Unwrap() vfs.File { return f.File }

func (f *watchedFile) ReadAt(p []byte, off int64) (int, error) {
	defer f.disk.begin(&f.disk.reads).Add(-1)
	return f.File.ReadAt(p, off)
}

func (f *watchedFile) WriteAt(p []byte, off int64) (int, error) {
	f.unsynced.Add(int64(len(p)))
	f.disk.written.Add(int64(len(p)))
	defer f.disk.begin(&f.disk.timed).Add(-1)
	return f.File.WriteAt(p, off)
}

func (f *watchedFile) SyncData() error {
	defer f.disk.endSync(f.disk.beginSync(f.unsynced.Swap(0)))
	return f.File.SyncData()
}

func (f *watchedFile) Sync() error {
	defer f.disk.endSync(f.disk.beginSync(f.unsynced.Swap(0)))
	return f.File.Sync()
}

func (f *watchedFile) Truncate(size int64) error {
	defer f.disk.begin(&f.disk.chores).Add(-1)
	return f.File.Truncate(size)
}

func (f *watchedFile) Preallocate(offset, length int64) error {
	defer f.disk.begin(&f.disk.chores).Add(-1)
	return f.File.Preallocate(offset, length)
}

// openSync is a sync that is under way.
type openSync struct {
	open    *atomic.Int32
	bytes   int64
	samples uint32 // Watch.samples when it began
}

func (d *disk) beginSync(bytes int64) openSync {
	d.syncing.Add(bytes)
	return openSync{d.begin(&d.timed), bytes, d.watch.samples.Load()}
}

func (d *disk) endSync(s openSync) {
	d.noteSync(d.watch.samples.Load()-s.samples <= 1)
	d.syncing.Add(-s.bytes)
	s.open.Add(-1)
}

// noteSync notes for the next sample that a sync has ended.
func (d *disk) noteSync(quick bool) {
	if quick {
		d.quick.Store(true)
	}
	d.synced.Store(true)
}
