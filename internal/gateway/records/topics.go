package records

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/schema/rest"
)

// answerMax is how long the cluster may take, which has room for the election of a leader.
const answerMax = 20 * time.Second

// findTopic is FindTopic, and notes how many partitions the client now knows.
func (l *lease) findTopic(ctx context.Context, name string, create bool) (*client.TopicMetadata, error) {
	t, err := l.FindTopic(ctx, name, create)
	if err == nil {
		l.partitions.Store(int64(len(t.Partitions)))
	}
	return t, err
}

// checkPartition fails unless a topic has a partition.
func checkPartition(t *client.TopicMetadata, partition int32) error {
	if partition < 0 || int(partition) >= len(t.Partitions) {
		return rest.Errorf(partitionNotFound, "The topic has no partition %d; it has 0 to %d.", partition, len(t.Partitions)-1)
	}
	return nil
}

// partition returns the partition in the path, or nil if the route has none.
func (c *call) partition() (*int32, error) {
	text := c.PathValue("partition")
	if text == "" {
		return nil, nil
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		return nil, rest.Errorf(partitionNotFound, "%.50q is not the number of a partition.", text)
	}
	return new(int32(n)), nil
}

func (g *Gateway) listTopics(c *call) error {
	return g.clients.with(c, forReading, func(l *lease) error {
		topics, err := l.ListTopics(c.Context())
		l.partitions.Store(0)
		for _, t := range topics {
			l.partitions.Add(int64(len(t.Partitions)))
		}
		if err == nil {
			WriteJSON(c.w, http.StatusOK, append([]string{}, topics.Names()...))
		}
		return err
	})
}

func (g *Gateway) listPartitions(c *call) error {
	type replica struct {
		Broker int32 `json:"broker"`
		Leader bool  `json:"leader"`
		InSync bool  `json:"in_sync"`
	}
	type partition struct {
		Partition int32     `json:"partition"`
		Leader    int32     `json:"leader"`
		Replicas  []replica `json:"replicas"`
	}
	return g.clients.with(c, forReading, func(l *lease) error {
		ctx, cancel := context.WithTimeout(c.Context(), answerMax)
		defer cancel()
		t, err := l.findTopic(ctx, c.PathValue("topic"), false)
		if err != nil {
			return err
		}
		all := make([]partition, len(t.Partitions))
		for i, p := range t.Partitions {
			all[i] = partition{Partition: p.Partition, Leader: p.Leader}
			for _, node := range p.Replicas {
				all[i].Replicas = append(all[i].Replicas, replica{node, node == p.Leader, slices.Contains(p.ISR, node)})
			}
		}
		WriteJSON(c.w, http.StatusOK, all)
		return nil
	})
}

func (g *Gateway) listClusters(c *call) error {
	cluster := map[string]string{"kind": "KafkaCluster", "cluster_id": g.options.ClusterID()}
	WriteJSON(c.w, http.StatusOK, map[string]any{"kind": "KafkaClusterList", "data": []any{cluster}})
	return nil
}
