package partition

import "sync"

// Watch tells a fetch which of several partitions have changed: their high watermark, log start or role, a download or a
// compaction has ended, or they have failed. A partition reports one change for each call of Partition.Watch, so a watch that
// nobody looks at any more does not slow its partitions.
type Watch struct {
	signal chan struct{} // capacity 1

	mu      sync.Mutex // a leaf, taken with a partition's lock held
	changed []*Partition
}

// NewWatch returns a watch that is registered with no partition.
func NewWatch() *Watch { return &Watch{signal: make(chan struct{}, 1)} }

// C returns a channel that receives if there has been a change or a Notify since the last call of Changed.
func (w *Watch) C() <-chan struct{} { return w.signal }

// Notify signals the watch. It never blocks.
func (w *Watch) Notify() { signal(w.signal) }

// Changed returns the partitions that have reported a change since the last call. The result of that call may be
// passed as spare, to be reused.
func (w *Watch) Changed(spare []*Partition) []*Partition {
	select {
	case <-w.signal:
	default:
	}
	clear(spare)
	w.mu.Lock()
	defer w.mu.Unlock()
	changed := w.changed
	w.changed = spare[:0]
	return changed
}

// Watch has the partition report its next change to w. A reader calls it before it reads, or it could miss a change.
func (p *Partition) Watch(w *Watch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.watches == nil {
		p.mu.watches = make(map[*Watch]struct{})
	}
	p.mu.watches[w] = struct{}{}
}

// Unwatch undoes Watch.
func (p *Partition) Unwatch(w *Watch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.mu.watches, w)
}

func (p *Partition) notify() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.notifyLocked()
}

func (p *Partition) notifyLocked() {
	if len(p.mu.watches) == 0 {
		return
	}
	for w := range p.mu.watches {
		w.mu.Lock()
		w.changed = append(w.changed, p)
		w.mu.Unlock()
		w.Notify()
	}
	clear(p.mu.watches)
}

// Serving reports whether the node's lease lets it answer for all partitions. No Watch reports the end of that, or of a backing.
func (s *Set) Serving() bool { return s.options.Lease.Serving() }
