package controller

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// ElectionsAfterCopy gets leaders for the partitions of a cluster that was started from copies of its disks, taken at different moments
// (ADR 41). The replicas on the older copies are lost, so many partitions can have no clean election. Once all replicas of such a
// partition are up there is nothing to wait for, and the best log wins. That may be outside the ISR, which is as of another moment.
//
// It ends for a partition with its first leader, so that a later loss is left to the operator.
type ElectionsAfterCopy struct {
	// start is the last index before the cluster's start.
	start   model.BrokerEpoch
	waiting []partitionKey
}

// NewElectionsAfterCopy begins with the partitions of an image. start is the last index that any of the copies has.
func NewElectionsAfterCopy(image *meta.Image, start uint64) *ElectionsAfterCopy {
	e := &ElectionsAfterCopy{start: model.BrokerEpoch(start)}
	for _, t := range image.Topics.Sorted() {
		for i := range t.Partitions {
			if t.Partitions[i].ReplicaCount() > 1 {
				e.waiting = append(e.waiting, partitionKey{t.ID, model.Partition(i)})
			}
		}
	}
	return e
}

// Done reports whether every partition has had a leader, as of the last call of Next.
func (e *ElectionsAfterCopy) Done() bool { return len(e.waiting) == 0 }

// Next returns the commands that are due, in order. They may be repeated. An unclean election compares all replicas only if the whole
// ISR is lost, so the remaining members are marked first.
func (e *ElectionsAfterCopy) Next(image *meta.Image) (commands []Command) {
	isUp := func(node model.NodeID) bool {
		b := image.Brokers.ByID(node)
		return b != nil && !b.Fenced && b.Epoch > e.start
	}
	e.waiting = slices.DeleteFunc(e.waiting, func(key partitionKey) bool {
		p := findPartition(image, key)
		return p == nil || isUp(p.Leader)
	})
	marks := make(map[model.NodeID][]LostReplica)
	var elect ElectUncleanly
	for _, key := range e.waiting {
		p := findPartition(image, key)
		if len(filter(p.Replicas, isUp)) < len(p.Replicas) || cleanlyElectable(image, p) {
			continue
		}
		trusted := filter(p.ISR, p.Trusts)
		for _, node := range trusted {
			marks[node] = append(marks[node], LostReplica{Topic: key.topic, Partition: key.partition})
		}
		if len(trusted) == 0 {
			elect.Partitions = append(elect.Partitions, PartitionName{image.Topics.ByID(key.topic).Name, key.partition})
		}
	}
	for _, b := range image.Brokers.Sorted() {
		if len(marks[b.ID]) > 0 {
			commands = append(commands, MarkReplicasLost{Node: b.ID, BrokerEpoch: b.Epoch, Replicas: marks[b.ID]})
		}
	}
	if len(elect.Partitions) > 0 {
		commands = append(commands, elect)
	}
	return commands
}
