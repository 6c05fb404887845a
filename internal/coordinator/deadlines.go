package coordinator

import (
	"container/heap"
	"iter"
	"maps"
	"time"

	"github.com/chronik/chronik/internal/platform/timeout"
)

// Deadlines is a priority queue of times by key, for a Machine's Deadline and Tick. The zero value is empty.
type Deadlines[K comparable] struct {
	heap  deadlineHeap[K]
	byKey map[K]*deadline[K]
}

type deadline[K comparable] struct {
	key   K
	wait  timeout.Timeout
	index int // in the heap
}

// Set sets or moves the deadline of key.
func (d *Deadlines[K]) Set(key K, at time.Time) { d.set(key, timeout.At(at)) }

// SetTimeout is Set for a deadline that a client has to meet. A pause of this process does not make it pass; see package timeout.
func (d *Deadlines[K]) SetTimeout(key K, since time.Time, length time.Duration) {
	d.set(key, timeout.Start(since, length))
}

func (d *Deadlines[K]) set(key K, wait timeout.Timeout) {
	if known := d.byKey[key]; known != nil {
		known.wait = wait
		heap.Fix(&d.heap, known.index)
		return
	}
	if d.byKey == nil {
		d.byKey = make(map[K]*deadline[K])
	}
	added := &deadline[K]{key: key, wait: wait}
	d.byKey[key] = added
	heap.Push(&d.heap, added)
}

// Cancel removes the deadline of key, if it has one.
func (d *Deadlines[K]) Cancel(key K) {
	if known := d.byKey[key]; known != nil {
		heap.Remove(&d.heap, known.index)
		delete(d.byKey, key)
	}
}

// Keys yields the keys that have a deadline, in no order. It is for checks of a Machine's invariants.
func (d *Deadlines[K]) Keys() iter.Seq[K] { return maps.Keys(d.byKey) }

// First returns when TryPop has to be called next; false if there is no deadline.
func (d *Deadlines[K]) First() (time.Time, bool) {
	if len(d.heap) == 0 {
		return time.Time{}, false
	}
	return d.heap[0].wait.Due(), true
}

// TryPop removes the first deadline and returns its key, if it is due.
func (d *Deadlines[K]) TryPop(now time.Time) (key K, ok bool) {
	if len(d.heap) == 0 {
		return key, false
	}
	if !d.heap[0].wait.Expired(now) {
		heap.Fix(&d.heap, 0) // the second half of a timeout may have begun
		return key, false
	}
	key = d.heap[0].key
	d.Cancel(key)
	return key, true
}

// deadlineHeap implements heap.Interface.
type deadlineHeap[K comparable] []*deadline[K]

func (h deadlineHeap[K]) Len() int           { return len(h) }
func (h deadlineHeap[K]) Less(i, j int) bool { return h[i].wait.Due().Before(h[j].wait.Due()) }
func (h deadlineHeap[K]) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *deadlineHeap[K]) Push(x any) {
	d := x.(*deadline[K])
	d.index = len(*h)
	*h = append(*h, d)
}

func (h *deadlineHeap[K]) Pop() any {
	last := len(*h) - 1
	d := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return d
}
