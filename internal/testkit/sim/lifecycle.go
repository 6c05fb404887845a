package sim

import (
	"slices"

	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// reconcile has package lifecycle plan for a replica, and carries the plan out. It reports whether the replica is in service.
//
// Disks here keep what they have synced, or are replaced as a whole. So the planner must never find a loss, whatever crashes and
// reassignments leave behind.
func (p *process) reconcile(i int, part *meta.Partition) bool {
	d, self := p.node.disk, p.node.id()
	facts := lifecycle.Facts{
		Claim: lifecycle.Elsewhere, Trusted: part.Trusts(self), Led: part.Leader != model.NoNode,
		HasEpoch: d.normal[i] != model.NoLeaderEpoch, WasAssigned: p.replicas[i] != nil,
	}
	if slices.Contains(part.Replicas, self) {
		facts.Claim = lifecycle.Assigned
	}
	switch {
	case p.replicas[i] != nil:
		facts.Log = lifecycle.Open
	case d.logs[i] != nil:
		facts.Log = lifecycle.Closed
	}
	plan := lifecycle.Decide(facts)
	switch {
	case plan.Log == lifecycle.Delete:
		p.drop(i, part.LeaderEpoch)
	case plan.Log == lifecycle.SetAsideStray:
		p.setAside(i, plan, part.LeaderEpoch)
	case plan.Log != lifecycle.LeaveLog, plan.Loss != lifecycle.NoLoss:
		p.c.checkers.fail("ReplicaInvariants", "node %d partition %d: a sound disk with %+v gets the plan %+v", p.node.index, i, facts, plan)
		return false
	}
	if plan.Outcome == lifecycle.Create {
		d.forget(i)
		d.logs[i] = newPartitionLog()
		d.logs[i].keepsProducers = p.c.store != nil
	}
	if facts.Claim == lifecycle.Assigned && p.replicas[i] == nil {
		p.open(i)
	}
	return p.replicas[i] != nil
}

// setAside removes a log that was left behind when its replica was reassigned, at the latest in an epoch. The rename may fail after
// the normal epoch has gone.
func (p *process) setAside(i int, plan lifecycle.Plan, in model.LeaderEpoch) {
	d := p.node.disk
	d.dropped[i] = in
	if plan.ForgetEpoch {
		d.normal[i] = model.NoLeaderEpoch
	}
	if !p.w.chance(0.5) {
		d.forget(i)
	}
}

// drop removes a replica that a reassignment has taken away in an epoch. Its log may survive, because the removal of a
// directory is not synced.
func (p *process) drop(i int, in model.LeaderEpoch) {
	h := p.replicas[i]
	p.node.disk.dropped[i] = in
	p.w.note(p.node.index, "partition %d: is not a replica any more", int64(i))
	p.resigned(i)
	p.replicas[i] = nil
	h.failWaiters()
	if !p.w.chance(0.3) {
		p.node.disk.forget(i)
	}
}

func (p *process) open(i int) {
	d := p.node.disk
	l := d.logs[i]
	h := &hostedReplica{log: l, reading: make([]bool, len(p.c.nodes)), committedIn: model.NoLeaderEpoch}
	h.machine = replica.New(replica.Options{
		Node: p.node.id(), BrokerEpoch: p.brokerEpoch, Log: l, DurableEnd: l.synced, NormalEpoch: d.normal[i],
		HighWatermark: d.highWatermarks[i], LagMax: p.c.timing.lag,
	})
	h.hw = h.machine.HighWatermark()
	h.values = p.valuesOf(p.image, i)
	d.highWatermarks[i] = h.hw
	p.replicas[i] = h
	if l.synced < l.EndOffset() {
		p.sync() // as recovery does, also for a log that was left behind
	}
}
