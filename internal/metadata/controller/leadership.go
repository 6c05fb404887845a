package controller

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// electAfter returns the leader changes after a node has come up (registered or unfenced) or gone down (fenced). They
// affect the partitions that the node led, and the leaderless ones that only it can lead.
func electAfter(image *meta.Image, node model.NodeID, down bool) []meta.Record {
	var records []meta.Record
	for _, t := range image.Topics.Sorted() {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			leader, elect := leaderAfter(p, p.Lost, node, down)
			if !elect {
				continue
			}
			records = append(records, &meta.PartitionChangeRecord{
				Topic: t.ID, Index: model.Partition(i), Elect: true, Leader: leader,
			})
		}
	}
	return records
}

// leaderAfter decides the leader of one partition after a node has come up or gone down. lost lists the lost members
// after that event. If elect is false, nothing changes; otherwise leader is the new leader, or NoNode.
//
// An election needs answers from |ISR| − majority + 1 members (elections.go). If the node is the
// whole ISR, there is nobody else to ask or to elect, so it is elected at once, in a new epoch. Otherwise a
// partition that it led becomes leaderless, which starts an election among the other members.
func leaderAfter(p *meta.Partition, lost []model.NodeID, node model.NodeID, down bool) (leader model.NodeID, elect bool) {
	alone := slices.Equal(p.ISR, []model.NodeID{node}) && len(lost) == 0
	if alone && !down && (p.Leader == node || p.Leader == model.NoNode) {
		return node, true
	}
	return model.NoNode, p.Leader == node
}

// mayLead reports whether an ISR member can be elected: its broker is registered and unfenced, and it has lost no data.
func mayLead(image *meta.Image, p *meta.Partition, node model.NodeID) bool {
	b := image.Brokers.ByID(node)
	return b != nil && !b.Fenced && !slices.Contains(p.Lost, node)
}

// hasSuccessor reports whether a partition has an ISR member other than node that can be elected and is not shutting down.
func hasSuccessor(image *meta.Image, p *meta.Partition, node model.NodeID) bool {
	return slices.ContainsFunc(p.ISR, func(n model.NodeID) bool {
		return n != node && mayLead(image, p, n) && !image.Brokers.ByID(n).Leaving
	})
}

// hasTransferableLeaderships reports whether transferableLeaderships yields anything, without sorting the topics.
func hasTransferableLeaderships(image *meta.Image, node model.NodeID) bool {
	for t := range image.Topics.All() {
		for i := range t.Partitions {
			if p := &t.Partitions[i]; p.Leader == node && hasSuccessor(image, p, node) {
				return true
			}
		}
	}
	return false
}

// transferableLeaderships yields, in order, the partitions that a node leads and that another broker could lead.
func transferableLeaderships(image *meta.Image, node model.NodeID) func(yield func(*meta.Topic, model.Partition) bool) {
	return func(yield func(*meta.Topic, model.Partition) bool) {
		for _, t := range image.Topics.Sorted() {
			for i := range t.Partitions {
				p := &t.Partitions[i]
				if p.Leader == node && hasSuccessor(image, p, node) && !yield(t, model.Partition(i)) {
					return
				}
			}
		}
	}
}
