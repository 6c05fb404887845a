package tuning

import (
	"runtime"
	"runtime/metrics"
	"sync"
)

// AfterEachCollection calls f after garbage collections, one call at a time. No call follows once stop has returned.
func AfterEachCollection(f func()) (stop func()) {
	w := &collectionWatch{f: f}
	w.await()
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.f = nil
	}
}

type collectionWatch struct {
	mu sync.Mutex
	f  func() // nil: stopped
}

// await has the runtime call collected after the next collection: it finds an object that nobody refers to.
func (w *collectionWatch) await() {
	type unreferenced struct{ _ *byte } // without a pointer it could share its memory, and live on
	runtime.AddCleanup(new(unreferenced), (*collectionWatch).collected, w)
}

func (w *collectionWatch) collected() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.f != nil {
		w.await()
		w.f()
	}
}

// NeededBytes returns the memory that the runtime cannot do without, by the last collection: the live heap, stacks and its own
// structures. Unless the runtime's limit is within availableBytes, it lets the heap double, which then counts too.
func NeededBytes(availableBytes int64) int64 {
	samples := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/gomemlimit:bytes"}, {Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/unused:bytes"},
		{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(samples)
	value := func(s metrics.Sample) int64 { return int64(s.Value.Uint64()) }
	live, limit, needed := value(samples[0]), value(samples[1]), value(samples[2])
	for _, heap := range samples[3:] {
		needed -= value(heap)
	}
	if limit > availableBytes {
		needed += live
	}
	return needed + live
}
