package vfs

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Mem is a file system in memory that knows what a power loss would leave. It keeps the content
// of each file as programs see it and as it was synced, with every write in between; and the same
// for the names in each directory.
//
// It assumes only the following of a disk:
//
//   - A sector of 512 bytes is written whole or not at all. Sectors reach the disk
//     in any order, whatever the order of the writes.
//   - A length reaches the disk separately from the data: a file may have grown and
//     read as zeros. What a truncation has cut off never comes back behind a length
//     that was set later.
//   - SyncData makes the content durable, and the length unless the file has shrunk
//     since. Sync makes both durable. Neither makes the name durable.
//   - SyncDir makes the operations on names in one directory durable, together with
//     those that they depend on (an earlier rename of the same file). It does not
//     make the directory's own name durable, nor the content of a file. A rename
//     between directories is made durable by SyncDir of the new one.
//   - Each operation on names that was not synced is either kept or lost. A rename
//     is atomic: only Link gives a file two names.
//   - What a failed sync had to write stays readable, but no later sync writes it (mem_failure.go).
//
// A process that is killed loses nothing: that is Clone. A Mem is safe for concurrent use; one
// lock guards it all.
type Mem struct {
	FS
	disk *memDisk // FS, or what is below it on Windows
}

// memDisk has the files of a Mem.
type memDisk struct {
	windows bool // the rules in mem_windows_rules.go hold

	mu    sync.RWMutex
	root  *inode
	names []nameOp        // not synced, in order
	locks map[*inode]bool // locks that are held

	failures failures // of all files
}

// memTotalBytes is the size of the disk that Usage tells of.
const memTotalBytes = 1 << 40

// inode is a file or a directory, whatever its names are.
type inode struct {
	// Of a directory: its names as seen and as synced.
	entries, durableEntries map[string]*inode // nil: a file

	// Of a file. Invariant: durable with pending applied in order is data, unless there were failures.
	data     []byte
	durable  []byte
	pending  []contentOp
	failures failures
	modTime  time.Time
	links    int          // how many names it has, as seen
	opened   atomic.Int32 // how often it is open
}

func newDir() *inode {
	return &inode{entries: map[string]*inode{}, durableEntries: map[string]*inode{}, modTime: time.Now()}
}

func (n *inode) isDir() bool { return n.entries != nil }

// NewMem makes an empty file system: the root alone, which "/" and "." name. With CHRONIK_WINDOWS_RULES=1 it is
// NewWindowsMem, so that every test can run under those rules.
func NewMem() *Mem { return newMem(newDir(), os.Getenv("CHRONIK_WINDOWS_RULES") == "1") }

// NewWindowsMem makes an empty file system that behaves as OS does on Windows: the same code, over a disk that enforces
// Windows' rules for names and open files.
func NewWindowsMem() *Mem { return newMem(newDir(), true) }

func newMem(root *inode, windows bool) *Mem {
	disk := &memDisk{windows: windows, root: root, locks: map[*inode]bool{}}
	if windows {
		return &Mem{newReopening(disk), disk}
	}
	return &Mem{disk, disk}
}

// split cuts a name into its parts; none is the root.
func split(name string) []string {
	name = strings.TrimPrefix(filepath.ToSlash(filepath.Clean(name)), "/")
	if name == "." || name == "" {
		return nil
	}
	return strings.Split(name, "/")
}

func pathError(op, name string, err error) error {
	return &fs.PathError{Op: op, Path: name, Err: err}
}

// walkLocked finds what the parts name.
func (m *memDisk) walkLocked(parts []string) (*inode, error) {
	n := m.root
	for _, p := range parts {
		if !n.isDir() {
			return nil, syscall.ENOTDIR
		}
		next, ok := n.entries[m.spelling(n, p)]
		if !ok {
			return nil, fs.ErrNotExist
		}
		n = next
	}
	return n, nil
}

// parentLocked finds the directory of a name, and the name within it.
func (m *memDisk) parentLocked(name string) (*inode, string, error) {
	parts := split(name)
	if len(parts) == 0 {
		return nil, "", syscall.EBUSY // the root cannot be named in a directory
	}
	last := len(parts) - 1
	dir, err := m.walkLocked(parts[:last])
	if err != nil {
		return nil, "", err
	}
	if !dir.isDir() {
		return nil, "", syscall.ENOTDIR
	}
	return dir, m.spelling(dir, parts[last]), nil
}

