package modeltest

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A goroutine sleeps with a mutex that another wants from the first second on. Its sleep ends then, where it would hang.
func TestAStallEndsASleepUnderAMutex(t *testing.T) {
	var s stalls
	defer s.watch(t)()
	synctest.Test(t, func(t *testing.T) {
		defer s.enter()()
		var held sync.Mutex
		var wanted sync.WaitGroup
		began := time.Now()
		held.Lock()
		wanted.Go(func() {
			time.Sleep(time.Second)
			held.Lock()
			defer held.Unlock()
		})
		for time.Since(began) == 0 {
			select {
			case <-time.After(time.Hour):
			case <-s.next():
			}
		}
		held.Unlock()
		wanted.Wait()
		if took := time.Since(began); took != time.Second {
			t.Errorf("it has slept for %s", took)
		}
	})
}
