package api

import (
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
)

// fetchTarget is a partition of a fetch as this node sees it.
type fetchTarget struct {
	asked  *fetchPartition
	name   model.TopicPartition
	counts *topicCounts // nil where there is no such topic
	local  *partition.Partition
	err    error
}

// refusedBytesMax bounds what a session keeps of partitions that are refused. Any client can name
// those without end, and a session outlives its connection.
const refusedBytesMax = 64 << 10

func (c call) fetchTargets(plan *fetchPlan) []fetchTarget {
	targets := make([]fetchTarget, len(plan.partitions))
	refused := 0
	for i, asked := range plan.partitions {
		t := fetchTarget{asked: asked}
		topic, err := c.topicSince(13, asked.key.topic, asked.key.id)
		if err != nil {
			t.err = err
		} else {
			t.name = model.TopicPartition{Topic: topic.Name, Partition: model.Partition(asked.key.partition)}
			t.counts = c.h.topics.of(topic.ID)
			t.local, t.err = c.held(t.name)
		}
		if t.err != nil {
			refused += partitionBytes + len(asked.key.topic)
		}
		targets[i] = t
	}
	if refused > refusedBytesMax {
		c.h.sessions.evict(plan)
	}
	return targets
}