// Create implements FS.
func (m *memDisk) Create(name string) (File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.openLocked(name, true)
	if err != nil {
		return nil, pathError("create", name, err)
	}
	n.truncate(0)
	return m.newFileLocked(n, name, true), nil
}

// Open implements FS.
func (m *memDisk) Open(name string) (File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.openLocked(name, false)
	if err != nil {
		return nil, pathError("open", name, err)
	}
	return m.newFileLocked(n, name, false), nil
}

// OpenReadWrite implements FS.
func (m *memDisk) OpenReadWrite(name string) (File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.openLocked(name, true)
	if err != nil {
		return nil, pathError("open", name, err)
	}
	return m.newFileLocked(n, name, true), nil
}

func (m *memDisk) newFileLocked(n *inode, name string, writable bool) *memFile {
	return &memFile{m: m, n: n, name: name, writable: writable, knownFailures: n.failures.reported}
}

// openLocked opens a file, or makes it where create says so. Unlike on Unix a
// directory cannot be opened at all: no caller has a use for it.
func (m *memDisk) openLocked(name string, create bool) (*inode, error) {
	if len(split(name)) == 0 {
		return nil, syscall.EISDIR
	}
	dir, base, err := m.parentLocked(name)
	if err != nil {
		return nil, err
	}
	n, ok := dir.entries[base]
	switch {
	case ok && n.isDir():
		return nil, syscall.EISDIR
	case !ok && !create:
		return nil, fs.ErrNotExist
	case !ok:
		if err := m.checkNewName(base); err != nil {
			return nil, err
		}
		n = &inode{modTime: time.Now()}
		m.doLocked(nameOp{kind: nameLink, dir: dir, name: base, node: n})
	}
	n.opened.Add(1)
	return n, nil
}

// Remove implements FS.
func (m *memDisk) Remove(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	dir, base, err := m.parentLocked(name)
	if err != nil {
		return pathError("remove", name, err)
	}
	n, ok := dir.entries[base]
	if !ok {
		return pathError("remove", name, fs.ErrNotExist)
	}
	if len(n.entries) > 0 {
		return pathError("remove", name, syscall.ENOTEMPTY)
	}
	if err := m.checkClosed(n); err != nil {
		return pathError("remove", name, err)
	}
	m.doLocked(nameOp{kind: nameUnlink, dir: dir, name: base, node: n})
	return nil
}

// RemoveAll implements FS. Each name in the tree goes on its own.
func (m *memDisk) RemoveAll(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	dir, base, err := m.parentLocked(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = m.checkClosed(dir.entries[base])
	}
	if err != nil {
		return pathError("removeall", name, err)
	}
	if n, ok := dir.entries[base]; ok {
		m.removeTreeLocked(dir, base, n)
	}
	return nil
}

// removeTreeLocked recurses as deep as the tree, which tests made.
func (m *memDisk) removeTreeLocked(dir *inode, name string, n *inode) {
	for _, child := range sortedNames(n.entries) {
		m.removeTreeLocked(n, child, n.entries[child])
	}
	m.doLocked(nameOp{kind: nameUnlink, dir: dir, name: name, node: n})
}

// Rename implements FS.
func (m *memDisk) Rename(oldName, newName string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.renameLocked(oldName, newName); err != nil {
		return pathError("rename", oldName+" "+newName, err)
	}
	return nil
}

func (m *memDisk) renameLocked(oldName, newName string) error {
	dir, base, err := m.parentLocked(oldName)
	if err != nil {
		return err
	}
	n, ok := dir.entries[base]
	if !ok {
		return fs.ErrNotExist
	}
	toDir, toBase, err := m.parentLocked(newName)
	if err != nil {
		return err
	}
	target := toDir.entries[toBase]
	switch {
	case target == n:
		return nil
	case contains(seenNames, n, toDir):
		return syscall.EINVAL // into itself
	case target == nil:
	case target.isDir():
		return fs.ErrExist // so says os.Rename, even of an empty one
	case n.isDir():
		return syscall.ENOTDIR
	}
	if err := errors.Join(m.checkClosed(n), m.checkClosed(target), m.checkNewName(toBase)); err != nil {
		return err
	}
	m.doLocked(nameOp{kind: nameRename, dir: dir, name: base, toDir: toDir, toName: toBase, node: n, replaced: target})
	return nil
}

