package sim

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// fault is a failure or an administrator's action that is injected at random times.
type fault struct {
	name   string
	inject func(c *cluster)
}

// faults is the list that a plan chooses from.
func faults() []fault {
	return []fault{
		{"kill", (*cluster).kill},
		{"kill-leader", (*cluster).killLeader},
		{"kill-controller", (*cluster).killController},
		{"kill-at-boundary", (*cluster).killAtBoundary},
		{"power-loss", (*cluster).losePower},
		{"power-loss-of-all", (*cluster).loseAllPower},
		{"clean-restart", (*cluster).cleanRestart},
		{"pause", (*cluster).pause},
		{"partition", (*cluster).isolate},
		{"one-way", (*cluster).blockOneWay},
		{"split", (*cluster).split},
		{"from-controller", (*cluster).cutFromController},
		{"controllers-away", (*cluster).cutControllers},
		{"broken-streams", (*cluster).breakStreams},
		{"empty-disk", (*cluster).emptyDisk},
		{"bit-rot", (*cluster).corruptBatch},
		{"sync-error", (*cluster).failSync},
		{"disk-full", (*cluster).fillDisk},
		{"slow-disk", (*cluster).slowDisk},
		{"min-insync", (*cluster).changeMinInsync},
		{"members", (*cluster).changeMembers},
		{"delete-records", (*cluster).deleteRecords},
		{"metadata-lag", (*cluster).lagSomeMetadata},
		{"clock-jump", (*cluster).jumpClock},
		{"hand-over", (*cluster).handOver},
		{"late-hand-over", (*cluster).handOverLate},
		{"slow-heir", (*cluster).slowSuccessor},
		{"kill-leader-and-empty", (*cluster).killLeaderAndEmpty},
		{"kill-leader-and-power", (*cluster).killLeaderAndPower},
		{"reassign", (*cluster).reassign},
		{"prefer-leaders", (*cluster).preferLeaders},
		{"there-and-back", (*cluster).moveThereAndBack},
		{"throttle", (*cluster).throttle},
		{"balance", (*cluster).balance},
		{"lose-in-sync", (*cluster).loseInSync},
		{"sever-leader", (*cluster).severLeader},
		{"power-loss-relaxed", (*cluster).losePowerRelaxed},
		{"allow-unclean", (*cluster).allowUnclean},
	}
}

// beginFaults turns on the plan's network faults, and injects its other faults until the fault phase ends.
func (c *cluster) beginFaults() {
	pl := c.plan
	c.net.loss, c.net.double, c.net.breaks = pl.loss, pl.double, pl.breaks
	c.net.stale, c.net.late, c.net.copies = pl.stale, pl.late, pl.copies
	if len(pl.faults) == 0 {
		return
	}
	var again func()
	again = func() {
		if c.healing || c.w.now >= pl.faultsEnd {
			return
		}
		f := pl.faults[c.w.rng.IntN(len(pl.faults))]
		c.stats.Faults++
		f.inject(c)
		c.w.after(c.w.between(pl.every/5, pl.every*2), again)
	}
	c.w.after(c.w.between(0, pl.every), again)
}

// heal ends all faults.
func (c *cluster) heal() {
	c.healing = true
	c.w.note(-1, "all faults end")
	c.net.loss, c.net.double, c.net.breaks, c.net.late, c.net.copies = 0, 0, 0, 0, 0
	clear(c.net.lag)
	clear(c.net.noController)
	c.slowReads = 0
	c.healThrottles()
	for i, n := range c.nodes {
		clear(c.net.blocked[i])
		c.crashAfter[i] = 0
		n.disk.failing, n.disk.full, n.disk.slow, n.disk.slowLog = false, false, 0, 0
		if n.paused {
			n.resume()
		}
		if p := n.process; p != nil && p.stop == running {
			p.leaving = false
		}
		c.w.after(c.w.between(0, 500*time.Millisecond), n.start)
	}
	for i := range c.topics {
		c.w.after(time.Second, func() { c.requestUncleanIfLost(i) })
	}
}

func (c *cluster) randomNode() *node { return c.nodes[c.w.rng.IntN(len(c.nodes))] }

