package replica

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// View is one immutable version of the partition's metadata, with the state of its brokers from the same image.
type View struct {
	// Leader is a member of ISR, or model.NoNode.
	Leader      model.NodeID
	LeaderEpoch model.LeaderEpoch
	// PartitionEpoch grows with every change of Leader, ISR or Lost.
	PartitionEpoch model.PartitionEpoch
	// Members are the replicas in order of preference.
	Members []Member
	// MinInsync is min.insync.replicas.
	MinInsync int
	// Replaced is set once the replicas that a reassignment removes are to leave the ISR (meta.Partition.Replaced).
	Replaced bool
	// Cut voids records of a mirrored log; see PlanCut. ViewOf leaves it to the caller.
	Cut model.LogCut
	// Decisions is left to the caller too.
	Decisions Decisions
	// Refilling is set by the caller, with no Leader, while this replica is elected but gets records back from the object store. It
	// stays idle and holds its followers' positions, until a View of the same epoch names it as the leader.
	Refilling bool

	// otherRacks has the replicas outside the leader's rack if commits need two racks, and is empty otherwise.
	otherRacks members
}

// Member is one replica as the metadata knows it.
type Member struct {
	Node model.NodeID
	// BrokerEpoch is of the broker's newest registration.
	BrokerEpoch model.BrokerEpoch
	InSync      bool
	// Lost is set for an ISR member whose disk may have lost records that it once acknowledged.
	Lost bool
	// Down is set if the broker is fenced, shutting down or not registered. It cannot join the ISR.
	Down bool
	// Removing is set if a reassignment removes the replica. It does not join the ISR.
	Removing bool
}

// index returns a node's index in Members, or -1 if it is not a replica.
func (v *View) index(node model.NodeID) int {
	return slices.IndexFunc(v.Members, func(m Member) bool { return m.Node == node })
}

// ISR lists the members in sync.
func (v *View) ISR() []model.NodeID {
	var isr []model.NodeID
	for _, m := range v.Members {
		if m.InSync {
			isr = append(isr, m.Node)
		}
	}
	return isr
}

// ViewOf returns the View of a partition in a metadata image.
func ViewOf(p *meta.Partition, brokers meta.Brokers, minInsync int) View {
	v := View{
		Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch,
		Members: make([]Member, len(p.Replicas)),
		// While a reassignment adds replicas, the partition has to accept records before they have caught up.
		MinInsync: min(minInsync, len(p.Target()), p.ReplicaCount()),
		Replaced:  p.Replaced(),
	}
	for i, node := range p.Replicas {
		m := Member{Node: node, BrokerEpoch: -1, Down: true, InSync: slices.Contains(p.ISR, node), Lost: slices.Contains(p.Lost, node),
			Removing: slices.Contains(p.Removing, node)}
		if b := brokers.ByID(node); b != nil {
			m.BrokerEpoch, m.Down = b.Epoch, b.Fenced || b.Leaving
		}
		v.Members[i] = m
	}
	if p.Leader != model.NoNode && p.NeedsTwoRacks(brokers, minInsync) {
		v.requireTwoRacks(p, brokers)
	}
	return v
}
