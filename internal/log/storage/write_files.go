package storage

import (
	"container/list"
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// closesPerOpen is how many logs are closed for one file that is opened. It is above one, so that an excess goes away.
	closesPerOpen = 2
	// syncAheadMax is how many of the next logs to be closed are synced together, when one of them has to be.
	syncAheadMax = 4 * volumeSyncLogsMin
)

// WriteFiles bounds the segment files that the logs of a process keep open for writing (ADR 44): the active segments, and sealed ones
// until they are synced. At the limit, a log that needs a file first closes that of a log which was not written to for long. Such a
// log is read like a sealed segment, through the handleCache, and opens its file again for the next write.
//
// Invariant: a log without an open file has synced all that it has written, in its segments and not only in the journal. The kernel may
// forget a failed write-back of a file that nobody has open.
//
// The limit is exceeded only while every log with an open file is in the middle of an operation, by one file for each operation.
// The metadata log is not counted, and never closed.
type WriteFiles struct {
	limit    func() int
	open     atomic.Int64 // includes files that only a read still uses
	reopened atomic.Int64

	mu   sync.Mutex
	logs list.List // of *Log: those with an open file, the next to be closed first
}

// NewWriteFiles returns a WriteFiles for DiskOptions. limit is called before a file is opened, with locks of a log held; nil means
// no limit.
func NewWriteFiles(limit func() int) *WriteFiles {
	if limit == nil {
		limit = func() int { return math.MaxInt }
	}
	return &WriteFiles{limit: limit}
}

// Open returns how many files are open.
func (w *WriteFiles) Open() int { return int(w.open.Load()) }

// Reopened returns how often a log has opened its file again.
func (w *WriteFiles) Reopened() int64 { return w.reopened.Load() }

func (w *WriteFiles) full() bool { return w.Open() >= w.limit() }

// CloseIdle closes up to n files that need no sync, and returns how many it has closed. It waits for no lock of a log, so it may be
// called from within any file operation.
func (w *WriteFiles) CloseIdle(n int) (closed int) {
	for _, l := range w.next(n) {
		if !l.write.TryLock() {
			continue
		}
		if l.syncing.TryLock() {
			if l.mu.TryLock() {
				if !l.closed && l.active().file != nil && !l.needsSyncLocked() && !l.activeEnd.cut {
					l.activeEnd.dropFileLocked().release()
					closed++
				}
				l.mu.Unlock()
			}
			l.syncing.Unlock()
		}
		l.write.Unlock()
	}
	return closed
}

// next returns up to n logs, in the order in which they would be closed.
func (w *WriteFiles) next(n int) (logs []*Log) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for e := w.logs.Front(); e != nil && len(logs) < n; e = e.Next() {
		logs = append(logs, e.Value.(*Log))
	}
	return logs
}

func (w *WriteFiles) add(l *Log) {
	w.mu.Lock()
	defer w.mu.Unlock()
	l.activeEnd.listed = w.logs.PushBack(l)
}

func (w *WriteFiles) remove(l *Log) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if e := l.activeEnd.listed; e != nil {
		w.logs.Remove(e)
		l.activeEnd.listed = nil
	}
}

// takeIdle returns a log that was not written to for long, with its write lock held, or nil if all are busy. A log that was written
// to since the last look gets a second chance.
func (w *WriteFiles) takeIdle() *Log {
	w.mu.Lock()
	defer w.mu.Unlock()
	for range 2 * w.logs.Len() {
		e := w.logs.Front()
		w.logs.MoveToBack(e)
		if l := e.Value.(*Log); !l.activeEnd.written.Swap(false) && l.write.TryLock() {
			return l
		}
	}
	return nil
}

// makeRoom closes files of other logs if the limit is reached. It may wait for their syncs. That cannot deadlock: it has the other
// log's write lock, and whoever holds syncing without write waits only for the disk.
func (w *WriteFiles) makeRoom() {
	for i := 0; i < closesPerOpen && w.full(); i++ {
		l := w.takeIdle()
		if l == nil {
			return
		}
		if l.needsSync() {
			w.syncAhead()
		}
		l.activeEnd.closeFile()
		l.write.Unlock()
	}
}

