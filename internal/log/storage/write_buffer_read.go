package storage

import "github.com/chronik/chronik/internal/kafka/model"

// ReadMemory returns empty memory for so many bytes of batches that end at an offset, or nil to decline them. It is called with a lock of
// the log held, and must not block.
type ReadMemory func(bytes int, end model.Offset) []byte

// ReadBuffered is Read for a reader that has caught up. It copies whole appends from memory without a system call, and may return fewer
// than Read would. If it returns false, as it does unless an append begins at r.From, the caller uses Read.
func (l *Log) ReadBuffered(r Read, buffer ReadMemory) (ReadResult, bool) {
	v := l.view()
	defer v.release()
	if v.activeFile == nil || r.From < v.start || l.disk.Err() != nil {
		return ReadResult{}, false
	}
	r.To = min(r.To, v.end)
	result, position := v.activeFile.writeBuffer.readAppends(&r, buffer)
	if result.Batches == nil || r.Verify && v.verify(v.segments[len(v.segments)-1], result.Batches, position) != nil {
		return ReadResult{}, false
	}
	var err error
	if r.Committed {
		result.Aborted, err = l.aborted(&v, r.From, result.NextOffset)
	}
	return result, err == nil && l.sameSince(v.generation)
}

// readAppends copies the appends in [r.From, r.To) that fit into r.MaxBytes, and returns them with their position in the file.
func (w *writeBuffer) readAppends(r *Read, buffer ReadMemory) (result ReadResult, position int64) {
	if !w.read.Load() {
		w.read.Store(true)
	}
	w.mu.RLock()
	defer w.mu.RUnlock()
	if w.ring == nil {
		return result, 0
	}
	i, found := w.ring.findMark(r.From)
	if position = w.ring.mark(i).position; !found || position < w.start {
		return result, 0
	}
	size := 0
	for ; i < w.ring.marked && w.ring.mark(i).end <= r.To; i++ {
		to := w.end
		if i+1 < w.ring.marked {
			to = w.ring.mark(i + 1).position
		}
		if int(to-position) > r.MaxBytes && (size > 0 || !r.MinOneBatch) {
			break
		}
		size, result.NextOffset = int(to-position), w.ring.mark(i).end
	}
	if size == 0 {
		return result, 0
	}
	if dst := buffer(size, result.NextOffset); dst != nil {
		result.Batches = dst[:size]
		w.ring.read(result.Batches, position)
	}
	return result, position
}

// flushBuffer writes what is deferred, for a caller that is about to read the active segment by its path.
func (l *Log) flushBuffer() error {
	v := l.view()
	defer v.release()
	if v.activeFile == nil {
		return nil
	}
	return v.activeFile.writeBuffer.flush()
}
