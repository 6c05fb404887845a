package modeltest

import (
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

// refuseIfFull returns the error of an operation that finds no space, after a part of it if it is a write. Those that a node
// cannot give up succeed, as they do with its ballast: it would wait for space with its mutexes held, which stops virtual time.
func (w *world) refuseIfFull(n *node, op vfs.Op) error {
	if n.fullness.Load() != exhausted || !storage.MayFailOnFullDisk(op) {
		return nil
	}
	switch op.Kind {
	case vfs.OpWrite:
		w.count(writeFindsNoSpace)
		return &vfs.ShortError{Bytes: int(op.Size / 2), Err: syscall.ENOSPC}
	case vfs.OpCreate, vfs.OpPreallocate:
		return syscall.ENOSPC
	default:
		return nil
	}
}
