package vfs

import (
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// removedPrefix begins the name of a file that was removed or replaced while it was open.
const removedPrefix = ".removed-"

// reopeningFS keeps FS's contract on Windows, where an open file can be neither renamed, removed nor replaced, and a
// directory with an open file below it cannot be renamed. FILE_SHARE_DELETE would lift only the first two rules.
//
// It closes the files that are in an operation's way, and each opens itself again at its next use. One that is to lose
// its name stays on disk under a name with removedPrefix until it is closed. ReadDir hides those, and removes the ones
// that a crash has left.
//
// Lock order: mu, then reopeningFile.mu.
type reopeningFS struct {
	FS

	mu      sync.Mutex // held while a file is opened, renamed or removed
	files   map[*reopeningFile]bool
	removed map[string]int // how many files use each path with removedPrefix
	serial  int            // of the last such path
}

func newReopening(fsys FS) *reopeningFS {
	return &reopeningFS{FS: fsys, files: map[*reopeningFile]bool{}, removed: map[string]int{}}
}

func (r *reopeningFS) Create(name string) (File, error) {
	return r.open(name, r.FS.Create, r.FS.OpenReadWrite)
}

func (r *reopeningFS) Open(name string) (File, error) { return r.open(name, r.FS.Open, r.FS.Open) }

func (r *reopeningFS) OpenReadWrite(name string) (File, error) {
	return r.open(name, r.FS.OpenReadWrite, r.FS.OpenReadWrite)
}

func (r *reopeningFS) open(name string, first, again func(string) (File, error)) (File, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	file, err := first(name)
	if err != nil {
		return nil, err
	}
	f := &reopeningFile{fs: r, reopen: again, path: filepath.Clean(name), file: file}
	r.files[f] = true
	return f, nil
}

// suspendLocked closes the files at or below a clean path, and returns them by their paths. It waits for their
// current operations.
func (r *reopeningFS) suspendLocked(path string) map[string][]*reopeningFile {
	found := map[string][]*reopeningFile{}
	for f := range r.files {
		if rest, ok := strings.CutPrefix(f.path, path); ok && (rest == "" || rest[0] == filepath.Separator) {
			f.suspend()
			found[f.path] = append(found[f.path], f)
		}
	}
	return found
}

// movedLocked records the new path of suspended files, which all had the same.
func (r *reopeningFS) movedLocked(files []*reopeningFile, path string) {
	delete(r.removed, files[0].path)
	if strings.HasPrefix(filepath.Base(path), removedPrefix) {
		r.removed[path] = len(files)
	}
	for _, f := range files {
		f.path = path
	}
}

// keepLocked renames or copies suspended files to a hidden name beside a path.
func (r *reopeningFS) keepLocked(files []*reopeningFile, beside string, transfer func(from, to string) error) error {
	r.serial++
	hidden := filepath.Join(filepath.Dir(beside), removedPrefix+strconv.Itoa(r.serial))
	if err := transfer(files[0].path, hidden); err != nil {
		return err
	}
	r.movedLocked(files, hidden)
	return nil
}

func (r *reopeningFS) Rename(oldName, newName string) error {
	oldName, newName = filepath.Clean(oldName), filepath.Clean(newName)
	r.mu.Lock()
	defer r.mu.Unlock()
	moving := r.suspendLocked(oldName)
	if replaced := r.suspendLocked(newName)[newName]; replaced != nil && oldName != newName {
		if _, err := r.Stat(oldName); err != nil {
			return err
		}
		// A copy, since a crash between two renames would leave neither file under newName.
		if err := r.keepLocked(replaced, newName, r.copyFile); err != nil {
			return err
		}
	}
	if err := r.FS.Rename(oldName, newName); err != nil {
		return err
	}
	for path, files := range moving {
		r.movedLocked(files, newName+path[len(oldName):])
	}
	return nil
}

func (r *reopeningFS) copyFile(from, to string) (err error) {
	source, err := r.FS.Open(from)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, source.Close()) }()
	size, err := source.Size()
	if err != nil {
		return err
	}
	target, err := r.FS.Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.NewOffsetWriter(target, 0), io.NewSectionReader(source, 0, size))
	return errors.Join(err, target.Close())
}