// syncAhead has the next logs synced in the background. They share the disk's syncs, where makeRoom would wait for one after the other.
func (w *WriteFiles) syncAhead() {
	for _, l := range w.next(min(w.Open()/2, syncAheadMax)) {
		if l.needsSync() {
			l.requestSync()
		}
	}
}

// writeHandle gives a segment file that was opened for writing its write buffer, and counts it until it is closed.
func (ae *activeEnd) writeHandle(f vfs.File) *handle {
	t := &writeBuffer{File: f, set: &ae.log.disk.writeBuffers}
	h := newHandle(t)
	h.writeBuffer = t
	if ae.log.name != MetadataLogDir {
		h.count = &ae.log.disk.writeFiles.open
		h.count.Add(1)
	}
	return h
}

// keepOrCloseFile is the last step of Open, which has synced what it has to. A start must not close one log for another.
func (ae *activeEnd) keepOrCloseFile() {
	l := ae.log
	l.write.Lock()
	defer l.write.Unlock()
	switch w := l.disk.writeFiles; {
	case l.name == MetadataLogDir:
	case w.Open() > w.limit():
		ae.closeFile()
	default:
		w.add(l)
	}
}

// needFile opens the active segment's file if it is closed. The caller holds write, and not syncing.
func (ae *activeEnd) needFile() error {
	l := ae.log
	if !ae.written.Load() {
		ae.written.Store(true)
	}
	if l.active().file != nil {
		return nil
	}
	w := l.disk.writeFiles
	w.makeRoom()
	if err := ae.reopenFile(); err != nil {
		return err
	}
	w.reopened.Add(1)
	w.add(l)
	return nil
}

// reopenFile opens the file that closeFile has closed. A failure changes nothing, so a shortage does not fence the disk.
func (ae *activeEnd) reopenFile() error {
	l := ae.log
	s := l.active()
	// Opening would create a file that somebody has removed, and the next write would leave a hole in it.
	if err := ae.checkPlace(); err != nil {
		return err
	}
	f, err := l.fs.OpenReadWrite(s.logPath)
	if vfs.ShortageOf(err) != vfs.NoShortage {
		return fmt.Errorf("open segment: %w", err)
	}
	if err != nil {
		return l.disk.fail("open "+s.logPath, err)
	}
	f.NoReadAhead()
	l.mu.Lock()
	s.file = ae.writeHandle(f)
	l.mu.Unlock()
	l.disk.handles.forget(s.logPath) // reads use the new one
	return nil
}

// makeRoomToRoll makes room for the file of a new segment. A log that rolls faster than it is synced waits for its own sync, and
// takes no more files from others. The caller holds write, and not syncing.
func (ae *activeEnd) makeRoomToRoll() error {
	l := ae.log
	w := l.disk.writeFiles
	if l.name == MetadataLogDir || !w.full() {
		return nil
	}
	l.mu.RLock()
	behind := len(l.sealedDirty) > 0
	l.mu.RUnlock()
	if behind {
		return l.syncUnlessClosed()
	}
	w.makeRoom()
	return nil
}

// closeFile syncs the log if need be, and closes its files. A failed sync fences the disk. The caller holds write.
func (ae *activeEnd) closeFile() {
	l := ae.log
	l.syncing.Lock()
	defer l.syncing.Unlock()
	s := l.active()
	if l.needsSync() {
		_ = l.syncAll() // waiters get the error of the fence
	}
	if l.disk.Err() == nil && ae.cut {
		if err := s.file.Sync(); err != nil {
			_ = l.disk.fail("sync "+s.logPath, err) // likewise
		}
	}
	if l.disk.Err() != nil {
		return
	}
	ae.cut = false
	l.mu.Lock()
	h := ae.dropFileLocked()
	l.mu.Unlock()
	h.release()
}

// dropFileLocked takes the file from a synced log, for the caller to release. The caller also holds write and syncing.
func (ae *activeEnd) dropFileLocked() *handle {
	l := ae.log
	s := l.active()
	h := s.file
	s.file = nil
	l.disk.writeFiles.remove(l)
	return h
}

// needsSync reports whether the segment files have writes that are not synced.
func (l *Log) needsSync() bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.needsSyncLocked()
}

func (l *Log) needsSyncLocked() bool { return l.offsets.SyncedEnd() < l.end || len(l.sealedDirty) > 0 }
