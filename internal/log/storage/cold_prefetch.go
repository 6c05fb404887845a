package storage

import (
	"path/filepath"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// A consumer has one fetch in flight, so the disk would be idle while it receives a response, and the consumer while the disk reads.
// Therefore a cold read starts the reading of what follows. Those bytes count as cold when they are fetched, so
// they are paced like any others (docs/adr/0021).
const (
	// prefetchFactor is how many times its own size a read prefetches, up to prefetchBytesMax.
	prefetchFactor   = 2
	prefetchBytesMax = 2 << 20
	// A fetch that has paused for prefetchPauseMax is limited by its pace. A prefetch would only be a burst for the disk.
	prefetchPauseMax = 20 * time.Millisecond
)

// prefetchedRange is the bytes of a segment's file that a reader has prefetched, and not read since.
type prefetchedRange struct {
	segment  model.Offset
	from, to int64
}

// takePrefetched forgets what r has prefetched of a segment's log. It returns the end of that range if a read of [from, to)
// overlaps it, and otherwise 0. r may be nil.
func (r *ColdReader) takePrefetched(s *logSegment, from, to int64) int64 {
	if r == nil || len(r.prefetched) == 0 {
		return 0
	}
	dir, _ := filepath.Split(s.path)
	p := r.prefetched[dir]
	delete(r.prefetched, dir)
	if p.segment != s.base || from >= p.to || to <= p.from {
		return 0
	}
	return p.to
}

// prefetch follows a cold read of n bytes that has ended at a position. The bytes below requested have been prefetched before.
func (r *ColdReader) prefetch(s *logSegment, h *handle, position, n, requested int64) {
	if file, ok := vfs.OSFile(h.File); ok && r.paused < prefetchPauseMax {
		from, to := max(position, requested), min(position+min(prefetchFactor*n, prefetchBytesMax), s.size.Load())
		// Records near the end are still in memory as they were written, and can go by sendfile.
		if from < to && !vfs.InMemory(file, from, to-from) {
			s.noteFromDisk(to)
			vfs.Prefetch(file, from, to-from)
			requested = to
		}
	}
	if requested <= position {
		return
	}
	if r.prefetched == nil {
		r.prefetched = make(map[string]prefetchedRange)
	}
	dir, _ := filepath.Split(s.path)
	r.prefetched[dir] = prefetchedRange{s.base, position, requested}
}
