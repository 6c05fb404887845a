package modeltest

import (
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Damage stays within the fault model: it hits one node while all replicas are in sync, and no other node is damaged before
// the next check. Nothing that was acknowledged may be lost then, and the check needs no operator.

// How a node ends before its disk is damaged.
const (
	cleanStop = iota
	kill
	powerLoss
)

// damage makes a file or a directory of a node missing, empty, shorter, wrong in a bit, or as it was at the node's last start. Of a
// node with the only replica of something, it hits only what can be derived.
//
// The node stays down until it is repaired, so that other operations meet its recovery. But a segment's damage may show only
// when it is read, and the loss of a file's end after a crash not at all. A second fault could then leave the damaged replica as
// the only one, so a check follows at once.
func (w *world) damage(a arguments) bool {
	n, alone := w.prepareDamage(a)
	part, how := a["part"], a["how"]
	if alone {
		part = derivedFiles
	}
	likeACrash := a["stop"] != cleanStop && (part == segments || part == metadataFiles || part == journalFiles && how != missing ||
		part != derivedFiles && how == outdated)
	disk := w.takeDown(n, a["stop"], a["all"] == 1)
	targets := listTargets(disk, n.earlier, logDirs(w.cluster["log-dirs"]), part, how)
	if len(targets) > 0 {
		path := targets[a["nth"]%len(targets)]
		w.tracef("    node %d: %s is %s", n.id, path, damageNames()[how])
		if err := spoil(disk, n.earlier, path, how, w.nextNumber()); err != nil {
			w.fail(kindNode, "node %d: cannot damage %s: %v", n.id, path, err)
		}
		w.noteDamage(n, fileDamaged(how))
	}
	if likeACrash {
		w.restartWorstFirst(n)
	}
	w.restartOthers(n)
	if len(targets) > 0 && (likeACrash || part == segments) {
		w.check(nil)
		w.check(nil) // the first may have found the damage in its last turn
	}
	return len(targets) > 0
}

// replaceDisk gives a node an empty disk, with old=1 a copy of its own from its last start, or with old=2 a snapshot of the running node.
func (w *world) replaceDisk(a arguments) bool {
	n, alone := w.prepareDamage(a)
	if alone {
		return false
	}
	if a["old"] == 2 {
		n.earlier = n.process.disk.Clone()
		w.trickle(arguments{"batches": 1})
	}
	w.takeDown(n, a["stop"], a["all"] == 1)
	disk, situation := w.newDisk(), diskReplaced
	if a["old"] > 0 {
		disk, situation = n.earlier, diskOutdated
	}
	w.putDisk(n, disk, situation)
	if a["old"] == 2 {
		w.restartWorstFirst(n)
		return w.check(nil)
	}
	w.restartOthers(n)
	return true
}

// putDisk gives a node that is down another disk.
func (w *world) putDisk(n *node, disk *vfs.Mem, situation Situation) {
	// An old copy is empty too if the last start was the first after a restore.
	if len(w.controllers) == 0 && len(contentOf(disk, filepath.Join(logDirs(1)[0], datadir.MetaFile))) == 0 {
		// As if controller.quorum.voters named the node: it has to join, and must not found a cluster.
		n.config.Cluster.Bootstrap, n.config.Cluster.Agreement = false, true
	}
	n.process.mu.Lock()
	n.process.disk = disk
	n.process.mu.Unlock()
	w.noteDamage(n, situation)
}

// hasAlone reports whether the node has a partition's only replica.
func (n *node) hasAlone(p placement) bool { return slices.Equal(p.Replicas, []int32{int32(n.id)}) }

// prepareDamage gets all replicas in sync, and writes to all partitions. With behind=1 the next node misses those records for now.
// It returns the node, and whether that may have the only complete replica of a partition.
func (w *world) prepareDamage(a arguments) (n *node, alone bool) {
	if w.damaged {
		w.check(nil)
	}
	n = w.target(a)
	if n.earlier == nil {
		w.stop(a)
	}
	w.heal()
	w.outwaitMoves()
	alone = slices.ContainsFunc(w.deleted[:], func(t *topic) bool { return t != nil && !t.replicated }) || len(w.nodes) == 1 ||
		slices.ContainsFunc(placements(w.awaitInSync()), n.hasAlone)
	alone = alone && !isController(n.id)
	if a["behind"] == 1 {
		behind := w.next(n).asTarget()
		behind["ms"] = 150
		w.slow(behind)
	}
	w.trickle(arguments{"batches": 1})
	return n, alone
}

// takeDown ends a node's process, or all at once, and returns that node's disk.
func (w *world) takeDown(n *node, stop int, all bool) *vfs.Mem {
	victims := []*node{n}
	if all {
		victims = w.members()
	}
	w.endProcesses(victims, stop)
	w.calm = false
	if !slices.Contains(w.faulty, n) {
		w.faulty = append(w.faulty, n)
	}
	n.process.mu.Lock()
	defer n.process.mu.Unlock()
	return n.process.disk
}

// endProcesses ends the processes of some nodes at once, and waits for that.
func (w *world) endProcesses(victims []*node, stop int) {
	for _, v := range victims {
		if stop == cleanStop {
			v.process.Stop()
		} else {
			v.process.crash(stop == powerLoss, w.nextNumber())
		}
	}
	for _, v := range victims {
		select {
		case <-v.process.Ended():
		case <-time.After(healthyTimeout):
			w.fail(kindNode, "node %d does not stop within %s", v.id, healthyTimeout)
		}
	}
}

func (w *world) restartOthers(n *node) {
	for _, other := range w.members() {
		if other != n {
			w.repair(other)
		}
	}
}

func (w *world) noteDamage(n *node, s Situation) {
	w.damaged, n.kafkas = true, nil
	n.harmed.Store(true)
	w.count(s)
}

// restartWorstFirst starts a damaged node and the next one, which may be behind, and leaves them time for an election before it starts the
// others. The election of a broker needs the dedicated controllers too.
func (w *world) restartWorstFirst(n *node) {
	w.repair(n)
	w.repair(w.next(n))
	if !isController(n.id) {
		for _, c := range w.controllers {
			w.repair(c)
		}
	}
	time.Sleep(1500 * time.Millisecond)
	w.restartOthers(n)
}

// awaitVotes waits until all voters have their votes. One with an empty disk has to get its vote back by itself.
func (w *world) awaitVotes() {
	w.must("get all votes back", func() error {
		voters, err := w.voters()
		if err == nil && len(voters) != len(w.electorate()) {
			return fmt.Errorf("the voters are %v", voters)
		}
		return err
	})
}

// replicated reports whether each of a topic's partitions certainly has several replicas in sync.
func (w *world) replicated(t *topic) bool {
	resp, err := w.metadata(w.nodes[0])
	return w.calm && err == nil &&
		!slices.ContainsFunc(placements(resp.Topics), func(p placement) bool { return p.topic == t.name && len(p.ISR) < 2 })
}
