package tuning

import (
	"math"
	"runtime"
	"testing"
	"time"
)

const mib = 1 << 20

func TestGarbageOfAnIntervalGathers(t *testing.T) {
	for _, c := range []struct {
		name            string
		allocated, live uint64
		elapsed         time.Duration
		want            int
	}{
		{"idle: Go's rule", 4 * mib, 4 * mib, time.Minute, 100},
		{"25 MiB a second, 5 MiB live", 5 * mib, 5 * mib, 200 * time.Millisecond, 500},
		{"more than there is room for", 100 * mib, 8 * mib, 100 * time.Millisecond, 800},
		{"Go's minimum grows with the percentage: little lives", 1 * mib, 0, 40 * time.Millisecond, 625},
		{"much lives: Go's rule leaves more room", 100 * mib, 500 * mib, time.Second, 100},
		{"two looks at once", 0, 4 * mib, 0, 100},
	} {
		t.Run(c.name, func(t *testing.T) {
			began := time.Now()
			before := heapSample{at: began, allocated: 7}
			after := heapSample{at: began.Add(c.elapsed), allocated: 7 + c.allocated, live: c.live}
			if got := percent(before, after, time.Second, 64*mib); got != c.want {
				t.Errorf("percent %d, want %d", got, c.want)
			}
		})
	}
}

// A process that allocates much collects less often than by Go's rule.
func TestPacedProcessCollectsLessOften(t *testing.T) {
	t.Setenv("GOGC", "")
	byGo := cyclesFor(400 * mib)
	defer PaceHeap(time.Second, 64*mib)()
	paced := cyclesFor(400 * mib)
	if paced > byGo/2 {
		t.Errorf("%d collections for 400 MiB, %d by Go's rule", paced, byGo)
	}
}

func TestNeededMemoryIsReportedAfterCollections(t *testing.T) {
	needed := make(chan int64, 1)
	defer AfterEachCollection(func() {
		select {
		case needed <- NeededBytes(math.MaxInt64):
		default:
		}
	})()
	await := func(is func(int64) bool) {
		for runtime.GC(); !is(<-needed); {
			runtime.GC()
		}
	}
	held := make([]byte, 100*mib)
	await(func(n int64) bool { return n > 100*mib })
	runtime.KeepAlive(held)
	await(func(n int64) bool { return n < 50*mib })
}

var sink []byte // has what is allocated reach the heap

func cyclesFor(bytes int) uint32 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range bytes / (16 << 10) {
		sink = make([]byte, 16<<10)
	}
	runtime.ReadMemStats(&after)
	return after.NumGC - before.NumGC
}
