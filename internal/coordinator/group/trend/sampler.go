package trend

import (
	"context"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	sampleEvery = 30 * time.Second
	// sampleFor is how long sampling goes on after it was last wanted.
	sampleFor = 6 * time.Hour
)

// Sampler calls Measure periodically for some hours after each call of Want. It may be used concurrently.
type Sampler struct {
	Measure func(context.Context)

	running sync.WaitGroup
	mu      struct {
		sync.Mutex
		until  time.Time
		stop   context.CancelFunc // nil: there is no goroutine
		closed bool
	}
}

// Want starts sampling, or extends it.
func (s *Sampler) Want() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.until = time.Now().Add(sampleFor)
	if s.mu.stop == nil && !s.mu.closed {
		ctx, stop := context.WithCancel(context.Background())
		s.mu.stop = stop
		s.running.Go(func() { s.loop(ctx) })
	}
}

func (s *Sampler) loop(ctx context.Context) {
	for !s.maybeEnd() {
		if retry.Sleep(ctx, sampleEvery) != nil {
			return
		}
		s.Measure(ctx)
	}
}

func (s *Sampler) maybeEnd() (ended bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Now().Before(s.mu.until) {
		return false
	}
	s.mu.stop()
	s.mu.stop = nil
	return true
}

// Close stops sampling permanently, and waits for the goroutine.
func (s *Sampler) Close() {
	s.mu.Lock()
	s.mu.closed = true
	if s.mu.stop != nil {
		s.mu.stop()
	}
	s.mu.Unlock()
	s.running.Wait()
}
