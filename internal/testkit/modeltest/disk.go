package modeltest

import (
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// logDirs returns the log directories of a node that has so many. The first is its data directory.
func logDirs(count int) []string { return []string{"/data", "/more"}[:count] }

// sizedFS reports a volume of another size, which is full only if the scenario has filled it. The journal's files are a share of
// the volume, so on a small one a few batches fill them.
type sizedFS struct {
	vfs.FS
	totalBytes uint64 // 0: as it is
	fullness   *atomic.Int32
}

func (f sizedFS) Usage(dir string) (vfs.Usage, error) {
	usage, err := f.FS.Usage(dir)
	if f.totalBytes > 0 {
		usage.TotalBytes = f.totalBytes
	}
	switch f.fullness.Load() {
	case onlyReserve:
		usage.FreeBytes = 32 << 10
	case exhausted:
		usage.FreeBytes = 0
	}
	return usage, err
}

func inJournal(path string) bool {
	return filepath.Base(path) == journal.Dir || filepath.Base(filepath.Dir(path)) == journal.Dir
}

// plannedFailure is an I/O error in one of a process's next changes of some kind. The process has to stop by itself then.
type plannedFailure struct {
	counts func(vfs.Op) bool
	left   atomic.Int64 // changes until the error
	power  bool         // the machine loses power once the process has stopped
	seed   uint64
	hit    vfs.Op // the operation that has failed
}

// failJournal plans an I/O error of a node's journal.
func (w *world) failJournal(a arguments) bool {
	p := w.markFaulty(a).process
	plan := &plannedFailure{counts: func(op vfs.Op) bool { return inJournal(op.Name) }, power: a["power"] == 1, seed: w.nextNumber()}
	plan.left.Store(int64(a["journal-operations"]))
	p.failing.Store(plan)
	return p.Running()
}

// failSyncs fails a sync of some file on every node, while a producer writes. The nodes start again without a reboot, so they can still
// read what their disks lack. Once the producer's retry is acknowledged, they lose power.
func (w *world) failSyncs(a arguments) bool {
	w.heal()
	for _, n := range w.members() {
		plan := &plannedFailure{counts: func(op vfs.Op) bool {
			chosen := a["segments"] == 0 && filepath.Base(op.Name) != ".disk-probe" || filepath.Ext(op.Name) == ".log" // the probe has no data
			return (op.Kind == vfs.OpSync || op.Kind == vfs.OpSyncData) && chosen
		}}
		plan.left.Store(int64(a["syncs"]))
		n.process.failing.Store(plan)
	}
	failed := false
	for writes := 0; writes <= a["syncs"] && !failed; writes++ {
		w.writeIdempotent(a)
		w.quiesce()
		failed = slices.ContainsFunc(w.members(), func(n *node) bool { return n.process.failed.Load() != nil })
	}
	w.heal()
	w.writeIdempotent(arguments{"partition": a["partition"], "producer": a["producer"]})
	return w.crashAll(arguments{"node": a["node"], "power": 1}) && failed
}

// injectFailure returns the planned error if an operation is the one that fails. A write that fails may be done in part.
func (p *process) injectFailure(op vfs.Op) error {
	plan := p.failing.Load()
	if plan == nil || !plan.counts(op) {
		return nil
	}
	if left := plan.left.Add(-1); left != 0 {
		return nil
	}
	plan.hit = op
	p.failed.Store(plan)
	switch {
	case op.Kind == vfs.OpWrite:
		p.watch.world.count(journalWriteFails)
		return &vfs.ShortError{Bytes: int(plan.seed%4) * 512, Err: syscall.EIO}
	case op.Kind == vfs.OpSyncData && inJournal(op.Name):
		p.watch.world.count(journalSyncFails)
	}
	return syscall.EIO
}

// awaitStopAfterFailure waits until a node whose disk has failed is down.
func (w *world) awaitStopAfterFailure(n *node) {
	if n.process.failed.Load() == nil || !n.process.Running() {
		return
	}
	select {
	case <-n.process.Ended():
	case <-time.After(healthyTimeout):
		w.fail(kindNode, "node %d goes on although its disk has failed in %+v", n.id, n.process.failed.Load().hit)
	}
}

// moveDir moves a node's replica of a partition to one of its log directories. Clients must not notice.
func (w *world) moveDir(a arguments) bool {
	p, dirs := w.partition(a), logDirs(w.cluster["log-dirs"])
	if p == nil || len(dirs) == 1 {
		return false
	}
	n, dir := w.node(a["node"]), dirs[a["dir"]%len(dirs)]
	resp, err := ask[*kmsg.AlterReplicaLogDirsResponse](w, n, 2, &kmsg.AlterReplicaLogDirsRequest{
		Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{
			Dir: dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: p.topic.name, Partitions: []int32{p.number}}},
		}},
	})
	if err == nil {
		err = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	}
	w.tracef("    %s at node %d to %s: %v", p, n.id, dir, err)
	return err == nil
}

// moveByHand ends a node, or all, and moves its partitions' directories to its other log directory, as an operator does with mv. With
// every=2 it moves every second one. The node stays down until it is repaired. It must then have all that it had, and report nothing.
func (w *world) moveByHand(a arguments) bool {
	dirs := logDirs(w.cluster["log-dirs"])
	if len(dirs) == 1 {
		return false
	}
	if a["stop"] == cleanStop {
		w.stop(a)
	}
	n := w.markFaulty(a)
	disk := w.takeDown(n, a["stop"], a["all"] == 1 && a["stop"] != cleanStop)
	places := map[string][]int{} // of each partition: the log directories that have it
	for i, dir := range dirs {
		entries, _ := disk.ReadDir(dir) // a node that has never started has none
		for _, e := range entries {
			if _, ok := storage.ParsePartitionDir(e.Name); ok && e.Name != storage.MetadataLogDir {
				places[e.Name] = append(places[e.Name], i)
			}
		}
	}
	moved := false
	for i, name := range slices.Sorted(maps.Keys(places)) {
		if at := places[name]; i%a["every"] == 0 && len(at) == 1 {
			from, to := dirs[at[0]], dirs[1-at[0]]
			err := errors.Join(disk.Rename(filepath.Join(from, name), filepath.Join(to, name)), disk.SyncDir(to), disk.SyncDir(from))
			w.tracef("    %s at node %d to %s: %v", name, n.id, to, err)
			moved = moved || err == nil
		}
	}
	w.restartCrashed()
	return moved
}
