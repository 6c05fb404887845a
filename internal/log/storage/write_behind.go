package storage

import (
	"context"
	"time"
)

// An append that the journal makes durable, or that needs no sync, leaves dirty pages behind. If they were left to the kernel, it would
// write those of all logs at once, every 30 s or when another program syncs, and commits would wait behind them. So they are handed to the
// disk within seconds, in the background. That makes nothing durable: it only leaves little for the sync that does.
const (
	writeBehindInterval = time.Second
	// A log's pages are written from writeBehindBytesMin on, so that thousands of quiet logs do not use up a disk's allowance of writes.
	// One step writes at most writeBehindBytesMax.
	writeBehindBytesMin, writeBehindBytesMax = 64 << 10, 1 << 20
)

// dirtyEnd is the end of a log's active segment that neither a sync nor a write-behind has taken. Log.mu guards it.
type dirtyEnd struct {
	bytes  int64
	queued bool // the log is in Disk.dirty
}

// add counts appended bytes, and reports whether the caller has to queue the log.
func (e *dirtyEnd) add(bytes int64) bool {
	e.bytes += bytes
	if e.queued || e.bytes < writeBehindBytesMin {
		return false
	}
	e.queued = true
	return true
}

// writeBehind writes the dirty pages that the queued logs have now, spread over some time.
func (d *Disk) writeBehind(ctx context.Context, within time.Duration) error {
	logs := d.dirty.takeUpTo(d.dirty.len())
	sizes, all := make([]int, len(logs)), 0
	for i, l := range logs {
		l.mu.Lock()
		sizes[i] = int(l.dirty.bytes)
		l.mu.Unlock()
		all += sizes[i]
	}
	job, done := d.scheduler.spread(ctx.Done(), within), 0
	for i, l := range logs {
		for rest := sizes[i]; rest > 0 && ctx.Err() == nil; rest -= writeBehindBytesMax {
			piece := min(rest, writeBehindBytesMax)
			job.await(done, all, piece)
			l.writeBack()
			done += piece
		}
		l.mu.Lock()
		l.dirty.queued = false
		l.mu.Unlock()
	}
	return d.Err()
}

// writeBack starts writing the oldest piece of the log's dirty end.
func (l *Log) writeBack() {
	l.mu.Lock()
	s := l.active()
	size := s.size.Load()
	dirty := min(l.dirty.bytes, size) // it may have rolled, or was truncated
	piece := min(dirty, writeBehindBytesMax)
	l.dirty.bytes = dirty - piece
	if piece == 0 || l.closed || s.file == nil {
		l.mu.Unlock()
		return
	}
	file := s.file.acquire()
	l.mu.Unlock()
	file.WriteBack(size-dirty, piece)
	file.release()
}
