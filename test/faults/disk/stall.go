//go:build linux

package disk

import (
	"sync"
	"time"
)

// Slowness says how a disk delays its fsyncs.
type Slowness struct {
	// Each is how long a slow fsync takes.
	Each time.Duration
	// Spared is how many fsyncs come before each slow one. They take no time of their own, as on a throttled volume.
	Spared int64
}

// stall delays a disk's fsyncs for a while. It ends by itself, because whoever would end it may be waiting for the disk.
type stall struct {
	mu sync.Mutex
	Slowness
	syncs   int64
	end     time.Time
	busy    time.Time // when the last fsync in the queue is done
	delayed int64
}

// Stall makes the disk serve one fsync at a time for the given length of time. If one fsync takes the whole
// length, the disk hangs. At the end all waiting fsyncs complete. A later call may bring that end forward.
func (d *Disk) Stall(slow Slowness, length time.Duration) {
	s := &d.faults.stall
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Slowness, s.end = slow, time.Now().Add(length)
	if s.busy.After(s.end) {
		s.busy = s.end
	}
}

// wait blocks an fsync until it has had its turn. Like a real one, it cannot be interrupted.
func (s *stall) wait() {
	const lookEvery = 50 * time.Millisecond
	now := time.Now()
	for done := now.Add(s.enqueue(now)); now.Before(done) && s.lastsAt(now); now = time.Now() {
		time.Sleep(min(done.Sub(now), lookEvery))
	}
}

func (s *stall) lastsAt(now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return now.Before(s.end)
}

// enqueue returns how long an fsync that begins now takes.
func (s *stall) enqueue(now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !now.Before(s.end) {
		return 0
	}
	takes := max(s.busy.Sub(now), 0)
	s.syncs++
	if s.syncs%(s.Spared+1) == 0 {
		takes += s.Each
		s.delayed++
	}
	takes = min(takes, s.end.Sub(now))
	s.busy = now.Add(takes)
	return takes
}

func (s *stall) count() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.delayed
}
