package storage

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/log/pacing"
)

// commitSpacing keeps the commits of a disk within its allowance of operations, if it has met one (pacing.Allowance). Then busy logs
// use the journal too, and the journal's commits keep a distance.
type commitSpacing struct {
	distance atomic.Int64 // allowance.Spacing

	mu        sync.Mutex // a leaf
	allowance pacing.Allowance
}

// atLimit reports whether the disk is at its limit.
func (s *commitSpacing) atLimit() bool { return s.distance.Load() > 0 }

// committed records a commit, of the journal or of a log, for which the disk took so long.
func (s *commitSpacing) committed(took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.allowance.Committed(time.Now(), took)
	s.distance.Store(int64(s.allowance.Spacing()))
}

// await waits until the journal's next commit may begin.
func (s *commitSpacing) await() {
	if !s.atLimit() {
		return
	}
	s.mu.Lock()
	now := time.Now()
	pause := s.allowance.Begin(now).Sub(now)
	s.mu.Unlock()
	time.Sleep(pause)
}
