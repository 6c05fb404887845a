package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// requestTimeout bounds one request to one node.
	requestTimeout = 2 * time.Second
	// convergeTimeout is how long the nodes may take to agree on an expected state.
	convergeTimeout = 60 * time.Second
	// pollInterval is the time between two checks for that state.
	pollInterval = 10 * time.Millisecond
)

// View queries individual nodes for their view of the cluster's metadata.
type View struct {
	clients map[int]*kgo.Client // by node
}

// NewView makes a view of all nodes, whether they run or not.
func NewView(c *Cluster) (*View, error) {
	v := &View{clients: map[int]*kgo.Client{}}
	for _, n := range c.Nodes {
		client, err := kgo.NewClient(kgo.SeedBrokers(n.Addr), kgo.DialTimeout(requestTimeout))
		if err != nil {
			return nil, err
		}
		v.clients[n.ID] = client
	}
	return v, nil
}

// Close closes the connections.
func (v *View) Close() {
	for _, c := range v.clients {
		c.Close()
	}
}

func (v *View) request(ctx context.Context, node int, request kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	response, err := v.clients[node].SeedBrokers()[0].Request(ctx, request)
	if errors.Is(err, io.EOF) { // the connection was to an earlier process of this node
		response, err = v.clients[node].SeedBrokers()[0].Request(ctx, request)
	}
	if err != nil {
		return nil, fmt.Errorf("node %d: %w", node, err)
	}
	return response, nil
}

// Partition is one partition as a node knows it.
type Partition struct {
	Leader, Epoch int
	Replicas, ISR []int
}

// Topic returns a node's view of a topic's partitions, indexed by partition.
func (v *View) Topic(ctx context.Context, node int, topic string) ([]Partition, error) {
	request := kmsg.NewPtrMetadataRequest()
	t := kmsg.NewMetadataRequestTopic()
	t.Topic = &topic
	request.Topics = append(request.Topics, t)
	response, err := v.request(ctx, node, request)
	if err != nil {
		return nil, err
	}
	found := response.(*kmsg.MetadataResponse).Topics[0]
	if err := kerr.ErrorForCode(found.ErrorCode); err != nil {
		return nil, fmt.Errorf("node %d: topic %s: %w", node, topic, err)
	}
	partitions := make([]Partition, len(found.Partitions))
	for _, p := range found.Partitions {
		if int(p.Partition) >= len(partitions) {
			return nil, fmt.Errorf("node %d: partition %d of %d", node, p.Partition, len(partitions))
		}
		partitions[p.Partition] = Partition{Leader: int(p.Leader), Epoch: int(p.LeaderEpoch), Replicas: ints(p.Replicas), ISR: ints(p.ISR)}
	}
	return partitions, nil
}

// Brokers returns the number of brokers that serve in the cluster with the given bootstrap addresses. It asks as chronik's command
// line does, to which a node does not list the brokers that have just fallen silent.
func Brokers(ctx context.Context, addr string) (int, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(addr, ",")...), kgo.DialTimeout(requestTimeout), kgo.ClientID("chronik"))
	if err != nil {
		return 0, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{} // none
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return 0, err
	}
	return len(response.Brokers), nil
}

func ints(ids []int32) []int {
	var all []int
	for _, id := range ids {
		all = append(all, int(id))
	}
	return all
}

// Bytes returns the total size of a node's replicas of a topic.
func (v *View) Bytes(ctx context.Context, node int, topic string) (int64, error) {
	response, err := v.request(ctx, node, kmsg.NewPtrDescribeLogDirsRequest())
	if err != nil {
		return 0, err
	}
	var sum int64
	for _, dir := range response.(*kmsg.DescribeLogDirsResponse).Dirs {
		if err := kerr.ErrorForCode(dir.ErrorCode); err != nil {
			return 0, fmt.Errorf("node %d: %w", node, err)
		}
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				if t.Topic == topic {
					sum += p.Size
				}
			}
		}
	}
	return sum, nil
}

// Controller returns the node that the given node considers the active controller.
func (v *View) Controller(ctx context.Context, node int) (int, error) {
	request := kmsg.NewPtrDescribeQuorumRequest()
	t := kmsg.NewDescribeQuorumRequestTopic()
	t.Topic = "__cluster_metadata"
	t.Partitions = append(t.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	request.Topics = append(request.Topics, t)
	response, err := v.request(ctx, node, request)
	if err != nil {
		return 0, err
	}
	quorum := response.(*kmsg.DescribeQuorumResponse)
	if err := kerr.ErrorForCode(quorum.ErrorCode); err != nil {
		return 0, err
	}
	p := quorum.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
		return 0, err
	}
	if p.LeaderID < 1 {
		return 0, fmt.Errorf("node %d knows no controller", node)
	}
	return int(p.LeaderID), nil
}

