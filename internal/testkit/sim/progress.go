package sim

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// checkProgress checks liveness at the end of a run: every partition has a leader, all replicas are in the ISR and
// complete, every batch is acknowledged, and consumers have read everything.
func (c *cluster) checkProgress() {
	k := c.checkers
	if c.w.halted {
		return
	}
	if c.newest.Topics.Len() < len(c.topics) {
		k.fail("Progress", "the topics were not created")
		return
	}
	operatorNeeded := false
	for i := range c.topics {
		part := c.partition(i)
		if c.needsOperator(part) {
			operatorNeeded = true
			continue
		}
		switch {
		case part.Leader == model.NoNode:
			k.fail("Progress", "partition %d has no leader: %v in sync, %v lost", i, part.ISR, part.Lost)
		case len(part.ISR) < len(part.Replicas):
			k.fail("Progress", "partition %d: %v in sync of %v, led by %d", i, part.ISR, part.Replicas, part.Leader)
		case len(part.Lost) > 0:
			k.fail("Progress", "partition %d: %v lost still", i, part.Lost)
		}
		if c.w.halted {
			c.traceReplicas(i)
			return
		}
		for _, id := range part.Replicas {
			c.checkReplicaComplete(i, c.nodes[id])
		}
		k.partitions[i].PlannedWork.check(k, i)
	}
	for _, p := range c.producers {
		if len(p.inFlight) > 0 && !c.needsOperator(c.partition(p.partition)) {
			k.fail("Progress", "producer %d of partition %d still waits for %d batches, the first %s; leader is %d to it, its last error %d",
				p.id, p.partition, len(p.inFlight), describe(p.inFlight[0].batch), p.leader, p.lastError)
		}
	}
	if c.w.halted {
		for i := range c.topics {
			c.traceReplicas(i)
		}
	}
	if c.txnLog >= 0 && !operatorNeeded {
		k.Transactions.checkEnd(k)
	}
	if c.store != nil && !operatorNeeded && !c.w.halted {
		k.Tiers.checkEnd(k)
	}
	if c.plan.group != nil && !operatorNeeded {
		k.Owners.checkEnd(k)
		k.Deliveries.checkEnd(k)
	}
	for _, r := range c.consumers {
		if end := k.partitions[r.partition].committed.end(); r.offset < end && !c.needsOperator(c.partition(r.partition)) {
			k.fail("Progress", "the consumer of partition %d has read to %d of %d", r.partition, r.offset, end)
		}
	}
}

// needsOperator reports whether a partition cannot recover by itself, because a node that it or the metadata quorum
// needs is down with a corrupt disk that holds irreplaceable data.
func (c *cluster) needsOperator(part *meta.Partition) bool {
	voters := 0
	for _, n := range c.nodes[:c.plan.voters] {
		if !n.awaitsNewDisk {
			voters++
		}
	}
	if voters < isr.Majority(c.plan.voters) {
		return true
	}
	return slices.ContainsFunc(part.Replicas, func(id model.NodeID) bool { return c.nodes[id].awaitsNewDisk })
}

// checkReplicaComplete checks that a replica's log matches the whole committed log.
func (c *cluster) checkReplicaComplete(i int, n *node) {
	k := c.checkers
	l := &k.partitions[i].committed
	log := n.disk.logs[i]
	if log == nil || log.EndOffset() < l.end() {
		k.fail("Progress", "node %d has not all of partition %d", n.index, i)
		return
	}
	k.partitions[i].LogMatching.check(k, n.index, i, log, log.start, l.end())
}

// traceReplicas prints the state of a partition's replicas, after it has failed to recover.
func (c *cluster) traceReplicas(i int) {
	if c.w.trace.out == nil {
		return
	}
	for _, n := range c.nodes {
		if n.process != nil && n.process.replicas[i] != nil {
			c.w.note(-1, fmt.Sprintf("partition %d on node %d: %s", i, n.index, n.process.replicas[i].machine))
		}
	}
}
