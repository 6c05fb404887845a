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
	// tailsBytesDefault is how much memory the tails of a disk may have if DiskOptions does not say.
	tailsBytesDefault = 16 << 20
	// tailSweepInterval is for how long bytes stay deferred at most, and how long an idle tail keeps its memory at least.
	tailSweepInterval = time.Second
)

// tails has the tails of a disk that have memory, and bounds that. No append waits for memory: without it, it is written at once.
// Appends take the lock only to get a larger ring, and reads never.
type tails struct {
	disk     *Disk
	bytesMax int64
	// unreservable is set if the file system cannot reserve space, so that no append is deferred.
	unreservable atomic.Bool

	used  chan struct{} // capacity 1: a tail has got a ring
	pools [ringSizes]sync.Pool

	mu    sync.Mutex
	all   map[*tail]struct{}
	bytes atomic.Int64 // of their rings; raised under mu
	share atomic.Int64 // how much each may have; changed under mu
}

func (s *tails) init(d *Disk, bytesMax int64) {
	s.disk, s.bytesMax, s.used, s.all = d, bytesMax, make(chan struct{}, 1), make(map[*tail]struct{})
	s.share.Store(bytesMax)
}

// ringClass returns the index of the smallest size of ring that has n bytes.
func ringClass(n int) int { return bits.Len(uint(n-1) / ringBytesMin) }

// newRing returns an empty ring of want bytes or more for a tail, or of less if only that is its share. It returns nil if that would be
// no larger than the tail's, or there is no memory for it.
func (s *tails) newRing(t *tail, want int) *ring {
	class := min(ringClass(want), ringClass(int(s.share.Load())+1)-1)
	if class < 0 || ringBytesMin<<class <= t.ring.size() || !s.take(t, ringBytesMin<<class) {
		return nil
	}
	if r, ok := s.pools[class].Get().(*ring); ok {
		r.marked = 0
		return r
	}
	return &ring{bytes: make([]byte, ringBytesMin<<class)}
}

// take counts n more bytes for a tail, and reports whether they are within the limit.
func (s *tails) take(t *tail, n int64) bool {
	if s.bytes.Load()+n > s.bytesMax {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bytes.Load()+n > s.bytesMax {
		return false
	}
	s.count(n)
	s.all[t] = struct{}{}
	s.updateShareLocked()
	signal(s.used)
	return true
}

func (s *tails) count(n int64) {
	s.bytes.Add(n)
	s.disk.commits.tailBytes.Add(n)
}

// freeRing takes back a ring, which may be nil.
func (s *tails) freeRing(r *ring) {
	if r != nil {
		s.count(-int64(r.size()))
		s.pools[ringClass(r.size())].Put(r)
	}
}

// remove forgets a tail that has no ring any more.
func (s *tails) remove(t *tail) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.all, t)
	s.updateShareLocked()
}

// updateShareLocked divides the memory evenly, and leaves a share for a tail that has none yet.
func (s *tails) updateShareLocked() { s.share.Store(s.bytesMax / int64(len(s.all)+1)) }

func (s *tails) list() []*tail {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.all))
}

// flush writes all that is deferred.
func (s *tails) flush() error {
	for _, t := range s.list() {
		if err := t.flush(); err != nil {
			return err
		}
	}
	return nil
}

// serve sweeps the tails at an interval until ctx ends. It sleeps while none has memory.
func (s *tails) serve(ctx context.Context) {
	for {
		select {
		case <-s.used:
		case <-ctx.Done():
			return
		}
		for s.bytes.Load() > 0 {
			if retry.Sleep(ctx, tailSweepInterval) != nil || s.sweep() != nil { // after an error the disk is fenced
				return
			}
		}
	}
}

// sweep flushes the tails, so that other programs find the records in the files. It frees the memory of those that were idle since the
// last sweep, or have more than their share.
func (s *tails) sweep() error {
	for _, t := range s.list() {
		t.writing.Lock()
		err := t.flushLocked()
		if err == nil && (!t.appended.Swap(false) || int64(t.ring.size()) > s.share.Load()) {
			t.release()
		}
		t.writing.Unlock()
		if err != nil {
			return err
		}
	}
	return nil
}
