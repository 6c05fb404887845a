package storage

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/log/pacing"
)

// A cold read is one that misses the page cache. It competes with the syncs that producers wait for, and the kernel
// favours reads: it reads megabytes ahead, and Linux's mq-deadline makes writes wait for reads. Sending some megabytes at
// once also keeps CPUs busy for milliseconds.
//
// So its read-ahead is turned off, and while logs are being synced, cold records are read and sent in pieces, with the pauses
// that package pacing decides. On a virtual machine the first use of a page costs more than the read itself, so pages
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

// coldReads paces the cold reads of one disk.
type coldReads struct {
	committing atomic.Int64 // how many commits wait for the disk
	appended   appendRate   // of all logs
	bytes      atomic.Int64 // ColdReadStats.Bytes
	paused     atomic.Int64 // ColdReadStats.Paused

	mu struct {
		sync.Mutex // a leaf
		controller pacing.Controller
		committed  time.Time // when a commit last ended
	}
}

// ColdReadStats counts a disk's reads of records that were not in the page cache.
type ColdReadStats struct {
	Bytes  int64
	Paused time.Duration // the sum over all readers
}

// ColdReadStats returns the counts since NewDisk.
func (d *Disk) ColdReadStats() ColdReadStats {
	return ColdReadStats{Bytes: d.cold.bytes.Load(), Paused: time.Duration(d.cold.paused.Load())}
}

// SetColdReadLimit sets how cold reads are paced from now on. At first the limit is pacing.Adaptive.
func (d *Disk) SetColdReadLimit(limit pacing.Limit) {
	d.cold.mu.Lock()
	defer d.cold.mu.Unlock()
	d.cold.mu.controller.Limit = limit
}

// appendRate measures how fast logs grow.
type appendRate struct {
	bytes atomic.Int64
	mu    sync.Mutex // a leaf; guards meter
	meter pacing.Meter
}

func (r *appendRate) bytesPerSecond() float64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.meter.Rate(time.Now(), r.bytes.Load())
}

// noteAppended counts bytes that were added to the log.
func (l *Log) noteAppended(n int64) {
	l.appended.bytes.Add(n)
	l.disk.cold.appended.bytes.Add(n)
}

// Growth returns by how many bytes per second the log has grown recently. It measures from its first call on.
func (l *Log) Growth() float64 { return l.appended.bytesPerSecond() }

func (c *coldReads) beginCommit() { c.committing.Add(1) }

// endCommit ends a commit for which an append has waited since the given time, which is zero if none has.
func (c *coldReads) endCommit(since time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.committing.Add(-1)
	if !since.IsZero() {
		c.mu.committed = time.Now()
		c.mu.controller.Committed(c.mu.committed, c.mu.committed.Sub(since))
	}
}

// paces reports whether a read or a send is to be paced now. If not, the controller learns that it has been bypassed.
func (c *coldReads) paces(urgent bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, limit := time.Now(), c.mu.controller.Limit
	producing := c.committing.Load() > 0 || now.Sub(c.mu.committed) < coldAfterCommit
	if urgent || limit == pacing.Unlimited || limit == pacing.Adaptive && !producing {
		c.mu.controller.Bypassed(now)
		return false
	}
	return true
}

// pause waits until the time that admit returns, and returns how long that was.
func (c *coldReads) pause(admit func(c *pacing.Controller, now time.Time) time.Time) time.Duration {
	c.mu.Lock()
	now := time.Now()
	pause := admit(&c.mu.controller, now).Sub(now)
	c.mu.Unlock()
	c.paused.Add(int64(pause))
	time.Sleep(pause)
	return pause
}

// readAt is trackedFile.ReadAt with pacing. cold is set if any of the bytes came from the disk.
func (c *coldReads) readAt(s *logSegment, h *handle, p []byte, off int64, how *Read) (done int, cold bool, err error) {
	end := off + int64(len(p))
	prefetchedTo := how.Reader.takePrefetched(s, off, end)
	for look := len(p); done < len(p); look = coldPieceBytes { // try all of it first
		rest, at := p[done:], off+int64(done)
		n := 0
		if at >= prefetchedTo {
			n = h.ReadCached(rest[:min(len(rest), look)], at)
		}
		if n == 0 && look <= coldPieceBytes {
			cold = true
			s.noteFromDisk(end)
			n, err = c.piece(h, rest, at, how)
			c.bytes.Add(int64(n))
			if err != nil {
				return done + n, cold, err
			}
		}
		done += n
	}
	if cold && how.Reader != nil {
		how.Reader.prefetch(s, h, end, int64(len(p)), prefetchedTo)
	}
	return done, cold, nil
}

// piece reads p from the disk. If it is paced, it reads only one piece, and then pauses.
func (c *coldReads) piece(h *handle, p []byte, off int64, how *Read) (int, error) {
	if !c.paces(how.Urgent) {
		return h.ReadAt(p, off)
	}
	began := time.Now()
	n, err := h.ReadAt(p[:min(len(p), how.Reader.pieceBytes())], off)
	took := time.Since(began)
	if how.Sequential {
		evictBehind(h, off, int64(n))
	}
	if how.Reader != nil {
		how.Reader.pauseAfterRead(c, n)
	} else {
		c.pauseBriefly(n, took)
	}
	return n, err
}

// pauseBriefly pauses after a piece that is not for a ColdReader. Which partitions its reader needs is not known, so
// its floor is that for all of the disk's.
func (c *coldReads) pauseBriefly(bytes int, took time.Duration) {
	longest := min(briefPauseFactor*took, briefPauseMax, pacing.TimeAtFloor(bytes, c.appended.bytesPerSecond())-took)
	c.pause(func(c *pacing.Controller, now time.Time) time.Time { return c.Admit(now, bytes, now.Add(longest)) })
}

// evictBehind evicts n bytes from the page cache, coldKeptBytes behind the position that was just read.
func evictBehind(h *handle, off, n int64) {
	from, to := (off-coldKeptBytes)&^(coldEvictUnit-1), (off+n-coldKeptBytes)&^(coldEvictUnit-1)
	if from = max(from, 0); from < to {
		h.Evict(from, to-from)
	}
}
