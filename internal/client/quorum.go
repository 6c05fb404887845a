package client

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/model"
)

// changeMax bounds a change: a node that gets a vote may have to catch up first.
const changeMax = 30 * time.Second

// AddVoter gives a node a vote on the metadata.
func (c *Cluster) AddVoter(ctx context.Context, node model.NodeID) error {
	ask := kmsg.NewPtrAddRaftVoterRequest()
	ask.VoterID, ask.TimeoutMillis = int32(node), int32(changeMax.Milliseconds())
	answer, err := ask.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	return refusal(answer.ErrorCode, answer.ErrorMessage)
}

// RemoveVoter takes a node's vote.
func (c *Cluster) RemoveVoter(ctx context.Context, node model.NodeID) error {
	ask := kmsg.NewPtrRemoveRaftVoterRequest()
	ask.VoterID = int32(node)
	answer, err := ask.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	return refusal(answer.ErrorCode, answer.ErrorMessage)
}

// Unregister has the cluster forget a node.
func (c *Cluster) Unregister(ctx context.Context, node model.NodeID) error {
	ask := kmsg.NewPtrUnregisterBrokerRequest()
	ask.BrokerID = int32(node)
	answer, err := ask.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	return refusal(answer.ErrorCode, answer.ErrorMessage)
}

// refusal is why something was not done; nil where it was.
func refusal(code int16, why *string) error {
	err := kerr.ErrorForCode(code)
	if err != nil && why != nil {
		return Explain(err, *why)
	}
	return err
}

// Quorum is who votes on the metadata, and who learns it.
type Quorum = kmsg.DescribeQuorumResponseTopicPartition

// Quorum asks for the quorum as its leader knows it.
func (c *Cluster) Quorum(ctx context.Context) (*Quorum, error) { return QuorumAt(ctx, c) }

// QuorumAt is Cluster.Quorum by way of any node.
func QuorumAt(ctx context.Context, to kmsg.Requestor) (*Quorum, error) {
	ask := kmsg.NewPtrDescribeQuorumRequest()
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic = "__cluster_metadata"
	topic.Partitions = append(topic.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	ask.Topics = append(ask.Topics, topic)
	answer, err := ask.RequestWith(ctx, to)
	switch {
	case err != nil:
		return nil, err
	case answer.ErrorCode != 0:
		return nil, refusal(answer.ErrorCode, answer.ErrorMessage)
	case len(answer.Topics) == 0 || len(answer.Topics[0].Partitions) == 0:
		return nil, errors.New("the cluster has not said who votes")
	}
	p := &answer.Topics[0].Partitions[0]
	return p, refusal(p.ErrorCode, p.ErrorMessage)
}
