package sim

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
)

// keepBacking asks the other brokers for their backing once the controller's answer is overdue, and releases them when it is no
// longer (ADR 51). It runs four times in the length of a lease.
func (p *process) keepBacking() {
	overdue := p.clock().Sub(p.answered) > p.c.timing.lease/2
	if !p.registered || p.answered.IsZero() || !overdue && !p.asksForBacking {
		return
	}
	p.asksForBacking = overdue
	for _, b := range p.image.Brokers.Sorted() {
		switch {
		case b.ID == p.node.id():
		case overdue:
			p.askForBacking(b.ID, p.backing.Ask(b.ID, p.brokerEpoch))
		default:
			p.askForBacking(b.ID, p.backing.Release(b.ID, p.brokerEpoch))
		}
	}
}

func (p *process) askForBacking(node model.NodeID, request replica.BackingRequest) {
	sent := p.clock()
	p.c.net.datagram(p.node.index, int(node), func(dst *process) {
		if !dst.registered {
			return
		}
		answer := dst.promises.Give(p.node.id(), request, dst.image, dst.clock())
		dst.sendHeldAnswers()
		p.c.net.datagram(int(node), p.node.index, func(now *process) {
			if now == p && request.Length > 0 && p.backing.Answered(node, request, sent, answer) {
				p.askForBacking(node, p.backing.Ask(node, p.brokerEpoch))
			}
		})
	})
}

// sendHeldAnswers sends the answers in elections that no promise holds back any longer.
func (p *process) sendHeldAnswers() {
	held := p.heldAnswers
	p.heldAnswers = nil
	for i, n := range p.c.nodes {
		if b := p.image.Brokers.ByID(n.id()); b != nil && b.Fenced && n.process == nil && !p.c.net.blocked[p.node.index][i] {
			p.promises.Gone(b.ID, b.Epoch) // its port refuses connections
		}
	}
	for _, a := range held {
		item := &a.Items[0]
		if until := p.promises.HeldUntil(replica.Leadership{Topic: item.Topic, Epoch: item.LeaderEpoch}, p.image); until.After(p.clock()) {
			p.heldAnswers = append(p.heldAnswers, a)
			p.arm(&p.promiseAlarm, until, p.sendHeldAnswers)
			p.c.stats.HeldAnswers++
			continue
		}
		p.sendControl(a.asker, func(dst *process) {
			if dst.supervisor != nil {
				dst.supervisor.Answer(dst.clock(), a.Answer)
				dst.runSupervisor()
			}
		})
	}
}

// heldAnswer is an answer in an election, with the controller that has asked for it.
type heldAnswer struct {
	controller.Answer
	asker int
}

// backedUntil returns until when a replica may serve without the controller's lease.
func (p *process) backedUntil(h *hostedReplica) time.Time {
	i := slices.Index(p.replicas, h)
	if i < 0 {
		return time.Time{} // it has been removed
	}
	topic := p.image.Topics.ByName(p.c.topics[i])
	return h.machine.BackedUntil(func(node model.NodeID, epoch model.LeaderEpoch) time.Time {
		if node == p.node.id() {
			return p.backing.InTouchUntil()
		}
		return p.backing.Until(node, replica.Leadership{Topic: topic.ID, Epoch: epoch})
	})
}

// mayServe reports whether a replica may answer a client now, and checks that it has no successor then.
func (p *process) mayServe(h *hostedReplica, what string) bool {
	k := p.c.checkers
	switch now := p.clock(); {
	case p.lease.Held(now):
		k.LeaseExclusive.check(k, p.node.index, p.brokerEpoch, what)
	case now.Before(p.backedUntil(h)):
		i := slices.Index(p.replicas, h)
		k.partitions[i].SingleLeader.checkBacked(k, i, p.node.index, h.machine.View().LeaderEpoch, what)
		p.c.stats.Backed++
	default:
		return false
	}
	return true
}

// cutControllers stops all messages of the metadata quorum and of the controller for a while, as if the voters were dedicated
// controllers that are away. Half of the time that hits only one leader, which the controller then replaces.
func (c *cluster) cutControllers() {
	nodes := c.nodes
	if c.w.chance(0.5) {
		nodes = []*node{c.leaderNode()}
	}
	during := c.w.skewed(time.Second, 8*time.Second)
	for _, n := range nodes {
		c.w.note(n.index, "reaches brokers, but no controller")
		c.net.noController[n.index] = true
		c.w.after(during, func() { c.net.noController[n.index] = false })
	}
}
