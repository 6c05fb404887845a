package storage

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"

	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// bufferPieceBytes is how much is deferred before it is written. A write costs little more for 64 KiB than for one batch.
	bufferPieceBytes = 64 << 10
	// bufferAppendBytesMax is the size of the largest append that is copied to a write buffer.
	bufferAppendBytesMax = 32 << 10
	// bufferAppendsMin is how many appends like the last one a write buffer should have room for, so that its readers may lag a little.
	bufferAppendsMin = 8
)

// writeBuffer is the file of an active segment, together with its newest bytes in memory (ADR 33). It serves two purposes. Appends that the
// journal makes durable are deferred, and written in large pieces. And followers and consumers that have caught up read from it without
// a system call (write_buffer_read.go).
//
//	0                      start        written          end
//	├──── only in the file ──┼── in both ──┼── deferred ──┤
//
// Invariants:
//
//   - start ≤ written ≤ end. Without a ring all three are equal. A flush writes all that is deferred, so the file ends with a whole batch.
//   - Deferred bytes have disk space reserved, and are in the journal or about to be synced.
//   - As a vfs.File it behaves as if nothing were deferred: it flushes before it syncs, truncates, writes or tells its size. Whoever
//     reaches the file in another way has to flush first: by its path, by sendfile, or by a sync of the file system.
//   - A failed flush fences the disk, which then keeps the journal, and is never repeated.
//   - Close flushes even if something else has fenced the disk: that may have been the loss of the journal.
type writeBuffer struct {
	vfs.File
	set *writeBuffers

	read     atomic.Bool // somebody has tried to read from memory, so appends that are not deferred are worth a copy too
	appended atomic.Bool // since the last sweep

	// writing is held to flush, and to change the fields below. It is taken after Log.syncing and before mu.
	writing sync.Mutex
	failed  error // of a flush
	// mu guards the rest, and is not held during I/O. Changes need writing too, so that either lock suffices to read.
	mu                  sync.RWMutex
	ring                *ring
	start, written, end int64
}

// deferWrite takes a run of batches for a position in the file, and reports whether there was memory for it. The caller has reserved
// the disk space, and holds Log.write.
func (w *writeBuffer) deferWrite(r batchRun, position int64) (bool, error) {
	w.writing.Lock()
	defer w.writing.Unlock()
	if fits, err := w.makeRoom(len(r.batches), position); !fits {
		return false, err
	}
	w.put(r, position, w.written)
	if w.end-w.written < bufferPieceBytes {
		return true, nil
	}
	return true, w.flushLocked()
}

// keep copies a run of batches that was just written to a position, if the write buffer has readers. The caller holds Log.write.
func (w *writeBuffer) keep(r batchRun, position int64) error {
	if !w.read.Load() || len(r.batches) > bufferAppendBytesMax {
		return nil
	}
	w.writing.Lock()
	defer w.writing.Unlock()
	fits, err := w.makeRoom(len(r.batches), position)
	if fits {
		w.put(r, position, position+int64(len(r.batches)))
	}
	return err
}

// makeRoom reports whether the ring has room for n bytes at a position, and tries to make it. The caller holds writing.
func (w *writeBuffer) makeRoom(n int, position int64) (bool, error) {
	if position != w.end { // appends in between were not copied, and so nothing is deferred
		w.restartAt(position)
	}
	need := int(w.end-w.written) + n
	if want := min(max(need, bufferAppendsMin*n), ringBytesMax); want > w.ring.size() {
		w.replaceRing(w.set.newRing(w, want))
	}
	if need <= w.ring.size() {
		return true, nil
	}
	err := w.flushLocked()
	return err == nil && n <= w.ring.size(), err
}

