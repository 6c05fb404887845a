package controller

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Only the leader of the current epoch can advance the log start offset, and it never decreases. It survives a
// snapshot and an undelete.
func TestALogStartOnlyGrows(t *testing.T) {
	c := softDeletingCluster(t)
	id := c.create(topicOf("t", 1, 3))[0].ID
	before := c.image.Topics.ByID(id).Partitions[0]
	advance := func(node model.NodeID, epoch model.LeaderEpoch, want model.Offset, starts ...model.Offset) {
		t.Helper()
		command := AdvanceLogStarts{Node: node, Changes: []LogStartChange{{Topic: id, Partition: 7, Start: 1}}}
		for _, start := range starts {
			command.Changes = append(command.Changes, LogStartChange{Topic: id, LeaderEpoch: epoch, Start: start})
		}
		must[LogStartsAdvanced](c, command)
		topic := c.image.Topics.ByID(id)
		if start, epoch := topic.StartOf(0), topic.Partitions[0].PartitionEpoch; start != want || epoch != before.PartitionEpoch {
			t.Fatalf("after %v: start %d and partition epoch %d, want %d and %d", starts, start, epoch, want, before.PartitionEpoch)
		}
	}
	advance(before.Leader, before.LeaderEpoch, 9, 5, 9, 7)
	advance(before.Leader, before.LeaderEpoch, 9, 8)
	advance(before.Leader, before.LeaderEpoch+1, 9, 20)
	advance(before.Replicas[1], before.LeaderEpoch, 9, 20)

	must[DeleteTopicsResult](c, DeleteTopics{Topics: []DeleteTopic{{Name: "t"}}})
	var err error
	if c.image, err = meta.DecodeSnapshot(meta.EncodeSnapshot(c.image)); err != nil {
		t.Fatal(err)
	}
	must[CreateTopicsResult](c, UndeleteTopic{Topic: "t", ID: id})
	if start := c.image.Topics.ByID(id).StartOf(0); start != 9 {
		t.Errorf("the undeleted partition starts at %d", start)
	}
}

// A start from before metadata.version 32 counts from a follower too, but not from one that may have other records than the leader.
func TestAnInheritedStartCountsFromATrustedReplica(t *testing.T) {
	c := softDeletingCluster(t)
	id := c.create(topicOf("t", 1, 3))[0].ID
	replicas := c.image.Topics.ByID(id).Partitions[0].Replicas
	follower, lost := replicas[1], replicas[2]
	must[ReplicasMarkedLost](c, MarkReplicasLost{Node: lost, BrokerEpoch: c.image.Brokers.ByID(lost).Epoch, All: true})
	for _, step := range []struct {
		node        model.NodeID
		start, want model.Offset
	}{{lost, 9, 0}, {follower, 5, 5}, {replicas[0], 3, 5}} {
		must[LogStartsAdvanced](c, AdvanceLogStarts{Node: step.node, Changes: []LogStartChange{{Topic: id, LeaderEpoch: model.NoLeaderEpoch, Start: step.start}}})
		if start := c.image.Topics.ByID(id).StartOf(0); start != step.want {
			t.Errorf("after node %d has reported %d, the partition starts at %d, want %d", step.node, step.start, start, step.want)
		}
	}
}
