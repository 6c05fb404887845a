package tuning

import (
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// Go's defaults: it collects when the heap has grown by goPercent of the live heap, but not below goMinimum bytes.
const (
	goPercent = 100
	goMinimum = 4 << 20
)

// PaceHeap tunes GOGC so that garbage is collected about once per interval, as long as at most room bytes of it
// accumulate. A process that allocates little keeps Go's default, and so its small heap. GOGC in the environment
// overrides PaceHeap; stop restores the default.
//
// Go collects when the heap has doubled since the last time. A broker keeps a few megabytes
// alive, so under load it would collect many times a second, and each time takes CPU
// time from requests.
func PaceHeap(interval time.Duration, room uint64) (stop func()) {
	if os.Getenv("GOGC") != "" {
		return func() {}
	}
	p := &pacer{interval: interval, room: room, percent: goPercent, last: sampleHeap()}
	stopPacing := AfterEachCollection(p.collected)
	return func() {
		stopPacing()
		debug.SetGCPercent(goPercent)
	}
}

type pacer struct {
	interval time.Duration
	room     uint64
	percent  int // in force
	last     heapSample
}

// heapSample is a sample of the runtime's heap counters.
type heapSample struct {
	at        time.Time
	allocated uint64 // since the process began
	live      uint64 // found by the last collection
}

func sampleHeap() heapSample {
	counts := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(counts)
	return heapSample{at: time.Now(), allocated: counts[0].Value.Uint64(), live: counts[1].Value.Uint64()}
}

func (p *pacer) collected() {
	l := sampleHeap()
	// A change stops all goroutines for a moment, so small ones are left out.
	if next := percent(p.last, l, p.interval, p.room); next < p.percent*3/4 || next > p.percent*5/4 {
		debug.SetGCPercent(next)
		p.percent = next
	}
	p.last = l
}

// percent returns the GOGC at which as much garbage accumulates as is allocated in one interval, at the rate between
// two samples.
func percent(before, after heapSample, interval time.Duration, room uint64) int {
	elapsed := max(after.at.Sub(before.at), time.Millisecond)
	garbage := float64(after.allocated-before.allocated) * float64(interval) / float64(elapsed)
	return max(goPercent, int(100*min(garbage, float64(room))/float64(max(after.live, goMinimum))))
}
