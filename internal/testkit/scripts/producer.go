package scripts

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

// batch is the records of one verb append, at the offsets [from, end).
type batch struct {
	from, end model.Offset
	epoch     model.LeaderEpoch
	acksAll   bool
}

// produce appends a producer's batch, if the node serves as the leader, and has enough replicas in sync.
func (n *node) produce(count int, acksAll bool) {
	epoch, leads := n.replica.Leads()
	switch view := n.replica.View(); {
	case !leads:
		n.say(outcomes, "refuses the batch: it does not lead")
		return
	case !n.serves():
		n.say(outcomes, "refuses the batch: it may have a successor")
		return
	case acksAll && len(view.ISR()) < view.MinInsync:
		n.say(outcomes, "refuses the batch: too few replicas are in sync")
		return
	}
	b := batch{from: n.log.EndOffset(), end: n.log.EndOffset() + model.Offset(count), epoch: epoch, acksAll: acksAll}
	n.waiting = append(n.waiting, b)
	n.append(slices.Repeat([]model.LeaderEpoch{epoch}, count), outcomes)
	if !acksAll {
		n.replica.RequestAck(b.end, n.c.now)
	}
	n.afterEvent(nil)
}

// acknowledge answers for the batches that have got as far as their acks ask, if the node serves.
func (n *node) acknowledge() {
	if !n.serves() {
		return
	}
	n.waiting = slices.DeleteFunc(n.waiting, func(b batch) bool {
		reached := n.replica.Acknowledgeable()
		if b.acksAll {
			reached = n.replica.HighWatermark()
		}
		if reached < b.end {
			return false
		}
		n.printToProducer("acknowledges " + b.String())
		n.c.acknowledged = append(n.c.acknowledged, b)
		return true
	})
}

// refuseWaiting fails the batches that wait when a leadership ends. They may or may not be in the next leader's log.
func (n *node) refuseWaiting() {
	for _, b := range n.waiting {
		n.printToProducer("fails " + b.String() + ", to be sent again")
	}
	n.waiting = nil
}

// checkAcknowledged prints the acknowledged batches that a new leader lacks. With acks=all, only an unclean election may lose one.
func (n *node) checkAcknowledged() {
	n.c.acknowledged = slices.DeleteFunc(n.c.acknowledged, func(b batch) bool {
		view := n.replica.View()
		if b.epoch > view.LeaderEpoch || b.end <= n.log.EndOffset() && n.log.records[b.end-1] == b.epoch {
			return false
		}
		n.say(outcomes, "LACKS the acknowledged %s", b)
		if b.acksAll && view.Decisions.Unclean < b.epoch {
			n.c.fail("a clean election has lost %s", b)
		}
		return true
	})
}
