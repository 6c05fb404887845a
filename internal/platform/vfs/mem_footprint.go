package vfs

// Footprint is what the files of a Mem take. A file that has lost its name is left out, even if it is still open.
type Footprint struct {
	Files, Open int   // Files includes directories
	Bytes       int64 // the sum of the lengths
	// HeapBytes is the memory that holds the contents, once all is synced. A test that measures the heap of a node subtracts it.
	HeapBytes int64
}

// Footprint measures a directory with all that is below it. One that does not exist takes nothing.
func (m *Mem) Footprint(dir string) (f Footprint) {
	m.disk.mu.RLock()
	defer m.disk.mu.RUnlock()
	if n, err := m.disk.walkLocked(split(dir)); err == nil {
		f.add(n)
	}
	return f
}

func (f *Footprint) add(n *inode) {
	f.Files++
	f.Open += int(n.opened.Load())
	f.Bytes += int64(len(n.data))
	f.HeapBytes += int64(cap(n.data) + cap(n.durable))
	for _, child := range n.entries {
		f.add(child)
	}
}
