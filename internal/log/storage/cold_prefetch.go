package storage

import (
	"time"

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

// prefetchedRange is the bytes of a segment's file that were last prefetched, and not read since.
type prefetchedRange struct{ from, to int64 }

// takePrefetched forgets the prefetched range and returns its end, if a read of [from, to) overlaps it. Otherwise it returns 0.
func (s *logSegment) takePrefetched(from, to int64) int64 {
	r := s.prefetched.Load()
	if r == nil || from >= r.to || to <= r.from {
		return 0
	}
	s.prefetched.CompareAndSwap(r, nil)
	return r.to
}

// prefetch follows a cold read of n bytes that has ended at a position. The bytes below requested have been prefetched before.
func (s *logSegment) prefetch(h *handle, position, n, requested int64, r *ColdReader) {
	if file, ok := vfs.OSFile(h.File); ok && r != nil && r.paused < prefetchPauseMax {
		from, to := max(position, requested), min(position+min(prefetchFactor*n, prefetchBytesMax), s.size.Load())
		// Records near the end are still in memory as they were written, and can go by sendfile.
		if from < to && !vfs.InMemory(file, from, to-from) {
			s.noteFromDisk(to)
			vfs.Prefetch(file, from, to-from)
			requested = to
		}
	}
	if requested > position {
		s.prefetched.Store(&prefetchedRange{position, requested})
	}
}
