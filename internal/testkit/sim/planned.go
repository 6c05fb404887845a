package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
)

// This file has the runs in which nothing fails: nodes stop cleanly, and leaders and replicas move, while producers use acks=1.

// onlyPlannedWork restricts the plan to what an operator does, and to slow followers, which make that hard.
func (p *plan) onlyPlannedWork(rng *rand.Rand) {
	p.leaderAcks, p.onlyPlanned = true, true
	p.ambushes, p.loss, p.double, p.breaks, p.late, p.copies = 0, 0, 0, 0, 0, 0
	p.delayMax, p.every = millis(rng, 2, 5, 20), millis(rng, 300, 700)
	p.faults = []fault{{"slow-log", (*cluster).slowLog}}
	for _, f := range []fault{
		{"stop", func(c *cluster) { c.stopCleanly(c.randomNode()) }},
		{"stop-leader", func(c *cluster) { c.stopCleanly(c.leaderNode()) }},
		{"stop-all", (*cluster).stopAll},
		{"reassign", (*cluster).reassign},
		{"prefer-leaders", (*cluster).preferLeaders},
		{"balance", (*cluster).balance},
		{"throttle", (*cluster).throttle},
		{"min-insync", (*cluster).changeMinInsync},
	} {
		if rng.IntN(2) == 0 {
			p.faults = append(p.faults, f)
		}
	}
}

// slowLog makes a node's partitions sync slowly for a while, so that it falls behind its leaders.
func (c *cluster) slowLog() {
	n := c.randomNode()
	n.disk.slowLog = 1 + int(c.w.between(20*time.Millisecond, 300*time.Millisecond)/c.plan.syncMax)
	c.w.note(n.index, "slow to sync its logs")
	c.w.after(c.w.between(500*time.Millisecond, 4*time.Second), func() { n.disk.slowLog = 0 })
}

// stopAll stops all nodes at about the same time. They start again in any order.
func (c *cluster) stopAll() {
	for _, n := range c.nodes {
		c.w.after(c.w.between(0, 50*time.Millisecond), func() { c.stopCleanly(n) })
	}
}

// stopPhase is how far a process is in stopCleanly.
type stopPhase uint8

const (
	running stopPhase = iota
	settling
	handingOver
	handedOver
)

// The time limits of a clean stop, as in package broker.
const (
	stopCatchUpMax  = 3 * time.Second
	settleTimeout   = 4 * time.Second
	handOverTimeout = 3 * time.Second
)

// stopCleanly takes a node through the steps of a broker's clean stop, and starts it again later.
func (c *cluster) stopCleanly(n *node) {
	p := n.process
	if p == nil || p.stop != running || c.healing {
		return
	}
	c.w.note(n.index, "asked to stop")
	p.stop = settling
	began := c.w.now
	p.eachReplica(func(h *hostedReplica) { h.machine.Stop(p.clock().Add(stopCatchUpMax), p.clock()) })
	p.waitFor(settleTimeout, p.settled, func() {
		p.stop, p.leaving = handingOver, true
		p.heartbeat()
		p.waitFor(handOverTimeout, func() bool { return p.stop == handedOver || !c.hasQuorum() }, func() {
			p.waitFor(max(began+settleTimeout-c.w.now, time.Second), p.othersSettled, func() {
				c.stats.CleanStops++
				n.crash(stopped, "stopped in order")
				c.w.after(c.w.skewed(50*time.Millisecond, 4*time.Second), n.start)
			})
		})
	})
}

// hasQuorum reports whether a majority of the first voters runs.
func (c *cluster) hasQuorum() bool {
	up := slices.DeleteFunc(slices.Clone(c.nodes[:c.plan.voters]), func(n *node) bool { return n.process == nil })
	return len(up) > c.plan.voters/2
}

