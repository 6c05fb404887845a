package replica

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// This file keeps committed records in two racks, for partitions that need that (ADR 43). The leader is part of every commit
// quorum, so it is enough that one follower outside its rack has them.

// requireTwoRacks completes the view of a partition whose commits need two racks.
func (v *View) requireTwoRacks(p *meta.Partition, brokers meta.Brokers) {
	for i, node := range p.Replicas {
		if brokers.RackOf(node) != brokers.RackOf(p.Leader) {
			v.otherRacks.add(i)
		}
	}
	if v.Replaced && len(p.Removing) > 0 { // an outgoing replica may have the only copy in a second rack
		staying := slices.DeleteFunc(slices.Clone(p.Target()), func(n model.NodeID) bool { return !p.Trusts(n) })
		v.Replaced = !brokers.InOneRack(staying)
	}
}

// LacksSecondRack reports whether nothing can be committed because the whole ISR is in one rack.
func (v *View) LacksSecondRack() bool { return v.otherRacks != 0 && v.otherRacks&v.inSync() == 0 }

// secondRackEnd returns the greatest offset below which the leader, and a member of set in another rack, have every record; 0 if
// there is no such member.
func (r *Replica) secondRackEnd(set members) model.Offset {
	return r.quorumEnd(set&r.view.otherRacks, 2)
}

// keepsSecondRack reports whether the smaller ISR next would elect a complete log after the loss of the leader's rack. An unclean
// election prefers the ISR's survivors, so one of them must have every record that may be committed. Without any, it compares all
// replicas; and since such an ISR commits nothing, those that leave it now stay complete.
func (r *Replica) keepsSecondRack(next members) bool {
	return next&r.view.otherRacks == 0 || r.secondRackEnd(next) >= r.maybeCommitted()
}
