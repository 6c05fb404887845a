package group

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
)

// consumerAssignment is a member's current assignment, on its way to the target. The member first revokes partitions, in its
// old epoch. It then moves to the target's epoch, and gets each new partition once its previous owner has released
// it.
//
//	reconciled ──target takes some──▶ unrevoked ──gives them up──▶ unreleased ──all are free──▶ reconciled
type consumerAssignment struct {
	// previous is the member's previous epoch, which it still sends if a response was lost.
	epoch, previous    int32
	state              memberState
	assigned, revoking partitionSet
}

// memberState is how far a member is in its reconciliation. The numbers are Kafka's.
type memberState int8

const (
	reconciled memberState = iota
	unrevoked
	unreleased
)

// reconcile moves a member one step towards its target. owned is the partitions that the member reports, or nil if
// this heartbeat has none.
func (c *consumerGroup) reconcile(now time.Time, m *consumerMember, owned partitionSet) outcome {
	if c.isReconciled(m) || mayOwn(owned, m.revoking) {
		return outcome{}
	}
	before, next := m.consumerAssignment, c.nextAssignment(m, owned)
	if next.epoch == m.epoch && next.state == m.state && slices.Equal(next.assigned, m.assigned) {
		return outcome{}
	}
	return outcome{Records: []coordinator.Record{c.currentRecord(m.id, &next)}, Then: func() outcome {
		c.markStopped(now, before.assigned.without(next.assigned))
		c.setRevocationTimeout(now, m.id, m.state, m.rebalanceTimeout)
		c.markResumed(now, m)
		return outcome{}
	}}
}

// isReconciled reports whether a member has its target assignment, and that target is up to date.
func (c *consumerGroup) isReconciled(m *consumerMember) bool {
	return m.state == reconciled && m.epoch == c.assignmentEpoch && !c.assigning()
}

// mayOwn reports whether a member that reports owned may still be consuming any partition in some.
func mayOwn(owned, some partitionSet) bool {
	return len(some) > 0 && (owned == nil || slices.ContainsFunc(some, owned.has))
}

// nextAssignment returns the next assignment of a member that has revoked everything that it was asked to.
func (c *consumerGroup) nextAssignment(m *consumerMember, owned partitionSet) consumerAssignment {
	target := ownedSince(m.target, c.assignmentEpoch)
	if c.assigning() { // the target may be older than the subscription
		target = slices.DeleteFunc(target, func(h ownedPartition) bool {
			t := c.s.image.Topics.ByID(h.Topic)
			return t == nil || !c.covers(m.subscription, t.Name)
		})
	}
	surplus := m.assigned.without(target)
	next := consumerAssignment{epoch: m.epoch, previous: m.previous, assigned: m.assigned.without(surplus)}
	if c.kind == Consumer && mayOwn(owned, surplus) {
		next.state, next.revoking = unrevoked, surplus
		return next
	}
	if m.epoch != c.assignmentEpoch {
		next.epoch, next.previous = c.assignmentEpoch, m.epoch
	}
	for _, h := range target.without(m.assigned) {
		if owner := c.owners[h.Partition]; owner != nil && owner != m {
			next.state = unreleased
		} else {
			next.assigned = append(next.assigned, h)
		}
	}
	next.assigned = next.assigned.sorted()
	return next
}

// expectsPartitions reports whether a member expects partitions soon.
func (c *consumerGroup) expectsPartitions(m *consumerMember) bool {
	return m.state == unreleased || c.assigning() && len(m.assigned) == 0
}

// markStopped records since when partitions have had no consumer. It ignores share groups, where other members may
// consume them.
func (c *consumerGroup) markStopped(since time.Time, some partitionSet) {
	for _, h := range some {
		if _, already := c.stoppedSince[h.Partition]; !already && c.kind == Consumer {
			c.stoppedSince[h.Partition] = since
		}
	}
}

// markResumed records in the history how long a member's partitions had no consumer.
func (c *consumerGroup) markResumed(now time.Time, m *consumerMember) {
	for _, h := range m.assigned {
		if since, ok := c.stoppedSince[h.Partition]; ok {
			c.s.historyOf(c.id).AddStandstill(now.Sub(since))
			delete(c.stoppedSince, h.Partition)
		}
	}
	c.maybeEndRebalance(now)
}

// maybeEndRebalance ends the rebalance in the history if the group is now stable or empty.
func (c *consumerGroup) maybeEndRebalance(now time.Time) {
	c.s.maybeEndRebalance(now, c.id)
	if !c.s.historyOf(c.id).Rebalancing() {
		clear(c.stoppedSince) // nobody subscribes to what is left
	}
}
