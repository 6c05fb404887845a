package modeltest

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// Values of lost, beside 0: what an accident takes from a source whose mirror has copied everything.
const (
	lostPartition = 1 + iota // the node with its only replica comes back with an empty disk
	lostWrites               // all nodes come back with a snapshot of their disks
	lostCluster              // all nodes come back with empty disks
	lostTopic                // somebody deletes it
)

// losesSourceDisk reports whether a mirror's source may get an empty disk, whose node has to join its cluster again.
func (s Scenario) losesSourceDisk() bool {
	return slices.ContainsFunc(s.steps, func(s step) bool {
		return (s.operation.name == "lose-source" || s.operation.name == "failover") && s.args["lost"] == lostPartition
	})
}

// loseSource has an accident at the source, whose producers go on. The standby has to halt and keep its copy. The operator
// then decides for the source.
func (w *world) loseSource(a arguments) bool {
	p := w.partition(a)
	if p == nil || !w.following() || w.store != nil {
		return false
	}
	kept, start, end := w.haveAccident(a, p)
	p.loseFrom(kept, end)
	p.start, p.checked, p.epoch = start, min(p.checked, end), 0
	for _, g := range w.groups {
		for _, c := range g.commits[p] {
			c.lowered = c.lowered || c.after > end
		}
	}
	for _, producer := range w.producers {
		producer.abandon()
	}
	for range a["written"] {
		w.write(arguments{"partition": a["partition"], "acks": -1})
	}
	w.stabilize()
	w.checkKeptCopy(p)
	w.catchUp()
	return true
}

// loseSourceForGood is like loseSource, but the operator is about to fail over. So the model stays with the copy.
func (w *world) loseSourceForGood(a arguments, p *partition) {
	w.haveAccident(a, p)
	if a["lost"] == lostCluster {
		w.mirror.replaced = true
	} else if a["lost"] != lostTopic && !p.expires() { // a source that has deleted all that it loses may be followed
		for range a["written"] {
			w.try(func() error { return w.atAnyLeader(p, func(l leader) error { return w.writeInVain(l, p) }) })
		}
	}
	w.repairLink(nil)
	time.Sleep(a.duration("busy-ms")) // the mirror may or may not have noticed
	if a["busy-ms"] > 1000 && a["lost"] < lostCluster {
		w.checkKeptCopy(p)
	}
	for _, other := range w.partitions() {
		other.topic.covered = other.topic.covered && other.topic != p.topic && a["lost"] != lostCluster
	}
	p.diverged = true
}

// haveAccident lets the mirror copy everything, and has the source lose some of it. It returns how many of a partition's
// batches the source has kept, and its bounds there.
func (w *world) haveAccident(a arguments, p *partition) (kept int, start, end int64) {
	w.commitTransactions()
	at, only, lost := placement{topic: p.topic.name}, w.node(a["node"]), a["lost"]
	at.Partition, at.Replicas = p.number, w.replicas(only.id, 1)
	if lost == lostPartition && !w.isolateReplica(at, only) {
		lost = lostWrites
	}
	var snapshots []*vfs.Mem
	if lost == lostWrites {
		v := w.examine(p)
		kept, start, end = len(p.batches), v.start, v.end
		w.quiesce()
		for _, n := range w.members() {
			snapshots = append(snapshots, n.process.disk.Clone())
		}
	}
	w.write(arguments{"partition": a["partition"], "records": 2, "key": lostKey, "acks": -1})
	w.awaitSafeCopy()
	if a["cut-link"] == 1 {
		w.cutLink(nil)
	}
	w.calm = false
	w.count(sourceLosesRecords)
	switch lost {
	case lostPartition:
		w.takeDown(only, kill, false)
		w.putDisk(only, w.newDisk(), diskReplaced)
		w.repair(only)
		w.forceLeader(at, only, p.epoch)
	case lostWrites:
		w.takeDown(only, kill, true)
		for i, n := range w.members() {
			w.putDisk(n, snapshots[i], diskOutdated)
		}
		for _, other := range w.partitions() {
			other.start, other.epoch = min(other.start, start), 0 // retention has to delete its records again
			clear(other.epochEnds)
		}
	case lostCluster:
		w.destroyDisks()
	case lostTopic:
		w.must("delete "+p.topic.name, func() error { return w.deleteByID(p.topic.id) })
	}
	w.heal()
	w.awaitInSync()
	return kept, start, end
}

// isolateReplica leaves a partition with one replica. It reports whether that node's disk has the only replica of nothing else.
func (w *world) isolateReplica(at placement, n *node) bool {
	w.lead([]placement{at})
	others := slices.DeleteFunc(placements(w.stabilize()), at.same)
	return !slices.ContainsFunc(others, n.hasAlone) && !slices.ContainsFunc(w.deleted[:], func(t *topic) bool { return t != nil })
}

// checkKeptCopy repairs the link to a source that has lost records. If the standby still had some of them, it has to halt and
// keep them all, and verify must not call it equal.
func (w *world) checkKeptCopy(p *partition) {
	lost := p.copiedLog
	w.repairLink(nil)
	if lost.end <= lost.start || p.expires() {
		return
	}
	w.expect(kindMirror, func() error { return w.halted(p) })
	var now rawLog
	w.onStandby(func() { now = w.mustReadLog(p) })
	if now.end != lost.end || now.start > lost.start {
		w.fail(kindMirror, "the copy of %s had %d to %d, and has %d to %d since the source has lost records",
			p, lost.start, lost.end, now.start, now.end)
	}
	for _, e := range w.recordsOf(p, lost) {
		if !p.compacted() && !slices.Contains(w.recordsOf(p, now), e) {
			w.fail(kindMirror, "the copy of %s has lost %s along with the source", p, e)
		}
	}
	w.checkNotEqual(p, "the source has lost records", func() bool { return true })
}
