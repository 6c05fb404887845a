package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
)

// AlterReplicaLogDirs (key 34), v0–v2 (KIP-113).
//
// Behaviour: moves replicas of this node to other log directories while they are in use. The response does not wait for
// the move, whose progress DescribeLogDirs shows. For a replica that is not on this node yet, the directory is
// remembered and the response is REPLICA_NOT_AVAILABLE: Kafka's tool retries until the replica is there.
// Versions: v2 flexible.
// Divergence: a move that a restart has interrupted starts over.

func (h *Handler) alterReplicaLogDirs(_ context.Context, c call, r *kmsg.AlterReplicaLogDirsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrAlterReplicaLogDirsResponse()
	at := make(map[string]int) // in the response, by topic
	for _, dir := range r.Dirs {
		for _, t := range dir.Topics {
			i, ok := at[t.Topic]
			if !ok {
				i = len(resp.Topics)
				at[t.Topic] = i
				out := kmsg.NewAlterReplicaLogDirsResponseTopic()
				out.Topic = t.Topic
				resp.Topics = append(resp.Topics, out)
			}
			for _, number := range t.Partitions {
				out := kmsg.NewAlterReplicaLogDirsResponseTopicPartition()
				out.Partition = number
				out.ErrorCode = c.alterDirectory(topicPartition(t.Topic, number), dir.Dir)
				resp.Topics[i].Partitions = append(resp.Topics[i].Partitions, out)
			}
		}
	}
	return resp, nil
}

func (c call) alterDirectory(name model.TopicPartition, dir string) int16 {
	if err := c.checkPartitionExists(name); err != nil {
		return wireCode(err)
	}
	return wireCode(c.h.Moves.AlterDirectory(name, dir))
}
