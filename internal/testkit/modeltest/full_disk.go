package modeltest

import (
	"sync"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// How full a node's disk is.
const (
	roomy       = iota
	onlyReserve // less is free than log.dir.reserve.bytes, if the scenario sets that
	exhausted   // appends, compaction and moves find no space
)

// refusalMax is how long a node may refuse records after its disk has space again.
const refusalMax = 12 * time.Second

// fillDisk fills a node's disk until the node is repaired.
func (w *world) fillDisk(a arguments) bool {
	n := w.markFaulty(a)
	w.quiesce() // a starting node replays its journal first: without any space it rightly refuses to start
	n.fullness.Store(int32(a["to"]))
	return n.process.Running()
}

// makeRoom ends fillDisk.
func (w *world) makeRoom(n *node) {
	if n.fullness.Swap(roomy) != roomy {
		w.roomyFrom = time.Now().Add(refusalMax)
		for _, e := range w.records {
			e.batch.offDisk = true // a full disk gives up what is copied
		}
	}
}

// reservedSpace has how far a process has reserved space in its files, by their names.
type reservedSpace struct{ ends sync.Map }

// note follows an operation, and reports whether it is a write into reserved space.
func (r *reservedSpace) note(op vfs.Op, full bool) (covered bool) {
	switch {
	case op.Kind == vfs.OpPreallocate && !full:
		r.ends.Store(op.Name, op.Offset+op.Size)
	case op.Kind == vfs.OpTruncate, op.Kind == vfs.OpCreate:
		r.ends.Delete(op.Name)
	case op.Kind == vfs.OpWrite:
		end, _ := r.ends.Load(op.Name)
		return end != nil && op.Offset+op.Size <= end.(int64)
	}
	return false
}

// refuseIfFull returns the error of an operation that finds no space, after a part of it if it is a write. Those that a node
// cannot give up succeed, as they do with its ballast: it would wait for space with its mutexes held, which stops virtual time.
func (w *world) refuseIfFull(n *node, disk vfs.FS, op vfs.Op, reserved *reservedSpace) error {
	full := n.fullness.Load() == exhausted
	if covered := reserved.note(op, full); covered || !full || !storage.MayFailOnFullDisk(op) && op.Kind != vfs.OpPreallocate {
		return nil
	}
	switch op.Kind {
	case vfs.OpWrite:
		if file, err := disk.Stat(op.Name); err == nil && op.Offset+op.Size <= file.Size {
			return nil // recovery writes batches again in their places, which it cannot give up
		}
		w.count(writeFindsNoSpace)
		return &vfs.ShortError{Bytes: int(op.Size / 2), Err: syscall.ENOSPC}
	case vfs.OpCreate, vfs.OpPreallocate:
		return syscall.ENOSPC
	default:
		return nil
	}
}
