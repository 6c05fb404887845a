package storage

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/log/pacing"
)

// diskLimit applies the remedy for a disk that has met a limit of bytes or of operations (pacing.Allowance).
type diskLimit struct {
	current atomic.Int32 // allowance.Remedy

	mu        sync.Mutex // a leaf
	allowance pacing.Allowance
}

func (l *diskLimit) remedy() pacing.Remedy { return pacing.Remedy(l.current.Load()) }

// committed records a commit of the journal or of a log, for which the disk took so long.
func (l *diskLimit) committed(took time.Duration, bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.allowance.Committed(time.Now(), took, bytes)
	l.current.Store(int32(l.allowance.Remedy()))
}

// spacing returns how far apart the journal's commits begin.
func (l *diskLimit) spacing() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.allowance.Distance(time.Now())
}

// awaitCommit waits until the journal's next commit may begin.
func (l *diskLimit) awaitCommit() {
	if l.remedy() != pacing.Spacing {
		return
	}
	l.mu.Lock()
	now := time.Now()
	pause := l.allowance.Begin(now).Sub(now)
	l.mu.Unlock()
	time.Sleep(pause)
}
