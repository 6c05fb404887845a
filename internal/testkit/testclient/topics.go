package testclient

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

// createTimeoutMs is how long the controller may take to create a topic.
const createTimeoutMs = 60_000

// CreateTopic creates a topic, and returns its id. Settings are name=value. For a number, -1 means the cluster's default.
func (c *Client) CreateTopic(name string, partitions int32, replicas int16, settings ...string) model.UUID {
	c.t.Helper()
	id, err := c.create(counted(name, partitions, replicas), settings)
	require.NoError(c.t, err)
	return id
}

// CreateTopicOn is CreateTopic with the nodes of each partition: {{1, 2}, {3}} are two partitions, which nodes 1 and 3 lead.
func (c *Client) CreateTopicOn(name string, nodes [][]int32, settings ...string) model.UUID {
	c.t.Helper()
	id, err := c.create(assigned(name, nodes), settings)
	require.NoError(c.t, err)
	return id
}

// EnsureTopic tries CreateTopic until the topic exists. It is for a new cluster, whose controller may not know all nodes yet.
func (c *Client) EnsureTopic(name string, partitions int32, replicas int16, settings ...string) {
	c.t.Helper()
	c.ensure(counted(name, partitions, replicas), settings)
}

// EnsureTopicOn tries CreateTopicOn until the topic exists.
func (c *Client) EnsureTopicOn(name string, nodes [][]int32, settings ...string) {
	c.t.Helper()
	c.ensure(assigned(name, nodes), settings)
}

func (c *Client) ensure(topic kmsg.CreateTopicsRequestTopic, settings []string) {
	c.t.Helper()
	require.Eventually(c.t, func() error {
		if _, err := c.create(topic, settings); !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		}
		return nil
	})
}

func (c *Client) create(topic kmsg.CreateTopicsRequestTopic, settings []string) (model.UUID, error) {
	// Kafka's request has a list of settings, but the last value of a name is meant to override the earlier ones.
	values := make(map[string]string)
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		values[name] = value
	}
	for name, value := range values {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	ctx, cancel := c.context()
	defer cancel()
	request := kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{topic}, TimeoutMillis: createTimeoutMs}
	response, err := request.RequestWith(ctx, c)
	if err != nil {
		return model.UUID{}, fmt.Errorf("create topic %s: %w", topic.Topic, err)
	}
	created := response.Topics[0]
	if err = kerr.ErrorForCode(created.ErrorCode); err == nil {
		return created.TopicID, nil
	}
	if created.ErrorMessage != nil {
		err = fmt.Errorf("%w: %s", err, *created.ErrorMessage)
	}
	return model.UUID{}, fmt.Errorf("create topic %s: %w", topic.Topic, err)
}

// counted describes a topic whose replicas the controller places.
func counted(name string, partitions int32, replicas int16) kmsg.CreateTopicsRequestTopic {
	return kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: replicas}
}

// assigned describes a topic with the given nodes for each partition.
func assigned(name string, nodes [][]int32) kmsg.CreateTopicsRequestTopic {
	topic := counted(name, -1, -1)
	for partition, replicas := range nodes {
		assignment := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(partition), Replicas: replicas}
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, assignment)
	}
	return topic
}
