package storage

import (
	"container/list"
	"sync"
	"sync/atomic"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// readFilesMax is how many files for reading, old segments and indexes, a Disk keeps open by
// default. Beyond that the least recently used one is closed. Each costs a descriptor and less
// than 300 bytes.
const readFilesMax = 256

// handle is a reference-counted open file. The last release closes it, so a segment may be removed while it is still
// being read.
type handle struct {
	vfs.File
	writeBuffer *writeBuffer // is File, if that is a segment that was opened for writing; otherwise nil
	refs        atomic.Int32
	count       *atomic.Int64 // if not nil, it counts the file while that is open
}

// newHandle wraps a file, with one reference for the caller.
func newHandle(f vfs.File) *handle {
	h := &handle{File: f}
	h.refs.Store(1)
	return h
}

// acquire adds a reference. The caller must know that another reference is still held.
func (h *handle) acquire() *handle {
	h.refs.Add(1)
	return h
}

// release drops a reference. A failure to close is ignored: everything that has to be durable has been synced.
func (h *handle) release() {
	if h.refs.Add(-1) != 0 {
		return
	}
	_ = h.Close()
	if h.count != nil {
		h.count.Add(-1)
	}
}

// handleCache is an LRU cache of files that are open for reading.
type handleCache struct {
	fs  vfs.FS
	max int
	mu  struct {
		sync.Mutex
		byPath map[string]*list.Element // of cachedHandle
		recent list.List                // most recently used first
		// forgotten counts calls of forget. A file that was opened before one may have another
		// name by now, and must not enter the cache.
		forgotten uint64
	}
}

type cachedHandle struct {
	path string
	h    *handle
}

// open returns the file for reading; release it after use.
func (c *handleCache) open(path string) (*handle, error) {
	c.mu.Lock()
	if e, ok := c.mu.byPath[path]; ok {
		c.mu.recent.MoveToFront(e)
		h := e.Value.(cachedHandle).h.acquire()
		c.mu.Unlock()
		return h, nil
	}
	forgotten := c.mu.forgotten
	c.mu.Unlock()

	f, err := c.fs.Open(path)
	if err != nil {
		return nil, err
	}
	f.NoReadAhead() // see cold_reads.go
	h := newHandle(f)
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.mu.byPath[path]; ok || forgotten != c.mu.forgotten {
		return h, nil // used once and not kept
	}
	if c.mu.byPath == nil {
		c.mu.byPath = make(map[string]*list.Element)
	}
	c.mu.byPath[path] = c.mu.recent.PushFront(cachedHandle{path, h.acquire()})
	if c.mu.recent.Len() > c.max {
		c.dropLocked(c.mu.recent.Back())
	}
	return h, nil
}

// forget drops a path from the cache. Call it after the file was renamed, replaced or removed.
func (c *handleCache) forget(path string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.forgotten++
	if e, ok := c.mu.byPath[path]; ok {
		c.dropLocked(e)
	}
}

func (c *handleCache) dropLocked(e *list.Element) {
	entry := c.mu.recent.Remove(e).(cachedHandle)
	delete(c.mu.byPath, entry.path)
	entry.h.release()
}

// closeAll closes the files that are kept.
func (c *handleCache) closeAll() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.mu.recent.Len() > 0 {
		c.dropLocked(c.mu.recent.Back())
	}
}

// lazyFile is an io.ReaderAt that takes its file from the cache at the first read. Many index searches need none.
type lazyFile struct {
	cache *handleCache
	path  string
	h     *handle
}

func (f *lazyFile) ReadAt(p []byte, off int64) (n int, err error) {
	if f.h == nil {
		if f.h, err = f.cache.open(f.path); err != nil {
			return 0, err
		}
	}
	return f.h.ReadAt(p, off)
}

func (f *lazyFile) release() {
	if f.h != nil {
		f.h.release()
	}
}
