package client

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/model"
)

// Reassigning returns the partitions that are being moved, each with the replicas that it gains.
// Package kadm cannot ask for all of them: it sends nothing for an empty list.
func (c *Cluster) Reassigning(ctx context.Context) (map[model.TopicPartition][]int32, error) {
	answer, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, c)
	if err == nil {
		err = refusal(answer.ErrorCode, answer.ErrorMessage)
	}
	if err != nil {
		return nil, fmt.Errorf("ask for what is being reassigned: %w", err)
	}
	moving := make(map[model.TopicPartition][]int32)
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			moving[model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)}] = p.AddingReplicas
		}
	}
	return moving, nil
}
