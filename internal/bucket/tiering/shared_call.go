package tiering

import (
	"context"
	"sync/atomic"
	"time"
)

// sharedCallTimeout limits a run of a sharedCall, so that a request that hangs does not block all later callers.
const sharedCallTimeout = 30 * time.Second

// sharedCall runs a function for concurrent callers, one run at a time. Unlike with singleflight, each caller gets the
// result of a run that began after its call.
type sharedCall struct {
	run   func(context.Context) error
	begun atomic.Int64  // the number of runs
	lock  chan struct{} // a cancellable mutex, which guards the rest

	finished int64 // the number of the run that returned err
	err      error
}

func (s *sharedCall) init(run func(context.Context) error) {
	s.run = run
	s.lock = make(chan struct{}, 1)
}

func (s *sharedCall) do(ctx context.Context) error {
	before := s.begun.Load()
	select {
	case s.lock <- struct{}{}:
		defer func() { <-s.lock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if s.finished > before {
		return s.err
	}
	number := s.begun.Add(1)
	limited, cancel := context.WithTimeout(ctx, sharedCallTimeout)
	defer cancel()
	err := s.run(limited)
	if ctx.Err() == nil { // one caller's cancellation is no result for the others
		s.finished, s.err = number, err
	}
	return err
}
