package storage

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"slices"
	"sync"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// unwrittenEntriesMax is how many entries an index buffers before it writes them. That is one write for every 256 KiB of
// records at the default interval, and at most 1.25 KiB of memory for both indexes of a partition.
const unwrittenEntriesMax = 64

// indexFile writes an offset or time index: an append-only file of fixed-size entries, the newest of which are
// buffered in memory. It keeps no file descriptor: the file is opened for each write, and searched through the disk's
// handleCache.
//
// After a crash, entries that were not synced may be missing or wrong. Recovery trusts only entries below the
// recovery point (see recover.go) and writes the others again. So no write here needs a sync of its own.
//
// There is one writer at a time (Log.write); readers may come at any time.
type indexFile struct {
	path      string
	entrySize int
	base      model.Offset

	mu struct {
		sync.Mutex
		written   int    // entries in the file
		unwritten []byte // entries that are not in the file yet; never overwritten, since snapshots share them
	}
}

func (x *indexFile) count() int {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.mu.written + len(x.mu.unwritten)/x.entrySize
}

// append buffers an entry, and reports whether it is time to flush.
func (x *indexFile) append(entry []byte) (full bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.mu.unwritten = append(x.mu.unwritten, entry...)
	return len(x.mu.unwritten) >= unwrittenEntriesMax*x.entrySize
}

// flush writes the entries that are in memory.
func (x *indexFile) flush(fs vfs.FS) (err error) {
	x.mu.Lock()
	unwritten, at := x.mu.unwritten, int64(x.mu.written)*int64(x.entrySize)
	x.mu.Unlock()
	if len(unwritten) == 0 {
		return nil
	}
	f, err := fs.OpenReadWrite(x.path)
	if err != nil {
		return fmt.Errorf("open index: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if _, err := f.WriteAt(unwritten, at); err != nil {
		return fmt.Errorf("write %s: %w", x.path, err)
	}
	x.mu.Lock()
	x.mu.written += len(unwritten) / x.entrySize
	x.mu.unwritten = nil // not reused: it is small, and most partitions are idle
	x.mu.Unlock()
	return nil
}

// syncFile syncs a file's content, and creates an empty file if there is none. A writer may go on meanwhile.
func syncFile(fs vfs.FS, path string) (err error) {
	f, err := fs.OpenReadWrite(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := f.Sync(); err != nil { // not SyncData, since recovery may have made the file shorter
		return fmt.Errorf("sync %s: %w", path, err)
	}
	return nil
}

// truncate keeps the first n entries. If the file gets shorter, that is durable at once if sync is set, and otherwise with the next
// recovery point.
func (x *indexFile) truncate(fs vfs.FS, n int, sync bool) error {
	x.mu.Lock()
	written := x.mu.written
	if n >= written {
		x.mu.unwritten = slices.Clip(x.mu.unwritten[:min(len(x.mu.unwritten), (n-written)*x.entrySize)])
		x.mu.Unlock()
		return nil
	}
	x.mu.written, x.mu.unwritten = n, nil
	x.mu.Unlock()
	return setFileSize(fs, x.path, int64(n)*int64(x.entrySize), sync)
}

// setFileSize cuts or grows a file and syncs it if sync is set.
func setFileSize(fs vfs.FS, path string, size int64, sync bool) (err error) {
	f, err := fs.OpenReadWrite(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := f.Truncate(size); err != nil {
		return fmt.Errorf("truncate %s: %w", path, err)
	}
	if !sync {
		return nil
	}
	if err := f.Sync(); err != nil {
		return fmt.Errorf("sync %s: %w", path, err)
	}
	return nil
}

// reset sets the number of entries in the file, when it is opened.
func (x *indexFile) reset(written int) {
	x.mu.Lock()
	x.mu.written, x.mu.unwritten = written, nil
	x.mu.Unlock()
}

// snapshot returns the current entries for searching. It reads those on disk through f, which the caller releases.
func (x *indexFile) snapshot(f *lazyFile) segment.Index {
	f.path = x.path
	x.mu.Lock()
	defer x.mu.Unlock()
	return segment.Index{Name: x.path, Base: x.base, File: f, Entries: x.mu.written, Unwritten: x.mu.unwritten}
}

// timeIndex writes a .timeindex file.
type timeIndex struct {
	indexFile
	last segment.TimeEntry // the newest entry, if known; only the writer changes it
}

// maybeAdd adds an entry if its timestamp is greater than the last one's.
func (x *timeIndex) maybeAdd(e segment.TimeEntry) (full bool) {
	if e.Timestamp <= x.last.Timestamp || e.Timestamp < 0 {
		return false
	}
	x.last = e
	b := e.Encode(x.base)
	return x.append(b[:])
}

// newest reads the last entry.
func (x *timeIndex) newest(c *handleCache) (segment.TimeEntry, error) {
	f := lazyFile{cache: c}
	defer f.release()
	return segment.TimeIndex(x.snapshot(&f)).Last()
}

// removeIfExists removes a file that may be missing.
func removeIfExists(fs vfs.FS, path string) error {
	if err := fs.Remove(path); err != nil && !errors.Is(err, iofs.ErrNotExist) {
		return err
	}
	return nil
}

// createIfEmpty gives an index without entries a file, since recovery would take it for lost.
func (x *indexFile) createIfEmpty(fs vfs.FS) error {
	if x.count() > 0 {
		return nil
	}
	f, err := fs.OpenReadWrite(x.path)
	if err != nil {
		return err
	}
	return f.Close()
}
