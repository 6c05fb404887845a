package partition

// Watch waits for something new in any of several partitions, for a long-polling fetch. Signals
// coalesce: after one, look at all partitions again.
type Watch struct {
	signal chan struct{} // capacity 1
}

// NewWatch returns a watch that is registered with no partition.
func NewWatch() *Watch { return &Watch{signal: make(chan struct{}, 1)} }

// C returns a channel that receives after a watched partition has changed: its high watermark,
// log start or role, or it has failed.
func (w *Watch) C() <-chan struct{} { return w.signal }

// Notify signals the watch. It never blocks.
func (w *Watch) Notify() {
	select {
	case w.signal <- struct{}{}:
	default:
	}
}

// Watch signals changes to w until Unwatch.
func (p *Partition) Watch(w *Watch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.watches == nil {
		p.mu.watches = make(map[*Watch]struct{})
	}
	p.mu.watches[w] = struct{}{}
}

// Unwatch ends Watch.
func (p *Partition) Unwatch(w *Watch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.mu.watches, w)
}

func (p *Partition) notifyLocked() {
	for w := range p.mu.watches {
		w.Notify()
	}
}
