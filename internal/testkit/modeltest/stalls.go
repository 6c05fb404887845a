package modeltest

import (
	"iter"
	"runtime/metrics"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// stallCheckInterval is in real time.
const stallCheckInterval = 2 * time.Millisecond

// stalls tells the syncs of a slow disk when virtual time has stopped. It does while a goroutine waits for a mutex, and a
// node holds some mutexes during a sync. That sync then has to end early, or the run would hang.
//
// Nothing in a stalled bubble runs, and channels cannot wake it from outside. A coroutine can be resumed, though, and runs in the
// bubble in which it was made. The runtime keeps count of that only if the caller is in a bubble too, so the watchdog has its own.
type stalls struct {
	resuming sync.Mutex
	resume   func() (struct{}, bool) // nil until enter

	mu      sync.Mutex
	stalled chan struct{} // closed and replaced at each stall
}

// watch starts the watchdog. It is called outside the run's bubble, and so is stop.
func (s *stalls) watch(t *testing.T) (stop func()) {
	ticker, done := time.NewTicker(stallCheckInterval), make(chan struct{})
	var watchdog sync.WaitGroup
	watchdog.Go(func() {
		synctest.Test(t, func(*testing.T) {
			go s.resumeAt(ticker.C, done)
			<-done // or this bubble would count as deadlocked while the coroutine runs
		})
	})
	return func() {
		ticker.Stop()
		close(done)
		watchdog.Wait()
	}
}

func (s *stalls) resumeAt(ticks <-chan time.Time, done <-chan struct{}) {
	for {
		select {
		case <-done:
			return
		case <-ticks:
		}
		s.resuming.Lock()
		if s.resume != nil {
			s.resume()
		}
		s.resuming.Unlock()
	}
}

// enter makes the coroutine. It is called in the run's bubble, and so is leave.
func (s *stalls) enter() (leave func()) {
	s.resuming.Lock()
	defer s.resuming.Unlock()
	s.stalled = make(chan struct{})
	resume, stop := iter.Pull(s.look)
	s.resume = resume
	return func() {
		s.resuming.Lock()
		defer s.resuming.Unlock()
		stop()
	}
}

// look is the coroutine. It takes it for a stall if time has not passed since its last turn, and no goroutine is ready to run.
// A wrong guess only makes a sync faster.
func (s *stalls) look(yield func(struct{}) bool) {
	runnable := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	for last := time.Now(); yield(struct{}{}); last = time.Now() {
		metrics.Read(runnable)
		if time.Now().Equal(last) && runnable[0].Value.Uint64() == 0 {
			s.mu.Lock()
			close(s.stalled)
			s.stalled = make(chan struct{})
			s.mu.Unlock()
		}
	}
}

// next returns a channel that is closed at the next stall.
func (s *stalls) next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stalled
}
