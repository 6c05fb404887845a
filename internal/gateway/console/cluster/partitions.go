package cluster

import (
	"context"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
)

// topicBytesMax is the longest name that Kafka allows.
const topicBytesMax = 249

type partitions struct {
	Nodes      []int32     `json:"nodes"`
	Partitions []partition `json:"partitions"`
}

type logs struct {
	Logs    []nodeinfo.Log `json:"logs"`
	Limited bool           `json:"limited"`
	gaps
}

// topicOf returns the query's topic, or "" for all topics.
func topicOf(c endpoint.Call) (string, error) {
	topic := c.Query.Get("topic")
	if len(topic) > topicBytesMax {
		return "", endpoint.Invalid("a topic's name has at most %d characters", topicBytesMax)
	}
	return topic, nil
}

func getPartitions(ctx context.Context, c endpoint.Call) (*partitions, error) {
	topic, err := topicOf(c)
	if err != nil {
		return nil, err
	}
	v, err := fetchView(ctx, c, nodeinfo.Request{Topic: topic})
	if err != nil {
		return nil, err
	}
	if topic != "" && len(v.partitions) == 0 {
		return nil, endpoint.NotFound("there is no topic %q, or you lack DESCRIBE on it", topic)
	}
	answer := &partitions{Nodes: []int32{}, Partitions: nonNil(v.partitions)}
	for _, n := range v.described.Layout.Nodes {
		if !n.ControllerOnly {
			answer.Nodes = append(answer.Nodes, n.ID)
		}
	}
	return answer, nil
}

func getLogs(ctx context.Context, c endpoint.Call) (*logs, error) {
	topic, err := topicOf(c)
	if err != nil {
		return nil, err
	}
	r, err := askAll(ctx, c, nodeinfo.Request{Logs: true, Topic: topic})
	if err != nil {
		return nil, err
	}
	return &logs{Logs: nonNil(slices.Collect(maps.Values(r.logs()))), Limited: r.own().Limited, gaps: r.gaps}, nil
}

// logs merges the logs of all reports. If two nodes claim to lead a partition, the higher leader epoch wins.
func (r *responses) logs() map[model.TopicPartition]nodeinfo.Log {
	all := make(map[model.TopicPartition]nodeinfo.Log)
	for _, report := range r.reports {
		for _, log := range report.Logs {
			name := model.TopicPartition{Topic: log.Topic, Partition: model.Partition(log.Partition)}
			if other, found := all[name]; !found || other.Epoch < log.Epoch {
				all[name] = log
			}
		}
	}
	return all
}
