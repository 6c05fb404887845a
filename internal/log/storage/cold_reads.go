package storage

import (
	"time"

	"github.com/chronik/chronik/internal/log/pacing"
)

// A cold read is one that misses the page cache. It competes with the syncs that producers wait for, and the kernel
// favours reads: it reads megabytes ahead, and Linux's mq-deadline makes writes wait for reads. Sending some megabytes at
// once also keeps CPUs busy for milliseconds.
//
// So its read-ahead is turned off, and while logs are being synced, cold records are read and sent in pieces, with the pauses
// that the scheduler decides. On a virtual machine the first use of a page costs more than the read itself, so pages
// behind a consumer are evicted and reused (docs/adr/0021).
const (
	// coldPieceBytes is the size of a piece. Cloud volumes count as much as one operation.
	coldPieceBytes = 256 << 10
	// coldAfterCommit is for how long after a commit cold reads are still paced, because another commit is likely.
	coldAfterCommit = 50 * time.Millisecond
	// A read that is not for a ColdReader pauses after a piece for at most briefPauseFactor times as long as the piece
	// took, and at most briefPauseMax. Others wait behind such a read: the in-sync partitions of a follower's stream, the
	// members of a share group, the clients of a coordinator that loads its state.
	briefPauseFactor, briefPauseMax = 3, 5 * time.Millisecond
	// coldKeptBytes is how much of a segment stays in the page cache behind a consumer, for others that read the same
	// records.
	coldKeptBytes = 32 << 20
	// coldEvictUnit is a multiple of every system's page size.
	coldEvictUnit = 64 << 10
)

// SetColdReadLimit sets how cold reads are paced from now on. At first the limit is pacing.Adaptive.
func (d *Disk) SetColdReadLimit(limit pacing.Limit) {
	d.scheduler.mu.Lock()
	defer d.scheduler.mu.Unlock()
	d.scheduler.mu.controller.Limit = limit
}

// pacesReads reports whether a read or a send is to be paced now. If not, the controller learns that it has been bypassed.
func (s *scheduler) pacesReads(urgent bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, limit := time.Now(), s.mu.controller.Limit
	producing := s.committing.Load() > 0 || now.Sub(s.mu.committed) < coldAfterCommit
	if urgent || limit == pacing.Unlimited || limit == pacing.Adaptive && !producing {
		s.mu.controller.Bypassed(now)
		return false
	}
	return true
}

// pauseRead waits until the time that admit returns, and returns how long that was.
func (s *scheduler) pauseRead(admit func(c *pacing.Controller, now time.Time) time.Time) time.Duration {
	s.mu.Lock()
	now := time.Now()
	pause := admit(&s.mu.controller, now).Sub(now)
	s.mu.Unlock()
	s.coldPaused.Add(int64(pause))
	time.Sleep(pause)
	return pause
}

// readPaced is trackedFile.ReadAt with pacing. cold is set if any of the bytes came from the disk.
func (s *scheduler) readPaced(seg *logSegment, h *handle, p []byte, off int64, how *Read) (done int, cold bool, err error) {
	end := off + int64(len(p))
	prefetchedTo := how.Reader.takePrefetched(seg, off, end)
	for look := len(p); done < len(p); look = coldPieceBytes { // try all of it first
		rest, at := p[done:], off+int64(done)
		n := 0
		if at >= prefetchedTo {
			n = h.ReadCached(rest[:min(len(rest), look)], at)
		}
		if n == 0 && look <= coldPieceBytes {
			cold = true
			seg.noteFromDisk(end)
			n, err = s.readPiece(h, rest, at, how)
			s.coldBytes.Add(int64(n))
			if err != nil {
				return done + n, cold, err
			}
		}
		done += n
	}
	if cold && how.Reader != nil {
		how.Reader.prefetch(seg, h, end, int64(len(p)), prefetchedTo)
	}
	return done, cold, nil
}

// readPiece reads p from the disk. If it is paced, it reads only one piece, and then pauses.
func (s *scheduler) readPiece(h *handle, p []byte, off int64, how *Read) (int, error) {
	if !s.pacesReads(how.Urgent) {
		return h.ReadAt(p, off)
	}
	began := time.Now()
	n, err := h.ReadAt(p[:min(len(p), how.Reader.pieceBytes())], off)
	took := time.Since(began)
	if how.Sequential {
		evictBehind(h, off, int64(n))
	}
	if how.Reader != nil {
		how.Reader.pauseAfterRead(s, n)
	} else {
		s.pauseBriefly(n, took)
	}
	return n, err
}

// pauseBriefly pauses after a piece that is not for a ColdReader. Which partitions its reader needs is not known, so
// its floor is that for all of the disk's.
func (s *scheduler) pauseBriefly(bytes int, took time.Duration) {
	longest := min(briefPauseFactor*took, briefPauseMax, pacing.TimeAtFloor(bytes, s.appended.bytesPerSecond())-took)
	s.pauseRead(func(c *pacing.Controller, now time.Time) time.Time { return c.AdmitRead(now, bytes, now.Add(longest)) })
}

// evictBehind evicts n bytes from the page cache, coldKeptBytes behind the position that was just read.
func evictBehind(h *handle, off, n int64) {
	from, to := (off-coldKeptBytes)&^(coldEvictUnit-1), (off+n-coldKeptBytes)&^(coldEvictUnit-1)
	if from = max(from, 0); from < to {
		h.Evict(from, to-from)
	}
}
