package meta

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
)

// RackOf returns a node's rack. Nodes without one share the rack "", as they do when replicas are placed.
func (b Brokers) RackOf(node model.NodeID) string {
	if broker := b.ByID(node); broker != nil {
		return broker.Rack
	}
	return ""
}

// InOneRack reports whether no two of the nodes are in different racks.
func (b Brokers) InOneRack(nodes []model.NodeID) bool {
	return !slices.ContainsFunc(nodes, func(n model.NodeID) bool { return b.RackOf(n) != b.RackOf(nodes[0]) })
}

// NeedsTwoRacks reports whether a record is committed only once it is in two racks (ADR 43). A min.insync.replicas of 1 asks for
// commits without a second copy, and so turns that off.
//
// During a reassignment, both the target and the replicas that have the records must be in enough racks: a partition that is being
// spread has to accept records before its new replicas have caught up.
func (p *Partition) NeedsTwoRacks(brokers Brokers, minInsync int) bool {
	catchingUp := func(n model.NodeID) bool { return slices.Contains(p.Adding, n) && !slices.Contains(p.ISR, n) }
	removing := func(n model.NodeID) bool { return slices.Contains(p.Removing, n) }
	return minInsync > 1 && p.inEnoughRacks(brokers, removing) && p.inEnoughRacks(brokers, catchingUp)
}

// inEnoughRacks reports whether the replicas, except some, are in at least isr.RacksMin racks.
func (p *Partition) inEnoughRacks(brokers Brokers, except func(model.NodeID) bool) bool {
	racks := make([]string, 0, isr.RacksMin)
	for _, node := range p.Replicas {
		if rack := brokers.RackOf(node); !except(node) && !slices.Contains(racks, rack) {
			racks = append(racks, rack)
		}
		if len(racks) == isr.RacksMin {
			return true
		}
	}
	return false
}