// Link implements FS.
func (m *memDisk) Link(oldName, newName string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.walkLocked(split(oldName))
	if err != nil {
		return pathError("link", oldName, err)
	}
	dir, base, err := m.parentLocked(newName)
	switch {
	case err != nil:
	case n.isDir():
		err = syscall.EPERM
	case dir.entries[base] != nil:
		err = fs.ErrExist
	default:
		err = m.checkNewName(base)
	}
	if err != nil {
		return pathError("link", newName, err)
	}
	m.doLocked(nameOp{kind: nameLink, dir: dir, name: base, node: n})
	return nil
}

// MkdirAll implements FS.
func (m *memDisk) MkdirAll(dir string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.root
	for _, p := range split(dir) {
		next, ok := n.entries[m.spelling(n, p)]
		if !ok {
			if err := m.checkNewName(p); err != nil {
				return pathError("mkdir", dir, err)
			}
			next = newDir()
			m.doLocked(nameOp{kind: nameLink, dir: n, name: p, node: next})
		}
		if !next.isDir() {
			return pathError("mkdir", dir, syscall.ENOTDIR)
		}
		n = next
	}
	return nil
}

// ReadDir implements FS.
func (m *memDisk) ReadDir(dir string) ([]Info, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	n, err := m.walkLocked(split(dir))
	if err == nil && !n.isDir() {
		err = syscall.ENOTDIR
	}
	if err != nil {
		return nil, pathError("readdir", dir, err)
	}
	infos := make([]Info, 0, len(n.entries))
	for _, name := range sortedNames(n.entries) {
		infos = append(infos, n.entries[name].info(name))
	}
	return infos, nil
}

// Stat implements FS.
func (m *memDisk) Stat(name string) (Info, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	n, err := m.walkLocked(split(name))
	if err != nil {
		return Info{}, pathError("stat", name, err)
	}
	return n.info(filepath.Base(name)), nil
}

func (n *inode) info(name string) Info {
	return Info{Name: name, Size: int64(len(n.data)), ModTime: n.modTime, IsDir: n.isDir(), Linked: n.links > 1}
}

// SyncDir implements FS.
func (m *memDisk) SyncDir(dir string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.walkLocked(split(dir))
	if err == nil && !n.isDir() {
		err = syscall.ENOTDIR
	}
	if err != nil {
		return pathError("syncdir", dir, err)
	}
	m.commitNamesLocked(n)
	return nil
}

// Volume implements FS.
func (m *memDisk) Volume(dir string) (Volume, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if _, err := m.walkLocked(split(dir)); err != nil {
		return nil, pathError("volume", dir, err)
	}
	return &memVolume{m, m.failures.reported}, nil
}

type memVolume struct {
	m             *memDisk
	knownFailures int
}

func (*memVolume) Close() error { return nil }

// Sync implements Volume.
func (v *memVolume) Sync() error {
	v.m.mu.Lock()
	defer v.m.mu.Unlock()
	v.m.syncAllLocked()
	return v.m.failures.report(&v.knownFailures)
}

// Lock implements FS. A clone holds no locks.
func (m *memDisk) Lock(name string) (io.Closer, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.openLocked(name, true)
	if err == nil && m.locks[n] {
		n.opened.Add(-1)
		err = ErrLocked
	}
	if err != nil {
		return nil, pathError("lock", name, err)
	}
	m.locks[n] = true
	return &memLock{m: m, n: n, name: name}, nil
}

type memLock struct {
	m      *memDisk
	n      *inode
	name   string
	closed bool
}

func (l *memLock) Close() error {
	l.m.mu.Lock()
	defer l.m.mu.Unlock()
	if l.closed {
		return pathError("unlock", l.name, fs.ErrClosed)
	}
	l.closed = true
	l.n.opened.Add(-1)
	delete(l.m.locks, l.n)
	return nil
}

// Usage implements FS: what the files that have names take of one terabyte.
func (m *memDisk) Usage(dir string) (Usage, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if _, err := m.walkLocked(split(dir)); err != nil {
		return Usage{}, pathError("usage", dir, err)
	}
	return Usage{TotalBytes: memTotalBytes, FreeBytes: memTotalBytes - m.root.bytes()}, nil
}

func (n *inode) bytes() uint64 {
	sum := uint64(len(n.data))
	for _, child := range n.entries {
		sum += child.bytes()
	}
	return sum
}

func sortedNames(entries map[string]*inode) []string { return slices.Sorted(maps.Keys(entries)) }
