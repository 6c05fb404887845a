package controller

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// MarkReplicasLost reports replicas that lack records which they have acknowledged (ADR 39). They stay in the ISR as lost, and so
// take no part in elections until a leader has seen that they are complete. A live partition's only replica is never marked: no leader
// could readmit it.
type MarkReplicasLost struct {
	// Node and BrokerEpoch identify the incarnation that reports.
	Node        model.NodeID
	BrokerEpoch model.BrokerEpoch
	// All stands for every replica of the node, also of soft-deleted topics. A node sends it before it is unfenced, when
	// it leads nothing and has answered in no election. Replicas then lists its soft-deleted only replicas that are gone.
	All      bool
	Replicas []LostReplica
}

// LostReplica is one item of MarkReplicasLost. It ends the leader epoch, which voids what the replica has acknowledged in it.
type LostReplica struct {
	Topic     model.TopicID
	Partition model.Partition
	// IfReplaceable is for a replica that can still serve most of its records. It is marked only if the others can elect a leader
	// without it.
	IfReplaceable bool
	// OfLeader says that the item is not about the reporting node, but about the leader of LeaderEpoch: that lacks records which the
	// reporting follower knows to be committed.
	OfLeader    bool
	LeaderEpoch model.LeaderEpoch
}

// ReplicasMarkedLost is the result of MarkReplicasLost. The image shows the outcome.
type ReplicasMarkedLost struct{}

// Name implements Command.
func (MarkReplicasLost) Name() string { return "MarkReplicasLost" }

// Decide implements Command.
func (c MarkReplicasLost) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	b := image.Brokers.ByID(c.Node)
	if b == nil || b.Epoch != c.BrokerEpoch {
		return nil, ReplicasMarkedLost{}, nil // the newer incarnation examines its disk itself
	}
	if c.All {
		return append(markAllLost(image, c.Node), c.markMissingSoftDeleted(image)...), ReplicasMarkedLost{}, nil
	}
	var records []meta.Record
	decided := make(map[partitionKey]bool, len(c.Replicas))
	for _, item := range c.Replicas {
		key := partitionKey{item.Topic, item.Partition}
		p := findPartition(image, key)
		if p == nil || decided[key] {
			continue
		}
		if record := item.change(image, p, c.Node); record != nil {
			decided[key] = true
			records = append(records, record)
		}
	}
	return records, ReplicasMarkedLost{}, nil
}

// change returns the record for an item, or nil if it is stale or there is nothing to do.
func (l *LostReplica) change(image *meta.Image, p *meta.Partition, reporter model.NodeID) *meta.PartitionChangeRecord {
	node := reporter
	if l.OfLeader {
		if p.LeaderEpoch != l.LeaderEpoch || p.Leader == model.NoNode || !p.Trusts(reporter) {
			return nil
		}
		node = p.Leader
	}
	record := &meta.PartitionChangeRecord{Topic: l.Topic, Index: l.Partition, Elect: true, Leader: p.Leader}
	switch {
	case !slices.Contains(p.Replicas, node):
		return nil
	case !p.Trusts(node) && p.Leader == model.NoNode:
		return nil // the next leader begins a new epoch anyway
	case !p.Trusts(node):
		return record
	case p.ReplicaCount() == 1, l.IfReplaceable && !replaceable(image, p, node):
		return nil
	}
	record.SetLost, record.Lost = true, withLost(p, node)
	if p.Leader == node {
		record.Leader = model.NoNode
	}
	return record
}

// replaceable reports whether a partition has a leader other than node, or can elect one cleanly without it.
func replaceable(image *meta.Image, p *meta.Partition, node model.NodeID) bool {
	if p.Leader != node && p.Leader != model.NoNode && !p.Trusts(node) {
		return true
	}
	without := *p
	without.Lost = withLost(p, node)
	return cleanlyElectable(image, &without)
}

// withLost returns the lost members of a partition's ISR together with node.
func withLost(p *meta.Partition, node model.NodeID) []model.NodeID {
	return filter(p.ISR, func(n model.NodeID) bool { return n == node || slices.Contains(p.Lost, n) })
}

func markAllLost(image *meta.Image, node model.NodeID) []meta.Record {
	var records []meta.Record
	for _, t := range liveAndSoftDeleted(image) {
		for i := range t.Partitions {
			if p := &t.Partitions[i]; p.Trusts(node) && p.ReplicaCount() > 1 {
				record := &meta.PartitionChangeRecord{Topic: t.ID, Index: model.Partition(i), SetLost: true, Lost: withLost(p, node)}
				record.Leader, record.Elect = model.NoNode, p.Leader == node
				records = append(records, record)
			}
		}
	}
	return records
}

// liveAndSoftDeleted returns all topics in a fixed order. The lost replicas of soft-deleted ones matter if they are undeleted.
func liveAndSoftDeleted(image *meta.Image) []*meta.Topic {
	topics := image.Topics.Sorted()
	for _, softDeleted := range image.SoftDeleted.Sorted() {
		topics = append(topics, &softDeleted.Topic)
	}
	return topics
}
