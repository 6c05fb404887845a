package interop

import (
	"sync"
	"sync/atomic"
	"time"
)

// feed passes consecutive numbers to a function at a steady rate, until it is ended.
type feed struct {
	stop   func()
	ended  chan struct{}
	given  atomic.Int64
	failed error
}

// feedSize numbers are given at a time, every feedInterval.
const feedSize, feedInterval = 20, 50 * time.Millisecond

func startFeed(give func(first, last int) error) *feed {
	stop := make(chan struct{})
	f := &feed{stop: sync.OnceFunc(func() { close(stop) }), ended: make(chan struct{})}
	go func() {
		defer close(f.ended)
		again := time.NewTicker(feedInterval)
		defer again.Stop()
		for f.failed == nil {
			select {
			case <-stop:
				return
			case <-again.C:
				given := int(f.given.Load())
				f.failed = give(given+1, given+feedSize)
				f.given.Add(feedSize)
			}
		}
	}()
	return f
}

// end returns how many numbers were given.
func (f *feed) end() (total int, err error) {
	f.stop()
	<-f.ended
	return int(f.given.Load()), f.failed
}

// later returns a count that only future numbers reach.
func (f *feed) later() int { return int(f.given.Load()) + 5*feedSize }
