package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// createTimeout allows for thousands of partitions on a busy machine.
const createTimeout = 5 * time.Minute

// Topic describes a topic to create.
type Topic struct {
	Name       string
	Partitions int
	// Replicas are those of every partition, the leader first. If nil, the cluster places three replicas, or one
	// on each node if it has fewer.
	Replicas []int
	Configs  map[string]string
}

// CreateTopic creates a topic, and returns when all nodes know it with all replicas in sync.
func (c *Cluster) CreateTopic(ctx context.Context, t Topic) error {
	ctx, cancel := context.WithTimeout(ctx, createTimeout)
	defer cancel()
	creator, err := c.NewClient() // c.Client may have connections to nodes that have been killed since
	if err != nil {
		return err
	}
	defer creator.Close()
	unregistered := func(err error) bool { // the controller does not know all nodes yet
		return errors.Is(err, kerr.InvalidReplicationFactor) || errors.Is(err, kerr.InvalidReplicaAssignment)
	}
	err = retry.Every(100*time.Millisecond).Do(ctx, unregistered, func() error {
		response, err := t.request(min(len(c.Nodes), cluster.Size)).RequestWith(ctx, creator)
		if err != nil {
			return err
		}
		created := response.Topics[0]
		if err := kerr.ErrorForCode(created.ErrorCode); err != nil {
			return fmt.Errorf("%w: %s", err, *cmp.Or(created.ErrorMessage, new("")))
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("create topic %s: %w", t.Name, err)
	}
	_, err = c.View.AwaitTopic(ctx, t.Name, c.IDs(), cluster.FullISR)
	return err
}

func (t *Topic) request(replicas int) *kmsg.CreateTopicsRequest {
	wanted := kmsg.CreateTopicsRequestTopic{Topic: t.Name, NumPartitions: int32(t.Partitions), ReplicationFactor: int16(replicas)}
	if t.Replicas != nil {
		wanted.NumPartitions = -1
		wanted.ReplicationFactor = -1
		for p := range int32(t.Partitions) {
			assignment := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: nodeIDs(t.Replicas)}
			wanted.ReplicaAssignment = append(wanted.ReplicaAssignment, assignment)
		}
	}
	for name, value := range t.Configs {
		wanted.Configs = append(wanted.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	r := kmsg.NewPtrCreateTopicsRequest()
	r.TimeoutMillis = int32(createTimeout.Milliseconds())
	r.Topics = append(r.Topics, wanted)
	return r
}

// Reassign starts to move all partitions of a topic to the given replicas, in that order.
func (c *Cluster) Reassign(ctx context.Context, topic string, partitions int, replicas []int) error {
	var request kadm.AlterPartitionAssignmentsReq
	for p := range int32(partitions) {
		request.Assign(topic, p, nodeIDs(replicas))
	}
	responses, err := c.Admin.AlterPartitionAssignments(ctx, request)
	return cmp.Or(err, responses.Error())
}

func nodeIDs(ids []int) []int32 {
	var converted []int32
	for _, id := range ids {
		converted = append(converted, int32(id))
	}
	return converted
}
