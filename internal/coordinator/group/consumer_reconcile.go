package group

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
)

// progress is how far a member is on its way to the target. It gives partitions up first, in its
// old epoch. It then enters the target's epoch, and gets each new partition once nobody owns that.
//
//	reconciled ──target takes some──▶ unrevoked ──gives them up──▶ unreleased ──all are free──▶ reconciled
type progress struct {
	// previous is the epoch before: a member whose answer was lost still sends it.
	epoch, previous    int32
	state              memberState
	assigned, revoking holdings
}

// memberState has Kafka's numbers.
type memberState int8

const (
	reconciled memberState = iota
	unrevoked
	unreleased
)

// reconcile takes a member a step towards its target. owned is what it says that it has; nil: it
// has not said so this time.
func (c *consumers) reconcile(now time.Time, m *consumer, owned holdings) outcome {
	if c.arrived(m) || mayOwn(owned, m.revoking) {
		return outcome{}
	}
	before, next := m.progress, c.advance(m, owned)
	if next.epoch == m.epoch && next.state == m.state && slices.Equal(next.assigned, m.assigned) {
		return outcome{}
	}
	return outcome{Records: []coordinator.Record{c.progressRecord(m.id, &next)}, Then: func() outcome {
		c.stopReading(now, before.assigned.without(next.assigned))
		c.awaitRevocation(now, m)
		c.resumeReading(now, m)
		return outcome{}
	}}
}

// arrived reports whether a member has its target, and that is up to date.
func (c *consumers) arrived(m *consumer) bool {
	return m.state == reconciled && m.epoch == c.assignmentEpoch && !c.assigning()
}

// mayOwn reports whether a member may still read any of some partitions.
func mayOwn(owned, some holdings) bool {
	return len(some) > 0 && (owned == nil || slices.ContainsFunc(some, owned.has))
}

// advance is the next step of a member that has given up all that it was asked to.
func (c *consumers) advance(m *consumer, owned holdings) progress {
	target := heldSince(m.target, c.assignmentEpoch)
	if c.assigning() { // the target may be older than the subscription
		target = slices.DeleteFunc(target, func(h held) bool {
			t := c.s.image.Topics.ByID(h.Topic)
			return t == nil || !c.covers(m.subscription, t.Name)
		})
	}
	surplus := m.assigned.without(target)
	next := progress{epoch: m.epoch, previous: m.previous, assigned: m.assigned.without(surplus)}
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

// waits reports whether a member expects partitions soon.
func (c *consumers) waits(m *consumer) bool {
	return m.state == unreleased || c.assigning() && len(m.assigned) == 0
}

// stopReading notes since when nobody reads some partitions. In a share group others may.
func (c *consumers) stopReading(since time.Time, some holdings) {
	for _, h := range some {
		if _, already := c.unread[h.Partition]; !already && c.kind == Consumer {
			c.unread[h.Partition] = since
		}
	}
}

func (c *consumers) resumeReading(now time.Time, m *consumer) {
	for _, h := range m.assigned {
		if since, ok := c.unread[h.Partition]; ok {
			c.s.historyOf(c.id).Stood(now.Sub(since))
			delete(c.unread, h.Partition)
		}
	}
	c.settle(now)
}

func (c *consumers) settle(now time.Time) {
	c.s.settle(now, c.id)
	if !c.s.historyOf(c.id).Open() {
		clear(c.unread) // nobody subscribes to what is left
	}
}