// put adds a run to the ring, which has room. The caller holds writing.
func (w *writeBuffer) put(r batchRun, position, written int64) {
	if !w.appended.Load() {
		w.appended.Store(true)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ring.write(r.batches, position)
	w.ring.addMark(mark{base: r.base, end: r.last + 1, position: position})
	w.written, w.end = written, position+int64(len(r.batches))
	w.start = max(w.start, w.end-int64(w.ring.size()))
}

// restartAt forgets the ring's content. The caller holds writing.
func (w *writeBuffer) restartAt(position int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.start, w.written, w.end = position, position, position
	if w.ring != nil {
		w.ring.marked = 0
	}
}

// replaceRing moves the content to a larger ring, unless that is nil. The caller holds writing.
func (w *writeBuffer) replaceRing(larger *ring) {
	if larger == nil {
		return
	}
	old := w.ring
	if old != nil {
		larger.copyFrom(old, w.start, w.end)
	}
	w.mu.Lock()
	w.ring = larger
	w.mu.Unlock()
	w.set.freeRing(old)
}

// release frees the ring, after a flush. The caller holds writing.
func (w *writeBuffer) release() {
	old := w.ring
	if old == nil {
		return
	}
	w.mu.Lock()
	w.ring, w.start, w.end = nil, w.written, w.written
	w.mu.Unlock()
	w.set.freeRing(old)
	w.set.remove(w)
}

// flush writes what is deferred.
func (w *writeBuffer) flush() error {
	w.writing.Lock()
	defer w.writing.Unlock()
	return w.flushLocked()
}

// flushLocked is flush for a caller that holds writing.
func (w *writeBuffer) flushLocked() error {
	for w.failed == nil && w.written < w.end {
		piece := w.ring.contiguous(w.written, w.end)
		if _, err := w.File.WriteAt(piece, w.written); err != nil {
			w.failed = w.set.disk.fail("write to a segment what the journal has", err)
			break
		}
		w.mu.Lock()
		w.written += int64(len(piece))
		w.mu.Unlock()
	}
	return w.failed
}

// readDeferred copies the deferred part of a read to p. The first inFile bytes have to come from the file, and n bytes exist at most.
func (w *writeBuffer) readDeferred(p []byte, off int64) (inFile, n int) {
	w.mu.RLock()
	defer w.mu.RUnlock()
	if w.written == w.end || off+int64(len(p)) <= w.written {
		return len(p), len(p)
	}
	inFile, n = int(max(w.written-off, 0)), int(min(max(w.end-off, 0), int64(len(p))))
	w.ring.read(p[inFile:n], off+int64(inFile))
	return inFile, n
}

// ReadAt implements vfs.File.
func (w *writeBuffer) ReadAt(p []byte, off int64) (int, error) {
	inFile, n := w.readDeferred(p, off)
	if inFile > 0 {
		if got, err := w.File.ReadAt(p[:inFile], off); got < inFile {
			return got, err
		}
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// ReadCached implements vfs.File.
func (w *writeBuffer) ReadCached(p []byte, off int64) int {
	inFile, n := w.readDeferred(p, off)
	if inFile > 0 {
		if got := w.File.ReadCached(p[:inFile], off); got < inFile {
			return got
		}
	}
	return n
}

// WriteAt implements vfs.File, for writes at or behind the end.
func (w *writeBuffer) WriteAt(p []byte, off int64) (int, error) {
	if err := w.flush(); err != nil {
		return 0, err
	}
	return w.File.WriteAt(p, off)
}

// Size implements vfs.File.
func (w *writeBuffer) Size() (int64, error) {
	if err := w.flush(); err != nil {
		return 0, err
	}
	return w.File.Size()
}

// SizeAt implements vfs.File. It does not flush, and counts the deferred bytes unless somebody has shortened the file.
func (w *writeBuffer) SizeAt(name string) (int64, error) {
	w.mu.RLock()
	written, end := w.written, w.end
	w.mu.RUnlock()
	size, err := w.File.SizeAt(name)
	if err == nil && size >= written {
		size = max(size, end)
	}
	return size, err
}

// Truncate implements vfs.File.
func (w *writeBuffer) Truncate(size int64) error {
	w.writing.Lock()
	defer w.writing.Unlock()
	if err := w.flushLocked(); err != nil {
		return err
	}
	if size < w.end {
		w.restartAt(size)
	}
	return w.File.Truncate(size)
}

// WriteBack implements vfs.File.
func (w *writeBuffer) WriteBack(off, length int64) {
	if w.flush() == nil { // an error has fenced the disk
		w.File.WriteBack(off, length)
	}
}

// SyncData implements vfs.File.
func (w *writeBuffer) SyncData() error {
	if err := w.flush(); err != nil {
		return err
	}
	return w.File.SyncData()
}

// Sync implements vfs.File.
func (w *writeBuffer) Sync() error {
	if err := w.flush(); err != nil {
		return err
	}
	return w.File.Sync()
}

// Close implements vfs.File.
func (w *writeBuffer) Close() error {
	w.writing.Lock()
	err := w.flushLocked()
	w.release()
	w.writing.Unlock()
	return errors.Join(err, w.File.Close())
}

// Unwrap is for vfs.OSFile, whose caller flushes first if it reads from that file.
func (w *writeBuffer) Unwrap() vfs.File { return w.File }
