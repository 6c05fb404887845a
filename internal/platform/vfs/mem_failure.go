package vfs

import (
	"bytes"
	"syscall"
)

// A sync that NewFaulty fails does to a Mem what a failed write does on Linux. The bytes that it had to write stay readable, and count as
// clean: no later sync writes them, unless their sector is written again. So a power loss or DropCache takes them, however much later.

// failingSync is a file or a volume of a Mem.
type failingSync interface {
	// failSync loses what a sync would have written. The caller reports the error.
	failSync()
}

// failSync tells a file or a volume that its sync has failed, and returns the error. A call that is refused has lost nothing.
func failSync(target any, err error) error {
	if f, ok := target.(failingSync); ok && !IsRefused(err) {
		f.failSync()
	}
	return err
}

// failures counts the failed writes of a file, or of all files, like Linux's errseq_t. A sync reports a failure once to each opener who was
// there before it was first reported.
type failures struct{ count, reported int }

// report returns an error if there were failures that an opener does not know of.
func (f *failures) report(known *int) error {
	if *known == f.count {
		return nil
	}
	*known, f.reported = f.count, f.count
	return syscall.EIO
}

func (f *memFile) failSync() {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	f.m.loseWritesLocked(f.n)
	_ = f.n.failures.report(&f.knownFailures) // the caller has an error of its own
}

func (v *memVolume) failSync() {
	v.m.mu.Lock()
	defer v.m.mu.Unlock()
	v.m.root.eachFile(v.m.loseWritesLocked)
	_ = v.m.failures.report(&v.knownFailures) // likewise
}

// loseWritesLocked leaves of a file's pending operations only their effect on its length.
func (m *memDisk) loseWritesLocked(n *inode) {
	var lengths []contentOp
	length, lost := int64(len(n.durable)), false
	for _, o := range n.pending {
		if end := o.offset + int64(len(o.data)); o.data == nil || end > length {
			length, lengths = end, append(lengths, contentOp{offset: end})
		}
		lost = lost || o.data != nil
	}
	if lost {
		n.pending = lengths
		n.failures.count++
		m.failures.count++
	}
}

// DropCache evicts all clean pages, so that files no longer show what a failed sync has lost.
func (m *Mem) DropCache() {
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	m.disk.root.eachFile(func(n *inode) {
		n.data = bytes.Clone(n.durable)
		for i := range n.pending {
			n.data = n.pending[i].apply(n.data)
		}
	})
}