func (r *reopeningFS) Remove(name string) error {
	name = filepath.Clean(name)
	r.mu.Lock()
	defer r.mu.Unlock()
	for path, files := range r.suspendLocked(name) {
		if path != name && r.removed[path] == 0 {
			continue // the directory is not empty
		}
		if err := r.keepLocked(files, name, r.FS.Rename); err != nil || path == name {
			return err
		}
	}
	return r.FS.Remove(name)
}

func (r *reopeningFS) RemoveAll(name string) error {
	name = filepath.Clean(name)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, files := range r.suspendLocked(name) {
		if err := r.keepLocked(files, name, r.FS.Rename); err != nil {
			return err
		}
	}
	return r.FS.RemoveAll(name)
}

func (r *reopeningFS) ReadDir(dir string) ([]Info, error) {
	entries, err := r.FS.ReadDir(dir)
	return slices.DeleteFunc(entries, func(e Info) bool {
		if !strings.HasPrefix(e.Name, removedPrefix) {
			return false
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.removeUnusedLocked(filepath.Join(dir, e.Name))
		return true
	}), err
}

// removeUnusedLocked removes a file with removedPrefix, unless it is in use.
func (r *reopeningFS) removeUnusedLocked(path string) {
	if r.removed[path] == 0 {
		delete(r.removed, path)
		_ = r.FS.Remove(path) // the next ReadDir tries again
	}
}

// reopeningFile is a file of a reopeningFS. A sync covers what was written before it was reopened, as the system
// caches by file, not by handle.
type reopeningFile struct {
	fs     *reopeningFS
	reopen func(string) (File, error)
	path   string // fs.mu guards it

	mu     sync.RWMutex // read-locked while file is in use
	file   File         // nil while it is suspended
	failed error        // final: the file is closed, or closing it may have lost writes
}

func (f *reopeningFile) suspend() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.file != nil {
		f.file, f.failed = nil, f.file.Close()
	}
}

func (f *reopeningFile) resume() (err error) {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.file != nil || f.failed != nil {
		return f.failed
	}
	f.file, err = f.reopen(f.path)
	return err
}

// use calls do with the open file.
func (f *reopeningFile) use(do func(File) error) error {
	for f.mu.RLock(); f.file == nil; f.mu.RLock() {
		f.mu.RUnlock()
		if err := f.resume(); err != nil {
			return err
		}
	}
	defer f.mu.RUnlock()
	return do(f.file)
}

func (f *reopeningFile) Close() error {
	r := f.fs
	r.mu.Lock()
	defer r.mu.Unlock()
	f.suspend()
	delete(r.files, f)
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.failed
	f.failed = pathError("use", f.path, fs.ErrClosed)
	if r.removed[f.path] > 0 && !errors.Is(err, fs.ErrClosed) {
		r.removed[f.path]--
		r.removeUnusedLocked(f.path)
	}
	return err
}

func (f *reopeningFile) ReadAt(p []byte, off int64) (n int, err error) {
	err = f.use(func(file File) (err error) { n, err = file.ReadAt(p, off); return err })
	return n, err
}

func (f *reopeningFile) WriteAt(p []byte, off int64) (n int, err error) {
	err = f.use(func(file File) (err error) { n, err = file.WriteAt(p, off); return err })
	return n, err
}

func (f *reopeningFile) ReadCached(p []byte, off int64) (n int) {
	_ = f.use(func(file File) error { n = file.ReadCached(p, off); return nil }) // ReadAt returns the errors
	return n
}

func (f *reopeningFile) Size() (size int64, err error) {
	err = f.use(func(file File) (err error) { size, err = file.Size(); return err })
	return size, err
}

func (f *reopeningFile) SizeAt(name string) (size int64, err error) {
	err = f.use(func(file File) (err error) { size, err = file.SizeAt(name); return err })
	return size, err
}

func (f *reopeningFile) Truncate(size int64) error {
	return f.use(func(file File) error { return file.Truncate(size) })
}

func (f *reopeningFile) Preallocate(offset, length int64) error {
	return f.use(func(file File) error { return file.Preallocate(offset, length) })
}

func (f *reopeningFile) SyncData() error { return f.use(File.SyncData) }
func (f *reopeningFile) Sync() error     { return f.use(File.Sync) }

// The hints do nothing on Windows.

func (f *reopeningFile) NoReadAhead()           {}
func (f *reopeningFile) Uncached()              {}
func (f *reopeningFile) Evict(int64, int64)     {}
func (f *reopeningFile) WriteBack(int64, int64) {}
