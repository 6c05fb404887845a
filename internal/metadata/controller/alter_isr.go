package controller

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// AlterISR carries a leader's proposals to change the ISRs of many partitions at once.
//
// The leader learns the outcome only from the image. It keeps a proposal pending, and requires a commit quorum in both
// the old and the proposed ISR, until it applies an image with a greater partition epoch than the proposal's. The
// proposal is then either accepted or rejected, and the image shows which. This is correct because:
//
//  1. A change that names the current leader, leader epoch and partition epoch always yields a record: the new ISR if
//     it is acceptable, and otherwise an empty record that only increments the partition epoch.
//  2. Every record of a partition increments its partition epoch.
//  3. So at most one proposal per partition epoch is ever decided, however often it is resent. Any copy still in
//     flight is stale once the epoch has grown.
//
// Without the empty record, a proposal that is rejected now (because a joining replica is fenced) could be accepted
// later from a delayed copy, after the leader has abandoned it and gone back to the old ISR alone.
//
// A proposal that Verdicts.defersShrink holds back is not decided at all. It is as if it were lost, and the leader sends it again.
type AlterISR struct {
	Node        model.NodeID
	BrokerEpoch model.BrokerEpoch
	Changes     []ISRChange
}

// ISRChange is what a partition's leader proposes.
type ISRChange struct {
	Topic     model.TopicID
	Partition model.Partition
	// LeaderEpoch and PartitionEpoch identify the state that the proposal is based on.
	LeaderEpoch    model.LeaderEpoch
	PartitionEpoch model.PartitionEpoch
	ISR            []ISRMember    // in any order
	Lost           []model.NodeID // the members that remain lost, in any order
}

// ISRMember is a proposed ISR member, with the broker epoch that the leader knows from its replication stream. The
// epoch is checked only for joining members (KIP-903): existing members were marked lost, if necessary, when they
// registered.
type ISRMember struct {
	Node        model.NodeID
	BrokerEpoch model.BrokerEpoch
}

// ISRsAltered is the result of AlterISR. The image shows the outcome.
type ISRsAltered struct{}

// Name implements Command.
func (AlterISR) Name() string { return "AlterISR" }

// Decide implements Command.
func (c AlterISR) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	b := image.Brokers.ByID(c.Node)
	if b == nil || b.Epoch != c.BrokerEpoch {
		return nil, ISRsAltered{}, nil // a newer registration has ended its leaderships
	}
	var records []meta.Record
	decided := make(map[partitionKey]bool, len(c.Changes))
	for i := range c.Changes {
		change := &c.Changes[i]
		key := partitionKey{change.Topic, change.Partition}
		p := findPartition(image, key)
		if p == nil || decided[key] || change.isStale(p, c.Node) || env.Verdicts.defersShrink(image, change, p) {
			continue
		}
		decided[key] = true
		record := &meta.PartitionChangeRecord{Topic: change.Topic, Index: change.Partition}
		if change.isAcceptable(image, p) {
			record.SetLost = true
			record.ISR, record.Lost = change.sets(p)
		}
		records = append(records, record)
	}
	return records, ISRsAltered{}, nil
}

// partitionKey identifies a partition by its topic's id.
type partitionKey struct {
	topic     model.TopicID
	partition model.Partition
}

// compare orders keys by topic id, and then by partition.
func (k partitionKey) compare(l partitionKey) int {
	return cmp.Or(bytes.Compare(k.topic[:], l.topic[:]), cmp.Compare(k.partition, l.partition))
}

// findPartition returns a partition of the image, or nil.
func findPartition(image *meta.Image, key partitionKey) *meta.Partition {
	t := image.Topics.ByID(key.topic)
	if t == nil || key.partition < 0 || int(key.partition) >= len(t.Partitions) {
		return nil
	}
	return &t.Partitions[key.partition]
}

// isStale reports whether the partition has changed since the proposal was made, or node does not lead it.
func (c *ISRChange) isStale(p *meta.Partition, node model.NodeID) bool {
	return p.Leader != node || p.LeaderEpoch != c.LeaderEpoch || p.PartitionEpoch != c.PartitionEpoch
}

// isAcceptable reports whether the proposed ISR consists of distinct replicas, includes the leader, adds only eligible
// members, and marks no further member as lost.
func (c *ISRChange) isAcceptable(image *meta.Image, p *meta.Partition) bool {
	leads := false
	for i, m := range c.ISR {
		twice := slices.ContainsFunc(c.ISR[:i], func(o ISRMember) bool { return o.Node == m.Node })
		if twice || !slices.Contains(p.Replicas, m.Node) {
			return false
		}
		trusted := slices.Contains(p.ISR, m.Node) && !slices.Contains(p.Lost, m.Node)
		if joins := !trusted && !slices.Contains(c.Lost, m.Node); joins && !m.mayJoin(image) {
			return false
		}
		leads = leads || m.Node == p.Leader
	}
	for _, n := range c.Lost {
		if !slices.Contains(p.Lost, n) {
			return false
		}
	}
	return leads
}

// mayJoin reports whether a replica is eligible to join the ISR. Its broker must not be fenced or shutting down, and
// must still be the incarnation that the leader replicated to: a newer one may have an empty disk.
func (m ISRMember) mayJoin(image *meta.Image) bool {
	b := image.Brokers.ByID(m.Node)
	return b != nil && b.Epoch == m.BrokerEpoch && !b.Fenced && !b.Leaving
}

// sets returns the proposed ISR and its lost members, in the order of Replicas.
func (c *ISRChange) sets(p *meta.Partition) (isr, lost []model.NodeID) {
	for _, n := range p.Replicas {
		if !slices.ContainsFunc(c.ISR, func(m ISRMember) bool { return m.Node == n }) {
			continue
		}
		isr = append(isr, n)
		if slices.Contains(c.Lost, n) {
			lost = append(lost, n)
		}
	}
	return isr, lost
}
