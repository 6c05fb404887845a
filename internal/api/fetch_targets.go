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

func (c call) fetchTargets(plan *fetchPlan) []fetchTarget {
	targets := make([]fetchTarget, len(plan.partitions))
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
		targets[i] = t
	}
	return targets
}
