package storage

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// Reading from the disk competes with the syncs that producers wait for, and the system prefers
// readers: it reads megabytes ahead, and Linux's mq-deadline makes writes wait for reads. One
// consumer that reads 10 GiB makes twelve callers wait for 18 ms each, instead of 1.3 ms.
//
// So the system reads only what is asked for. While logs are being committed, readers take turns,
// with a piece at a time, and then leave the disk alone for three times as long as the read took.
//
// The processors matter too: some megabytes that are sent and received at once keep two of them
// busy for milliseconds. So records from the disk are also sent in pieces, with pauses. And on a
// virtual machine, a page that is used for the first time costs more than the reading. So what a
// reader has left behind is dropped from memory, and its pages are used again (docs/adr/0021).
const (
	coldPause = 3
	// coldPieceBytes is the size of a piece. It keeps a disk busy for a fraction of a
	// millisecond.
	coldPieceBytes = 256 << 10
	// coldYield is how long after a commit another one is expected.
	coldYield = 20 * time.Millisecond
	// coldPauseMax limits the pause after a piece, whose read may have waited for others.
	coldPauseMax = 5 * time.Millisecond
	// coldKeptBytes is how much the page cache keeps behind a reader in a segment, for others
	// that read the same.
	coldKeptBytes = 32 << 20
	// coldForgetUnit is a multiple of every system's page size.
	coldForgetUnit = 64 << 10
	// coldSendPause, divided by the number of processors, is the pause between pieces that are
	// sent. With many processors there is always one for others.
	coldSendPause = 6 * time.Millisecond
)

// coldReads has the state of one disk.
type coldReads struct {
	turn       sync.Mutex   // held while reading, if there are commits
	committing atomic.Int64 // how many commits wait for the disk
	committed  atomic.Int64 // when one last ended; Unix nanoseconds
}

func (c *coldReads) beginCommit() { c.committing.Add(1) }

func (c *coldReads) endCommit() {
	c.committed.Store(time.Now().UnixNano())
	c.committing.Add(-1)
}

// yields reports whether a commit waits for the disk, or is about to. A commit that has waited
// for long counts most.
func (c *coldReads) yields() bool {
	return c.committing.Load() > 0 || time.Duration(time.Now().UnixNano()-c.committed.Load()) < coldYield
}

// giveWay pauses if a commit waits for the disk, or is about to.
func (c *coldReads) giveWay() {
	if c.yields() {
		time.Sleep(coldSendPause / time.Duration(runtime.GOMAXPROCS(0)))
	}
}

// readAt is segmentReader.ReadAt with commits first. cold is set if some of it came from the
// disk. A reader on its way to the log's end leaves only the last pages in memory.
func (c *coldReads) readAt(s *segment, h *handle, p []byte, off int64, how *Read) (done int, cold bool, err error) {
	for look := len(p); done < len(p); look = coldPieceBytes { // try all of it first
		rest, at := p[done:], off+int64(done)
		n := h.ReadCached(rest[:min(len(rest), look)], at)
		if n == 0 && look <= coldPieceBytes {
			cold = true
			s.noteFromDisk(off + int64(len(p)))
			if n, err = c.piece(h, rest, at, how); err != nil {
				return done + n, cold, err
			}
		}
		done += n
	}
	return done, cold, nil
}

// piece reads some of p, or all of it.
func (c *coldReads) piece(h *handle, p []byte, off int64, how *Read) (int, error) {
	if how.Hurries || !c.yields() {
		return h.ReadAt(p, off)
	}
	c.turn.Lock()
	defer c.turn.Unlock()
	began := time.Now()
	n, err := h.ReadAt(p[:min(len(p), coldPieceBytes)], off)
	if c.yields() {
		pause := min(coldPause*time.Since(began), coldPauseMax)
		if how.Passes {
			forgetBehind(h, off, int64(n))
		}
		time.Sleep(pause)
	}
	return n, err
}

// forgetBehind drops from memory what a reader has left behind, as much as it has just read.
func forgetBehind(h *handle, off, n int64) {
	from, to := (off-coldKeptBytes)&^(coldForgetUnit-1), (off+n-coldKeptBytes)&^(coldForgetUnit-1)
	if from = max(from, 0); from < to {
		h.Forget(from, to-from)
	}
}
