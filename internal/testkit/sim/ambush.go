package sim

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// trigger is a step of the protocol at which a fault hurts most. An ambush is a fault injected at such a step: faults
// at random times hardly ever hit the milliseconds between a proposal and its decision.
type trigger uint8

const (
	onPropose      trigger = iota // a leader has proposed an ISR
	onElected                     // a replica begins to lead
	onAnswer                      // a replica answers an election
	onAgreed                      // a follower has matched its log with a new leader's
	onNormal                      // a replica's normal epoch is durable
	onCommit                      // a leader has committed for the first time in its epoch
	onRegister                    // a broker has applied its registration
	onVote                        // a node votes in the metadata quorum
	onJoin                        // a follower is about to join the ISR
	onAppend                      // a leader has appended a client's batch
	onRead                        // a leader reads for a follower
	onLoaded                      // a coordinator has loaded its log
	onDecided                     // a transaction's outcome is committed, and no marker is sent yet
	onMarker                      // a leader has appended a marker
	onAssigned                    // a coordinator has written records for a group member's request
	onAcknowledged                // a leader has taken a share consumer's acknowledgement
	onUploaded                    // a leader has written a manifest, which is not committed yet
	onCut                         // a leader has reported its offsets for a restore point
	triggerCount
)

func (m trigger) String() string {
	return [...]string{
		"propose", "elected", "answer", "agreed", "normal", "commit", "register", "vote", "join", "append", "read",
		"loaded", "decided", "marker", "assigned", "acknowledged", "uploaded", "cut",
	}[m]
}

// shouldAmbush decides, with the given probability, whether a trigger causes a fault now.
func (c *cluster) shouldAmbush(m trigger, chance float64) bool {
	return !c.healing && c.w.now >= c.plan.warmUp && c.plan.ambushes&(1<<m) != 0 && c.w.chance(chance)
}

// ambush may inject a fault at a node that has reached a trigger, if the plan has that trigger. partition is -1 if the
// step concerns none.
func (c *cluster) ambush(m trigger, n *node, partition int) {
	if !c.shouldAmbush(m, c.plan.ambushChance) {
		return
	}
	// Wait a moment, so that the node's current step is done or half done.
	wait := c.w.skewed(0, 20*time.Millisecond)
	if c.w.chance(0.5) {
		wait = 0
	}
	c.w.after(wait, func() {
		if c.healing {
			return
		}
		c.stats.Ambushes++
		c.w.note(n.index, "ambush on "+m.String())
		if m == onAppend || c.w.chance(0.3) {
			n.crash(killed, "kill -9")
			c.restartSoon(n)
			return
		}
		c.injectFault(n, partition)
	})
}

// injectFault injects a random fault at a node, at the partition's leader, or at both.
func (c *cluster) injectFault(n *node, partition int) {
	switch c.w.rng.IntN(8) {
	case 0, 1:
		n.crash(killed, "kill -9")
		c.restartSoon(n)
	case 2:
		c.maybeCyclePower(n)
	case 3:
		c.maybeReplaceDisk(n)
	case 4:
		c.killPartitionLeader(partition)
	case 5:
		c.killPartitionLeader(partition)
		c.maybeReplaceDisk(n)
	case 6:
		c.killPartitionLeader(partition)
		c.maybeCyclePower(n)
	case 7:
		c.lagMetadata(n)
	}
}

// restartSoon restarts a node as a process supervisor would: usually at once.
func (c *cluster) restartSoon(n *node) {
	c.w.after(c.w.skewed(2*time.Millisecond, 2*time.Second), n.start)
}

func (c *cluster) maybeCyclePower(n *node) {
	if c.mayLosePower(n) {
		n.crash(powerLoss, "power lost")
		c.restartSoon(n)
	}
}

func (c *cluster) maybeReplaceDisk(n *node) {
	if c.toleratesDiskLoss(n) {
		n.crash(killed, "its disk dies")
		n.empty()
		c.restartSoon(n)
	}
}

// killPartitionLeader kills every node that considers itself the partition's leader; for -1, some partition's leader.
func (c *cluster) killPartitionLeader(partition int) {
	if partition < 0 {
		c.killLeader()
		return
	}
	for _, n := range c.nodes {
		if p := n.process; p != nil && p.replicas[partition] != nil {
			if _, leads := p.replicas[partition].machine.Leads(); leads {
				n.crash(killed, "kill -9 of the leader")
				c.restartLater(n)
			}
		}
	}
}

// lagMetadata delays the metadata quorum's messages to a node. Its replication streams are as fast as before.
func (c *cluster) lagMetadata(n *node) {
	c.net.lag[n.index] = c.w.between(50*time.Millisecond, 1500*time.Millisecond)
	c.w.note(n.index, "metadata reaches it late")
	c.w.after(c.w.between(time.Second, 5*time.Second), func() { c.net.lag[n.index] = 0 })
}

func (c *cluster) lagSomeMetadata() {
	for _, n := range c.nodes {
		if c.w.chance(0.5) {
			c.lagMetadata(n)
		}
	}
}

// handOver asks a leader to stop.
func (c *cluster) handOver() { c.askToStop(c.leaderNode()) }

// killLeaderAndEmpty kills a leader and replaces a random node's disk at the same time, provided that the other
// replicas hold all committed records.
func (c *cluster) killLeaderAndEmpty() {
	i, n := c.w.rng.IntN(len(c.topics)), c.randomNode()
	c.killPartitionLeader(i)
	c.maybeReplaceDisk(n)
}