// UpdateFeature asks a node to upgrade a feature. code is the Kafka error in its response, if any.
func (v *View) UpdateFeature(ctx context.Context, node int, name string, level int16) (code error, message string, err error) {
	request, feature := kmsg.NewPtrUpdateFeaturesRequest(), kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	const upgrade = 1
	feature.Feature, feature.MaxVersionLevel, feature.UpgradeType = name, level, upgrade
	request.FeatureUpdates, request.TimeoutMillis = append(request.FeatureUpdates, feature), int32(requestTimeout.Milliseconds())
	response, err := v.request(ctx, node, request)
	if err != nil {
		return nil, "", err
	}
	answer := response.(*kmsg.UpdateFeaturesResponse)
	if answer.ErrorMessage != nil {
		message = *answer.ErrorMessage
	}
	return kerr.ErrorForCode(answer.ErrorCode), message, nil
}

// SetTopic asks a node to change one setting of a topic.
func (v *View) SetTopic(ctx context.Context, node int, topic, name, value string) error {
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	resource, config := kmsg.NewIncrementalAlterConfigsRequestResource(), kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	config.Name, config.Value = name, &value
	resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeTopic, topic
	resource.Configs = append(resource.Configs, config)
	request.Resources = append(request.Resources, resource)
	response, err := v.request(ctx, node, request)
	if err != nil {
		return err
	}
	answer := response.(*kmsg.IncrementalAlterConfigsResponse).Resources[0]
	if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
		return fmt.Errorf("%s of %s: %w", name, topic, err)
	}
	return nil
}

// AwaitController waits until the given nodes agree on the active controller, and returns it.
func (v *View) AwaitController(ctx context.Context, nodes ...int) (int, error) {
	var controller int
	err := v.await(ctx, func(ctx context.Context) error {
		var known []int
		for _, node := range nodes {
			id, err := v.Controller(ctx, node)
			if err != nil {
				return err
			}
			known = append(known, id)
		}
		if slices.Min(known) != slices.Max(known) {
			return fmt.Errorf("nodes %v take %v for the controller", nodes, known)
		}
		controller = known[0]
		return nil
	})
	return controller, err
}

// AwaitTopic waits until the given nodes agree on a topic's partitions and holds returns nil for them.
func (v *View) AwaitTopic(ctx context.Context, topic string, nodes []int, holds func([]Partition) error) ([]Partition, error) {
	var partitions []Partition
	err := v.await(ctx, func(ctx context.Context) error {
		for i, node := range nodes {
			seen, err := v.Topic(ctx, node, topic)
			switch {
			case err != nil:
				return err
			case i > 0 && fmt.Sprint(seen) != fmt.Sprint(partitions):
				return fmt.Errorf("topic %s: nodes %d and %d differ: %v, %v", topic, nodes[0], node, partitions, seen)
			}
			partitions = seen
		}
		return holds(partitions)
	})
	return partitions, err
}

// FullISR returns an error unless every partition has a leader and all its replicas in the ISR.
func FullISR(partitions []Partition) error {
	for i, p := range partitions {
		if p.Leader < 1 || len(p.ISR) != len(p.Replicas) {
			return fmt.Errorf("partition %d lacks a leader or a full ISR: %+v", i, p)
		}
	}
	return nil
}

// LedBy returns a check that node leads the first partition, and that all partitions have a full ISR.
func LedBy(node int) func([]Partition) error {
	return func(partitions []Partition) error {
		if len(partitions) == 0 || partitions[0].Leader != node {
			return fmt.Errorf("node %d does not lead %+v", node, partitions)
		}
		return FullISR(partitions)
	}
}

// await retries ask until it succeeds. On timeout it returns the last error.
func (v *View) await(ctx context.Context, ask func(context.Context) error) error {
	return Await(ctx, convergeTimeout, pollInterval, ask)
}

// Await calls look at the interval every until it succeeds. After atMost, or when ctx ends, it returns the last error.
func Await(ctx context.Context, atMost, every time.Duration, look func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, atMost)
	defer cancel()
	again := time.NewTicker(every)
	defer again.Stop()
	for {
		err := look(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		}
	}
}