// waitFor calls then once done is true, or the timeout is over.
func (p *process) waitFor(timeout time.Duration, done func() bool, then func()) {
	const interval = 10 * time.Millisecond
	if timeout <= 0 || done() {
		then()
		return
	}
	p.w.schedule(interval, p, func() { p.waitFor(timeout-interval, done, then) })
}

// eachReplica gives each of the process's replicas an event.
func (p *process) eachReplica(event func(*hostedReplica)) {
	for i, h := range p.replicas {
		if h != nil {
			event(h)
			p.performEffects(i)
		}
	}
}

func (p *process) settled() bool {
	return !slices.ContainsFunc(p.replicas, func(h *hostedReplica) bool { return h != nil && !h.machine.Settled() })
}

// othersSettled tells the other nodes that this one stops, and reports whether none of them needs it any more.
func (p *process) othersSettled() bool {
	all := true
	for _, n := range p.c.nodes {
		if other := n.process; other != nil && other != p && other.registered {
			other.eachReplica(func(h *hostedReplica) { h.machine.FollowerStops(p.node.id()) })
			all = all && other.image.Index >= p.image.Index && other.settled()
		}
	}
	return all
}

// produceWithLeaderAcks writes to a partition with acks=1 until the faults end. It never repeats a batch.
func (c *cluster) produceWithLeaderAcks(i int) {
	source, inFlight := &producer{c: c, id: model.NoProducerID, value: uint64(100+i) << 40}, 0
	var next func()
	next = func() {
		if c.w.now >= c.plan.faultsEnd {
			return
		}
		c.w.after(c.w.between(5*time.Millisecond, 40*time.Millisecond), next)
		p := c.nodes[c.leaderKnownTo(c.w.rng.IntN(len(c.nodes)), i)].process
		if p == nil || p.node.paused || inFlight >= inFlightMax {
			return
		}
		inFlight++
		end := func() { inFlight-- }
		finish := func() { end(); end = func() {} }
		c.w.after(requestTimeout, finish)
		p.produceAlone(i, source.build(), finish)
	}
	next()
}

// produceAlone handles a batch with acks=1, and calls done when it is acknowledged or has failed.
func (p *process) produceAlone(i int, b record.Batch, done func()) {
	h := p.replicas[i]
	epoch, leads := p.accepts(h)
	if !leads || p.node.disk.full {
		done()
		return
	}
	b = h.log.appendLeader(b, storage.Append{LeaderEpoch: epoch})
	h.alone = append(h.alone, waiter{end: b.NextOffset(), done: func(acknowledged bool) {
		if acknowledged && p.mayServe(h, "acknowledges a batch") {
			p.c.checkers.partitions[i].PlannedWork.acknowledged(p.c, b)
		}
		done()
	}})
	p.appended(i, h)
	h.machine.RequestAck(b.NextOffset(), p.clock())
	p.performEffects(i)
}

// acknowledgeAlone answers the requests with acks=1 that a leader may acknowledge.
func (p *process) acknowledgeAlone(h *hostedReplica) {
	for len(h.alone) > 0 && h.alone[0].end <= h.machine.Acknowledgeable() {
		w := h.alone[0]
		h.alone = h.alone[1:]
		w.done(true)
	}
}

// plannedWorkLosesNothing checks that, in a run with only planned work, every batch that was acknowledged with acks=1 is committed
// in the end.
type plannedWorkLosesNothing struct{ batches []record.Batch }

func (w *plannedWorkLosesNothing) acknowledged(c *cluster, b record.Batch) {
	if c.plan.onlyPlanned {
		c.stats.AckedByLeader++
		w.batches = append(w.batches, b)
	}
}

func (w *plannedWorkLosesNothing) check(k *checkers, partition int) {
	l := &k.partitions[partition].committed
	for _, b := range w.batches {
		if i := l.find(b.BaseOffset()); i >= len(l.batches) || !sameBatch(l.batches[i], b) {
			k.fail("PlannedWorkLosesNothing", "partition %d has lost %s, which was acknowledged with acks=1", partition, describe(b))
			return
		}
	}
}