// leaderNode is the node that leads a random partition, by the newest metadata.
func (c *cluster) leaderNode() *node {
	if part := c.partition(c.w.rng.IntN(len(c.topics))); part != nil && part.Leader != model.NoNode {
		return c.nodes[part.Leader]
	}
	return c.randomNode()
}

func (c *cluster) controllerNode() *node {
	for _, n := range c.nodes {
		if n.process != nil && n.process.machine.Leads() {
			return n
		}
	}
	return c.randomNode()
}

func (c *cluster) restartLater(n *node) {
	c.w.after(c.w.skewed(50*time.Millisecond, 4*time.Second), n.start)
}

func (c *cluster) killNode(n *node) {
	n.crash(killed, "kill -9")
	c.restartLater(n)
}

func (c *cluster) kill()           { c.killNode(c.randomNode()) }
func (c *cluster) killLeader()     { c.killNode(c.leaderNode()) }
func (c *cluster) killController() { c.killNode(c.controllerNode()) }

// killAtBoundary plans a crash at one of a node's next crash points, between two effects.
func (c *cluster) killAtBoundary() {
	n := c.leaderNode()
	if c.w.chance(0.5) {
		n = c.randomNode()
	}
	c.crashAfter[n.index] = 1 + c.w.rng.IntN(40)
}

// crashNow is the crash that killAtBoundary planned.
func (c *cluster) crashNow(n *node) {
	if c.mayLosePower(n) && c.w.chance(0.5) {
		n.crash(powerLoss, "power lost between two effects")
	} else {
		n.crash(killed, "kill -9 between two effects")
	}
	c.restartLater(n)
}

func (c *cluster) losePower() {
	n := c.randomNode()
	if !c.mayLosePower(n) {
		return
	}
	n.crash(powerLoss, "power lost")
	c.restartLater(n)
}

// loseAllPower cuts the power of all nodes at once.
func (c *cluster) loseAllPower() {
	if slices.Contains(c.relaxed, true) {
		return // such a topic would lose acknowledged records, as its settings allow
	}
	for _, n := range c.nodes {
		n.crash(powerLoss, "power lost everywhere")
		c.restartLater(n)
	}
}

// cleanRestart stops a node after it has handed its leaderships over, and starts it again.
func (c *cluster) cleanRestart() {
	c.askToStop(c.randomNode())
}

func (c *cluster) askToStop(n *node) {
	if n.process == nil {
		return
	}
	n.process.leaving = true
	c.w.note(n.index, "asked to stop")
	run := n.process
	c.w.after(c.w.between(time.Second, 4*time.Second), func() {
		if n.process == run { // the shutdown takes too long
			n.crash(killed, "kill -9 of a node that was stopping")
		}
		n.start()
	})
}

func (c *cluster) pause() {
	n := c.leaderNode()
	if c.w.chance(0.5) {
		n = c.randomNode()
	}
	if n.process == nil || n.paused {
		return
	}
	n.pause()
	c.w.after(c.w.skewed(100*time.Millisecond, 6*time.Second), func() {
		if n.paused {
			n.resume()
		}
	})
}

// block drops all messages in one direction between two nodes for a while.
func (c *cluster) block(from, to int, during time.Duration) {
	c.net.blocked[from][to] = true
	c.w.after(during, func() { c.net.blocked[from][to] = false })
}

func (c *cluster) blockBoth(a, b int, during time.Duration) {
	c.block(a, b, during)
	c.block(b, a, during)
}

func (c *cluster) isolate() {
	n := c.leaderNode()
	during := c.w.skewed(200*time.Millisecond, 6*time.Second)
	c.w.note(n.index, "cut off from all")
	for i := range c.nodes {
		if i != n.index {
			c.blockBoth(i, n.index, during)
		}
	}
}

func (c *cluster) blockOneWay() {
	from, to := c.randomNode().index, c.randomNode().index
	if from == to {
		return
	}
	c.w.note(from, "cannot reach node %d", int64(to))
	c.block(from, to, c.w.skewed(200*time.Millisecond, 6*time.Second))
}

