package modeltest

import (
	"slices"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// startCopies copies one node after the other while clients write, and starts a clone from those copies. It has to get in sync without
// a command, and to have each record that a copied replica had. With cold=1 each node is stopped for its copy.
func (w *world) startCopies(a arguments) bool {
	if w.store != nil || w.mirror != nil {
		return false
	}
	if w.damaged {
		w.check(nil)
	}
	all := placements(w.stabilize())
	c := w.copyDisks(nil)
	ends := map[*partition]int64{}
	members := w.members()
	for i := range members {
		at := (a["node"] - 1 + i) % len(members)
		n := members[at]
		w.trickle(arguments{"batches": 1, "pause-ms": 100}) // the pause is for the last follower
		for _, p := range w.partitions() {
			if slices.Contains(p.among(all).Replicas, int32(n.id)) {
				ends[p] = p.end
			}
		}
		c.disks[at], c.site.members()[at].olderCopy = w.copyDisk(n, a["cold"] == 1), true
	}
	defer c.end()
	w.onClone(c, func() {
		w.launchClone(c)
		w.awaitInSync()
		for _, p := range w.partitions() {
			w.checkCopied(p, ends[p])
		}
	})
	return true
}

func (w *world) copyDisk(n *node, cold bool) *vfs.Mem {
	if cold {
		w.stop(n.asTarget())
	}
	w.quiesce()
	disk := n.process.watch.disk.Clone()
	w.heal()
	w.awaitInSync()
	return disk
}

// checkCopied checks that a clone has a partition's committed records below an offset, and takes more.
func (w *world) checkCopied(p *partition, end int64) {
	w.must("write to the copy of "+p.String(), func() error {
		return w.atAnyLeader(p, func(l leader) error { return w.writeInVain(l, p) })
	})
	l := w.mustReadLog(p)
	has := w.recordsOf(p, l)
	for _, e := range p.entries() {
		replaced := p.compacted() && slices.ContainsFunc(has, func(later *entry) bool { // also by a write with acks=1
			return later.key == e.key && later.batch.txn == nil && later.batch.sent.After(e.batch.sent)
		})
		gone := replaced || p.cleanable(e) || e.offset < l.start && p.deletable(e, l.end)
		if e.committed() && e.offset < end && !gone && !slices.Contains(has, e) {
			w.report(kindLost, "a cluster that is started from copies lacks %s of %s", e, p)
		}
	}
}
