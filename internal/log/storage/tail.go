package storage

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"

	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// tailPieceBytes is how much is deferred before it is written. A write costs little more for 64 KiB than for one batch.
	tailPieceBytes = 64 << 10
	// tailAppendBytesMax is the size of the largest append that is copied to a tail.
	tailAppendBytesMax = 32 << 10
	// tailAppendsMin is how many appends like the last one a tail should have room for, so that its readers may lag a little.
	tailAppendsMin = 8
)

// tail is the file of an active segment, together with its newest bytes in memory (ADR 33). It serves two purposes. Appends that the
// journal makes durable are deferred, and written in large pieces. And followers and consumers that have caught up read from it without
// a system call (tail_read.go).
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
type tail struct {
	vfs.File
	set *tails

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
func (t *tail) deferWrite(r batchRun, position int64) (bool, error) {
	t.writing.Lock()
	defer t.writing.Unlock()
	if fits, err := t.makeRoom(len(r.batches), position); !fits {
		return false, err
	}
	t.put(r, position, t.written)
	if t.end-t.written < tailPieceBytes {
		return true, nil
	}
	return true, t.flushLocked()
}

// keep copies a run of batches that was just written to a position, if the tail has readers. The caller holds Log.write.
func (t *tail) keep(r batchRun, position int64) error {
	if !t.read.Load() || len(r.batches) > tailAppendBytesMax {
		return nil
	}
	t.writing.Lock()
	defer t.writing.Unlock()
	fits, err := t.makeRoom(len(r.batches), position)
	if fits {
		t.put(r, position, position+int64(len(r.batches)))
	}
	return err
}

// makeRoom reports whether the ring has room for n bytes at a position, and tries to make it. The caller holds writing.
func (t *tail) makeRoom(n int, position int64) (bool, error) {
	if position != t.end { // appends in between were not copied, and so nothing is deferred
		t.restartAt(position)
	}
	need := int(t.end-t.written) + n
	if want := min(max(need, tailAppendsMin*n), ringBytesMax); want > t.ring.size() {
		t.replaceRing(t.set.newRing(t, want))
	}
	if need <= t.ring.size() {
		return true, nil
	}
	err := t.flushLocked()
	return err == nil && n <= t.ring.size(), err
}

// put adds a run to the ring, which has room. The caller holds writing.
func (t *tail) put(r batchRun, position, written int64) {
	if !t.appended.Load() {
		t.appended.Store(true)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ring.write(r.batches, position)
	t.ring.addMark(mark{base: r.base, end: r.last + 1, position: position})
	t.written, t.end = written, position+int64(len(r.batches))
	t.start = max(t.start, t.end-int64(t.ring.size()))
}

// restartAt forgets the ring's content. The caller holds writing.
func (t *tail) restartAt(position int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.start, t.written, t.end = position, position, position
	if t.ring != nil {
		t.ring.marked = 0
	}
}

// replaceRing moves the content to a larger ring, unless that is nil. The caller holds writing.
func (t *tail) replaceRing(larger *ring) {
	if larger == nil {
		return
	}
	old := t.ring
	if old != nil {
		larger.copyFrom(old, t.start, t.end)
	}
	t.mu.Lock()
	t.ring = larger
	t.mu.Unlock()
	t.set.freeRing(old)
}

// release frees the ring, after a flush. The caller holds writing.
func (t *tail) release() {
	old := t.ring
	if old == nil {
		return
	}
	t.mu.Lock()
	t.ring, t.start, t.end = nil, t.written, t.written
	t.mu.Unlock()
	t.set.freeRing(old)
	t.set.remove(t)
}

// flush writes what is deferred.
func (t *tail) flush() error {
	t.writing.Lock()
	defer t.writing.Unlock()
	return t.flushLocked()
}

// flushLocked is flush for a caller that holds writing.
func (t *tail) flushLocked() error {
	for t.failed == nil && t.written < t.end {
		piece := t.ring.contiguous(t.written, t.end)
		if _, err := t.File.WriteAt(piece, t.written); err != nil {
			t.failed = t.set.disk.fail("write to a segment what the journal has", err)
			break
		}
		t.mu.Lock()
		t.written += int64(len(piece))
		t.mu.Unlock()
	}
	return t.failed
}

// readDeferred copies the deferred part of a read to p. The first inFile bytes have to come from the file, and n bytes exist at most.
func (t *tail) readDeferred(p []byte, off int64) (inFile, n int) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.written == t.end || off+int64(len(p)) <= t.written {
		return len(p), len(p)
	}
	inFile, n = int(max(t.written-off, 0)), int(min(max(t.end-off, 0), int64(len(p))))
	t.ring.read(p[inFile:n], off+int64(inFile))
	return inFile, n
}

// ReadAt implements vfs.File.
func (t *tail) ReadAt(p []byte, off int64) (int, error) {
	inFile, n := t.readDeferred(p, off)
	if inFile > 0 {
		if got, err := t.File.ReadAt(p[:inFile], off); got < inFile {
			return got, err
		}
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// ReadCached implements vfs.File.
func (t *tail) ReadCached(p []byte, off int64) int {
	inFile, n := t.readDeferred(p, off)
	if inFile > 0 {
		if got := t.File.ReadCached(p[:inFile], off); got < inFile {
			return got
		}
	}
	return n
}

// WriteAt implements vfs.File, for writes at or behind the end.
func (t *tail) WriteAt(p []byte, off int64) (int, error) {
	if err := t.flush(); err != nil {
		return 0, err
	}
	return t.File.WriteAt(p, off)
}

// Size implements vfs.File.
func (t *tail) Size() (int64, error) {
	if err := t.flush(); err != nil {
		return 0, err
	}
	return t.File.Size()
}

// SizeAt implements vfs.File. It does not flush, and counts the deferred bytes unless somebody has shortened the file.
func (t *tail) SizeAt(name string) (int64, error) {
	t.mu.RLock()
	written, end := t.written, t.end
	t.mu.RUnlock()
	size, err := t.File.SizeAt(name)
	if err == nil && size >= written {
		size = max(size, end)
	}
	return size, err
}

// Truncate implements vfs.File.
func (t *tail) Truncate(size int64) error {
	t.writing.Lock()
	defer t.writing.Unlock()
	if err := t.flushLocked(); err != nil {
		return err
	}
	if size < t.end {
		t.restartAt(size)
	}
	return t.File.Truncate(size)
}

// SyncData implements vfs.File.
func (t *tail) SyncData() error {
	if err := t.flush(); err != nil {
		return err
	}
	return t.File.SyncData()
}

// Sync implements vfs.File.
func (t *tail) Sync() error {
	if err := t.flush(); err != nil {
		return err
	}
	return t.File.Sync()
}

// Close implements vfs.File.
func (t *tail) Close() error {
	t.writing.Lock()
	err := t.flushLocked()
	t.release()
	t.writing.Unlock()
	return errors.Join(err, t.File.Close())
}

// Unwrap is for vfs.OSFile, whose caller flushes first if it reads from that file.
func (t *tail) Unwrap() vfs.File { return t.File }