// split divides the nodes in two.
func (c *cluster) split() {
	side := make([]bool, len(c.nodes))
	for i := range side {
		side[i] = c.w.chance(0.5)
	}
	during := c.w.skewed(200*time.Millisecond, 6*time.Second)
	c.w.note(-1, "the network is split")
	for i := range side {
		for k := range side {
			if side[i] != side[k] {
				c.block(i, k, during)
			}
		}
	}
}

func (c *cluster) cutFromController() {
	n, controller := c.leaderNode(), c.controllerNode()
	if n == controller {
		return
	}
	during := c.w.skewed(200*time.Millisecond, 6*time.Second)
	c.w.note(n.index, "cut off from the controller")
	c.blockBoth(n.index, controller.index, during)
}

func (c *cluster) breakStreams() {
	for i := range c.nodes {
		for k := range c.nodes {
			if c.w.chance(0.4) {
				c.net.breakStream(i, k)
			}
		}
	}
}

// emptyDisk replaces a node's disk as soon as the other replicas hold everything, trying for 1.5 seconds.
func (c *cluster) emptyDisk() {
	c.emptySoon(c.randomNode(), 15)
}

func (c *cluster) emptySoon(n *node, tries int) {
	if !c.toleratesDiskLoss(n) {
		if tries > 0 && !c.healing {
			c.w.after(100*time.Millisecond, func() { c.emptySoon(n, tries-1) })
		}
		return
	}
	n.crash(killed, "its disk dies")
	n.empty()
	c.restartLater(n)
}

// emptyWhenSafe keeps a node with a corrupt disk down until the other replicas hold everything, and then restarts it
// with an empty disk.
func (c *cluster) emptyWhenSafe(n *node) {
	n.awaitsNewDisk = true
	if c.toleratesDiskLoss(n) {
		n.empty()
		c.restartLater(n)
		return
	}
	c.w.after(200*time.Millisecond, func() { c.emptyWhenSafe(n) })
}

// corruptBatch flips a bit in a synced batch on a node, provided that the other replicas hold everything.
func (c *cluster) corruptBatch() {
	n := c.randomNode()
	i := c.w.rng.IntN(len(c.topics))
	l := n.disk.logs[i]
	if l == nil || !c.toleratesDiskLoss(n) {
		return
	}
	synced := l.at(l.synced)
	if synced == 0 {
		return
	}
	at := c.w.rng.IntN(synced)
	if l.batches[at].Attributes().Control() {
		return // the checkers parse markers from the leader's log
	}
	if c.plan.group != nil && i == c.offsets && l.batches[at].BaseOffset() >= c.checkers.partitions[i].committed.end() {
		return // they also parse a group's records, when those are committed
	}
	b := record.Batch(append([]byte(nil), l.batches[at]...))
	b[record.HeaderSize] ^= 1 << c.w.rng.IntN(8)
	l.batches[at] = b
	n.lost[i], n.corrupt = true, true
	c.stats.CorruptBatches++
	c.w.note(n.index, "partition %d: a bit flips at %d", int64(i), int64(b.BaseOffset()))
}

func (c *cluster) failSync() {
	n := c.randomNode()
	if c.mayLosePower(n) {
		n.disk.failing = true
	}
}

func (c *cluster) fillDisk() {
	n := c.randomNode()
	if !c.mayLosePower(n) {
		return
	}
	n.disk.full = true
	c.w.note(n.index, "disk full")
	c.w.after(c.w.between(100*time.Millisecond, 3*time.Second), func() { n.disk.full = false })
}

func (c *cluster) slowDisk() {
	n := c.randomNode()
	n.disk.slow = 10 + c.w.rng.IntN(60)
	c.w.note(n.index, "slow disk")
	c.w.after(c.w.between(200*time.Millisecond, 5*time.Second), func() { n.disk.slow = 0 })
}

// jumpClock moves a node's clock forward, so that leases and sessions expire early for it.
func (c *cluster) jumpClock() {
	n := c.randomNode()
	n.clockAhead += c.w.skewed(50*time.Millisecond, 10*time.Second)
	c.w.note(n.index, "its clock jumps")
}

// clocksDiffer reports whether any node's clock has jumped.
func (c *cluster) clocksDiffer() bool {
	return slices.ContainsFunc(c.nodes, func(n *node) bool { return n.clockAhead > 0 })
}
