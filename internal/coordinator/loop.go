package coordinator

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
)

// A shard whose log cannot be read retries with exponential backoff.
const (
	reloadBackoffMin = 100 * time.Millisecond
	reloadBackoffMax = 30 * time.Second
)

// loop is the shard's goroutine. It loads the log and then serves, again after each failure, until the node resigns
// or ctx ends.
func (s *shard[M]) loop(ctx context.Context) {
	defer context.AfterFunc(ctx, s.resign)()
	defer s.close()
	backoff := reloadBackoffMin
	for !s.resigned() {
		err := s.load()
		if err == nil {
			began := time.Now()
			s.serve()
			if time.Since(began) > reloadBackoffMax {
				backoff = reloadBackoffMin // this failure is unrelated to the last one
			}
		} else if !s.resigned() {
			s.mu.Lock()
			s.failLocked(err)
			s.mu.Unlock()
		}
		if retry.Sleep(s.elected, backoff) != nil {
			return
		}
		backoff = min(2*backoff, reloadBackoffMax)
		s.mu.Lock()
		s.becomeLocked(Loading)
		s.mu.Unlock()
	}
}

func (s *shard[M]) resigned() bool { return s.elected.Err() != nil }

func (s *shard[M]) close() {
	s.resign()
	s.mu.Lock()
	s.becomeLocked(Closed)
	s.mu.Unlock()
	s.effectRunners.Wait()
}

// serve runs queued events and ticks while the shard is active.
func (s *shard[M]) serve() {
	timer := time.NewTimer(0) // armed below
	defer timer.Stop()
	for {
		next, active := s.runDue()
		if !active {
			return
		}
		timer.Stop()
		var due <-chan time.Time
		if !next.IsZero() {
			timer.Reset(time.Until(next))
			due = timer.C
		}
		select {
		case <-due:
		case <-s.wake:
		case <-s.elected.Done():
			return
		}
	}
}

// runDue runs the queued events and at most one tick. It returns the next deadline, and whether the shard is still
// active.
func (s *shard[M]) runDue() (next time.Time, active bool) {
	s.lockToWrite()
	defer s.unlockAfterWrite()
	for s.mu.state == Active {
		event := s.dequeue()
		if event == nil {
			break
		}
		now := time.Now()
		s.applyLocked(event(s.mu.machine, now), Always, now)
	}
	if s.mu.state != Active {
		return time.Time{}, false
	}
	now := time.Now()
	s.mu.armed = time.Time{}
	if at, ok := s.mu.machine.Deadline(); ok && !at.After(now) {
		s.applyLocked(s.mu.machine.Tick(now), Always, now)
		if s.mu.state != Active {
			return time.Time{}, false
		}
	}
	if at, ok := s.mu.machine.Deadline(); ok {
		s.mu.armed = at
	}
	return s.mu.armed, true
}
