package storage

import (
	"context"
	"maps"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// writeBuffersBytesDefault is how much memory the write buffers of a disk may have if DiskOptions does not say.
	writeBuffersBytesDefault = 16 << 20
	// bufferSweepInterval is how often deferred bytes are written, and idle write buffers give up their memory.
	bufferSweepInterval = time.Second
)

// writeBuffers has the write buffers of a disk that have memory, and bounds that. No append waits for memory: without it, it is written at once.
// Appends take the lock only to get a larger ring, and reads never.
type writeBuffers struct {
	disk     *Disk
	bytesMax int64
	// unreservable is set if the file system cannot reserve space, so that no append is deferred.
	unreservable atomic.Bool

	used  chan struct{} // capacity 1: a write buffer has got a ring
	pools [ringSizes]sync.Pool

	mu    sync.Mutex
	all   map[*writeBuffer]struct{}
	bytes atomic.Int64 // of their rings; raised under mu
	share atomic.Int64 // how much each may have; changed under mu
}

func (s *writeBuffers) init(d *Disk, bytesMax int64) {
	s.disk, s.bytesMax, s.used, s.all = d, bytesMax, make(chan struct{}, 1), make(map[*writeBuffer]struct{})
	s.share.Store(bytesMax)
}

// ringClass returns the index of the smallest size of ring that has n bytes.
func ringClass(n int) int { return bits.Len(uint(n-1) / ringBytesMin) }

// newRing returns an empty ring of want bytes or more for a write buffer, or of less if only that is its share. It returns nil if that would be
// no larger than the write buffer's, or there is no memory for it.
func (s *writeBuffers) newRing(w *writeBuffer, want int) *ring {
	class := min(ringClass(want), ringClass(int(s.share.Load())+1)-1)
	if class < 0 || ringBytesMin<<class <= w.ring.size() || !s.take(w, ringBytesMin<<class) {
		return nil
	}
	if r, ok := s.pools[class].Get().(*ring); ok {
		r.marked = 0
		return r
	}
	return &ring{bytes: make([]byte, ringBytesMin<<class)}
}

// take counts n more bytes for a write buffer, and reports whether they are within the limit.
func (s *writeBuffers) take(w *writeBuffer, n int64) bool {
	if s.bytes.Load()+n > s.bytesMax {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bytes.Load()+n > s.bytesMax {
		return false
	}
	s.count(n)
	s.all[w] = struct{}{}
	s.updateShareLocked()
	signal(s.used)
	return true
}

func (s *writeBuffers) count(n int64) {
	s.bytes.Add(n)
	s.disk.commits.writeBufferBytes.Add(n)
}

// freeRing takes back a ring, which may be nil.
func (s *writeBuffers) freeRing(r *ring) {
	if r != nil {
		s.count(-int64(r.size()))
		s.pools[ringClass(r.size())].Put(r)
	}
}

// remove forgets a write buffer that has no ring any more.
func (s *writeBuffers) remove(w *writeBuffer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.all, w)
	s.updateShareLocked()
}

// updateShareLocked divides the memory evenly, and leaves a share for a write buffer that has none yet.
func (s *writeBuffers) updateShareLocked() { s.share.Store(s.bytesMax / int64(len(s.all)+1)) }

func (s *writeBuffers) list() []*writeBuffer {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.all))
}

// flush writes all that is deferred.
func (s *writeBuffers) flush() error {
	for _, w := range s.list() {
		if err := w.flush(); err != nil {
			return err
		}
	}
	return nil
}

// serve sweeps the write buffers at an interval until ctx ends. It sleeps while none has memory.
func (s *writeBuffers) serve(ctx context.Context) {
	for {
		select {
		case <-s.used:
		case <-ctx.Done():
			return
		}
		for began := time.Now(); s.bytes.Load() > 0; {
			if retry.Sleep(ctx, time.Until(began.Add(bufferSweepInterval))) != nil {
				return
			}
			began = time.Now()
			if s.sweep(ctx, bufferSweepInterval) != nil { // the disk is fenced
				return
			}
		}
	}
}

// sweep flushes the write buffers, so that other programs find the records in the files. It frees the memory of those that were idle since the
// last sweep, or have more than their share. It is spread over some time, since hundreds of writes in a row would keep a core from the requests.
func (s *writeBuffers) sweep(ctx context.Context, within time.Duration) error {
	all, job := s.list(), s.disk.scheduler.spread(ctx.Done(), within)
	for i, w := range all {
		job.await(i, len(all), 0) // it only fills the page cache
		w.writing.Lock()
		err := w.flushLocked()
		if err == nil && (!w.appended.Swap(false) || int64(w.ring.size()) > s.share.Load()) {
			w.release()
		}
		w.writing.Unlock()
		if err != nil {
			return err
		}
	}
	return nil
}
