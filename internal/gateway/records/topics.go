package records

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/schema/rest"
)

const (
	// answerMax is how long the cluster may take, which has room for the election of a leader.
	answerMax = 20 * time.Second
	// The pause before a retry doubles from retryPauseMin to retryPauseMax.
	retryPauseMin = 5 * time.Millisecond
	retryPauseMax = 250 * time.Millisecond
	// topicBytesMax is Kafka's limit for a name.
	topicBytesMax = 249
)

// withRetries calls try until it says that it is done, or ctx ends. It returns the last error that says more than that.
func withRetries(ctx context.Context, try func() (done bool, _ error)) (last error) {
	_ = retry.Backoff{Min: retryPauseMin, Max: retryPauseMax}.Until(ctx, func() bool {
		done, err := try()
		if err == nil || last == nil || ctx.Err() == nil {
			last = err
		}
		return done
	})
	return last
}

// topic is a topic's metadata, with its partitions in order.
type topic = kmsg.MetadataResponseTopic

// findTopic asks for a topic. With create, the cluster may create it as it does for any producer.
func (l *lease) findTopic(ctx context.Context, name string, create bool) (found *topic, _ error) {
	if len(name) > topicBytesMax {
		return nil, kerr.InvalidTopicException
	}
	err := withRetries(ctx, func() (bool, error) {
		request := kmsg.NewPtrMetadataRequest()
		request.Topics, request.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: &name}}, create
		response, err := request.RequestWith(ctx, l)
		if err != nil {
			return true, err // kgo has retried
		} else if len(response.Topics) != 1 {
			return true, errors.New("the metadata has another topic")
		}
		found = &response.Topics[0]
		if err = kerr.ErrorForCode(found.ErrorCode); err == nil && len(found.Partitions) == 0 {
			err = kerr.LeaderNotAvailable
		}
		return !errors.Is(err, kerr.LeaderNotAvailable), err
	})
	if err != nil {
		return nil, err
	}
	l.partitions.Store(int64(len(found.Partitions)))
	slices.SortFunc(found.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int { return int(a.Partition - b.Partition) })
	return found, nil
}

// checkPartition fails unless a topic has a partition.
func checkPartition(t *topic, partition int32) error {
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