// killLeaderAndPower is the same with a power loss in place of the empty disk.
func (c *cluster) killLeaderAndPower() {
	i, n := c.w.rng.IntN(len(c.topics)), c.randomNode()
	c.killPartitionLeader(i)
	c.maybeCyclePower(n)
}

// handOverLate asks a leader to stop while metadata reaches it and one other node late.
func (c *cluster) handOverLate() {
	n := c.leaderNode()
	lag, during := c.w.between(300*time.Millisecond, 1200*time.Millisecond), 2*time.Second
	other := c.randomNode()
	for _, slow := range []*node{n, other} {
		c.net.lag[slow.index] = lag
		c.w.after(during, func() { c.net.lag[slow.index] = 0 })
	}
	c.w.note(other.index, "metadata reaches it late, as its leader's")
	c.askToStop(n)
}

// slowSuccessor makes a follower's syncs slow and kills its leader. If the follower is elected, it loses power as soon
// as it is normal in its new epoch.
func (c *cluster) slowSuccessor() {
	i := c.w.rng.IntN(len(c.topics))
	part := c.partition(i)
	if part == nil || part.Leader == model.NoNode {
		return
	}
	for _, id := range part.ISR {
		if id == part.Leader {
			continue
		}
		leader, successor := c.nodes[part.Leader], c.nodes[id]
		c.w.note(successor.index, "slow to sync, and heir to partition %d", int64(i))
		successor.disk.slowLog, successor.losesPowerAsLeader = 200+c.w.rng.IntN(800), true
		c.w.after(c.w.between(100*time.Millisecond, 600*time.Millisecond), func() {
			leader.crash(killed, "kill -9 of the leader")
			c.w.after(c.w.between(2*time.Second, 5*time.Second), leader.start)
		})
		c.w.after(4*time.Second, func() { successor.disk.slowLog, successor.losesPowerAsLeader = 0, false })
		return
	}
}

// maybeCutSuccessorPower completes slowSuccessor: it cuts the node's power if it leads with unsynced records.
func (c *cluster) maybeCutSuccessorPower(n *node, partition int) {
	p := n.process
	if !n.losesPowerAsLeader || p == nil || c.healing {
		return
	}
	h := p.replicas[partition]
	if _, leads := h.machine.Leads(); leads && h.log.synced < h.log.EndOffset() && c.mayLosePower(n) {
		n.losesPowerAsLeader, n.disk.slowLog = false, 0
		n.crash(powerLoss, "power lost")
		c.w.after(c.w.between(2*time.Millisecond, 100*time.Millisecond), n.start)
	}
}

// ambushLateProposal may kill the leader after a late duplicate of an ISR proposal that would add members back.
func (c *cluster) ambushLateProposal(partition, members int) {
	part := c.partition(partition)
	if c.healing || part == nil || len(part.ISR) >= members || !c.w.chance(0.7) {
		return
	}
	c.stats.Ambushes++
	c.w.after(c.w.skewed(5*time.Millisecond, 100*time.Millisecond), func() { c.killPartitionLeader(partition) })
}

// ambushJoiner may empty the disk of a follower that has been proposed for the ISR, keep it from catching up, and then
// kill the leader. It returns how long the proposal takes to reach the controller.
func (c *cluster) ambushJoiner(leader, joiner *node, partition int) (delay time.Duration) {
	if !c.shouldAmbush(onJoin, c.plan.ambushChance*3) {
		return 0
	}
	delay = c.w.between(300*time.Millisecond, 1200*time.Millisecond)
	c.w.after(c.w.skewed(0, 3*time.Millisecond), func() {
		if c.healing || !c.toleratesDiskLoss(joiner) {
			return
		}
		c.stats.Ambushes++
		joiner.crash(killed, "its disk dies as it joins")
		joiner.empty()
		c.blockBoth(leader.index, joiner.index, 2*time.Second)
		c.w.after(c.w.between(2*time.Millisecond, 30*time.Millisecond), joiner.start)
		c.w.after(delay+c.w.between(5*time.Millisecond, 300*time.Millisecond), func() { c.killPartitionLeader(partition) })
	})
	return delay
}

// ambushRead may cut a leader off from all nodes but one follower, whose metadata lags, and stall a disk read for that
// follower until the leader has been replaced.
func (c *cluster) ambushRead(p *process, follower int, h *hostedReplica) {
	if !c.shouldAmbush(onRead, c.plan.ambushChance/50) || c.net.lag[follower] > 0 ||
		p.machine.Leads() || c.controllerNode().index == follower {
		return
	}
	c.stats.Ambushes++
	c.w.note(p.node.index, "ambush on read for node %d", int64(follower))
	for i := range c.nodes {
		if i != p.node.index && i != follower {
			c.blockBoth(i, p.node.index, 2700*time.Millisecond)
		}
	}
	c.net.lag[follower] = 6 * time.Second
	c.w.after(5*time.Second, func() { c.net.lag[follower] = 0 })
	h.slowTo, h.slowFrom = follower, c.w.now+c.w.between(5*time.Millisecond, 60*time.Millisecond)
	h.slowUntil = c.w.now + c.w.between(2900*time.Millisecond, 4*time.Second)
}
