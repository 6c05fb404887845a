package workload

import (
	"sync"
	"sync/atomic"
	"time"
)

// Feed is a steady load: it passes consecutive numbers to a function that produces them, until it is stopped.
type Feed struct {
	Stop  func() // stops the feed without waiting for it; may be called repeatedly
	ended chan struct{}
	count atomic.Int64
	err   error
}

// FeedSize is how many numbers a feed produces every feedInterval.
const FeedSize, feedInterval = 20, 50 * time.Millisecond

// StartFeed calls give in the background with consecutive ranges of numbers, starting at 1. An error stops the feed.
func StartFeed(give func(first, last int) error) *Feed {
	stop := make(chan struct{})
	f := &Feed{Stop: sync.OnceFunc(func() { close(stop) }), ended: make(chan struct{})}
	go func() {
		defer close(f.ended)
		again := time.NewTicker(feedInterval)
		defer again.Stop()
		for f.err == nil {
			select {
			case <-stop:
				return
			case <-again.C:
				given := int(f.count.Load())
				f.err = give(given+1, given+FeedSize)
				f.count.Add(FeedSize)
			}
		}
	}()
	return f
}

// Finish stops the feed and waits for it. It returns how many numbers were produced, and the first error.
func (f *Feed) Finish() (total int, err error) {
	f.Stop()
	<-f.ended
	return int(f.count.Load()), f.err
}

// FutureCount returns a count a little above the current one. A reader that reaches it has made progress since the call.
func (f *Feed) FutureCount() int { return int(f.count.Load()) + 5*FeedSize }
