// Package vfs is the interface to the file system. It has three implementations: the operating
// system's, one in memory that can lose what was not synced, and one that injects faults. It
// starts no goroutine and imports nothing from the project.
package vfs

import (
	"errors"
	"io"
	"time"
)

// ErrLocked reports that another process holds a lock.
var ErrLocked = errors.New("held by another process")

// FS is a file system as chronik uses it. Methods may be called concurrently. A name that was
// created, renamed or removed survives a power loss only after SyncDir of its directory. Errors
// satisfy errors.Is(err, fs.ErrNotExist) and the like. An open file stays usable when it or its directory is renamed,
// replaced or removed through the same FS, also on Windows. Names may ignore case.
type FS interface {
	// Create makes or truncates a file for reading and writing.
	Create(name string) (File, error)
	// Open opens an existing file for reading only.
	Open(name string) (File, error)
	// OpenReadWrite opens a file for reading and writing, and creates an empty one if there is
	// none.
	OpenReadWrite(name string) (File, error)
	// Remove removes a file or an empty directory.
	Remove(name string) error
	// RemoveAll removes a tree; one that does not exist is no error.
	RemoveAll(name string) error
	// Rename replaces newName atomically. Directories too.
	Rename(oldName, newName string) error
	// Link gives a file a second name (a hard link), which must not exist.
	Link(oldName, newName string) error
	// MkdirAll makes a directory and its parents.
	MkdirAll(dir string) error
	// ReadDir lists a directory in the order of the names.
	ReadDir(dir string) ([]Info, error)
	// Stat describes a file or directory.
	Stat(name string) (Info, error)
	// SyncDir makes the names in a directory durable.
	SyncDir(dir string) error
	// Lock creates a file and takes an exclusive lock on it. It does not wait: if another process
	// has the lock, it returns ErrLocked.
	Lock(name string) (io.Closer, error)
	// Volume opens the file system of dir, to sync it as a whole. It returns
	// errors.ErrUnsupported if that is not certain to make everything durable. After any error the caller syncs each file instead.
	Volume(dir string) (Volume, error)
	// Usage returns the size of the disk below dir, and how much of it is free for this process.
	Usage(dir string) (Usage, error)
}

// File is an open file. ReadAt and ReadCached may be called concurrently with everything but
// Close; the others need one caller at a time.
type File interface {
	io.ReaderAt
	// ReadCached reads what is in memory from off on, and returns how much that was. It may read
	// nothing although a part of p is there. It never reads from the disk: that is for ReadAt,
	// which also returns the errors.
	ReadCached(p []byte, off int64) int
	// NoReadAhead makes the system read only what is asked for, from now on.
	NoReadAhead()
	// Uncached makes reads and writes bypass the page cache from now on, where that is known to work (O_DIRECT). They should
	// then be whole blocks, from an AlignedBuffer. It is a hint, and does not replace a sync.
	Uncached()
	// Evict drops the pages of [off, off+length) from the page cache, except those that are not
	// on disk yet. It is a hint.
	Evict(off, length int64)
	// WriteBack starts writing the dirty pages of [off, off+length) to the disk, and does not wait for them. It is a hint: it makes nothing
	// durable, and the next sync reports its errors.
	WriteBack(off, length int64)
	io.WriterAt
	io.Closer
	// Size is the length in bytes.
	Size() (int64, error)
	// SizeAt is Size if name leads to this file. If that was removed, renamed or replaced, the error is fs.ErrNotExist.
	SizeAt(name string) (int64, error)
	// Truncate sets the length; what is added reads as zeros.
	Truncate(size int64) error
	// SyncData makes the content durable, and the length if it has grown (fdatasync). After an
	// error never try again: what was to be written may still be read, also by the next process, but no sync writes it.
	SyncData() error
	// Sync makes content and attributes durable (fsync). After an error the same holds as for
	// SyncData.
	Sync() error
	// Preallocate reserves disk space for [offset, offset+length) without
	// changing the length of the file. After any error the caller can still write. A part may then
	// stay reserved, until the file is truncated.
	Preallocate(offset, length int64) error
}

// Volume is a file system that is synced as a whole.
type Volume interface {
	io.Closer
	// Sync makes everything durable that anybody has written to the file system before: contents,
	// lengths and names (syncfs). It fails if a write to any file has failed, also to another program's, and
	// also before the Volume was opened if nobody has been told yet. So after an error the caller syncs each of its files, which
	// reports their own errors, and does not rely on this Volume again.
	Sync() error
}

// Info describes a file or directory.
type Info struct {
	Name    string // base name
	Size    int64  // bytes; 0 for a directory
	ModTime time.Time
	IsDir   bool
	// Linked is set for a file that has another name too. On Windows it never is.
	Linked bool
	// Symlink is set by ReadDir for a symbolic link, which it does not follow.
	Symlink bool
	// Owner is the owner's user id. It is 0 in memory and on Windows.
	Owner uint32
}

// Usage has the size of a disk and its free space, in bytes.
type Usage struct {
	TotalBytes, FreeBytes uint64
	Inodes                uint64 // how many files it can hold; 0 if there is no such limit
}
