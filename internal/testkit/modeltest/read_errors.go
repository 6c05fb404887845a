package modeltest

import (
	"path/filepath"
	"strings"
	"syscall"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// wholeDisk stands for all files of a node.
const wholeDisk = "*"

// failReads makes each read of a file, or of wholeDisk, fail with EIO until the node is repaired.
func (w *world) failReads(n *node, path string) {
	n.harmed.Store(true)
	n.kafkas = nil
	n.process.unreadable.Store(&path)
}

// oldestSegment returns the path of a replica's first segment with records, or "" if it has none.
func (w *world) oldestSegment(n *node, p *partition) (found string) {
	w.quiesce()
	disk := n.process.watch.disk
	for _, dir := range logDirs(w.cluster["log-dirs"]) {
		walk(disk, filepath.Join(dir, p.String()), func(path string, _ vfs.Info) {
			if found == "" && strings.HasSuffix(path, ".log") && hasBatchAt(disk, path, 0) {
				found = path
			}
		})
	}
	return found
}

// failRead returns the error of an operation that reads an unreadable file. A new file of the same name is readable, as it would
// be on other sectors.
func (p *process) failRead(op vfs.Op) error {
	path := p.unreadable.Load()
	switch {
	case path == nil:
	case op.Kind == vfs.OpRead && (op.Name == *path || *path == wholeDisk):
		p.watch.world.count(readFails)
		p.readFailed.Store(true)
		p.mayStop.Store(*path == wholeDisk)
		return syscall.EIO
	case op.Kind == vfs.OpCreate && op.Name == *path, op.Kind == vfs.OpRename && op.NewName == *path:
		p.unreadable.CompareAndSwap(path, nil)
	}
	return nil
}
