package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Controller returns the leader of the metadata quorum.
func (a *Admin) Controller(ctx context.Context) (int, error) {
	p, err := a.quorum(ctx)
	if err != nil {
		return 0, err
	}
	return int(p.LeaderID), nil
}

// AddVoters makes the nodes voters of the metadata quorum. It retries until all are, or ctx ends: a node may have to start
// or catch up first, and a delayed request may still remove one.
func (a *Admin) AddVoters(ctx context.Context, nodes ...int) error {
	return withRetries(ctx, func(asked context.Context) error {
		p, err := a.quorum(asked)
		if err != nil {
			return err
		}
		var without []int
		for _, n := range nodes {
			if !isVoter(p, n) {
				without = append(without, n)
				err = errors.Join(err, a.addVoter(asked, n))
			}
		}
		if err == nil && len(without) > 0 {
			p, err = a.quorum(asked)
			if err == nil && slices.ContainsFunc(without, func(n int) bool { return !isVoter(p, n) }) {
				err = errors.New("the votes that were given are not there")
			}
		}
		if err != nil {
			return fmt.Errorf("nodes %v have no vote on the metadata: %w", without, err)
		}
		return nil
	})
}

// isVoter reports whether a node is a voter.
func isVoter(p *kmsg.DescribeQuorumResponseTopicPartition, node int) bool {
	return slices.ContainsFunc(p.CurrentVoters,
		func(v kmsg.DescribeQuorumResponseTopicPartitionReplicaState) bool { return int(v.ReplicaID) == node })
}

// quorum describes the metadata quorum.
func (a *Admin) quorum(ctx context.Context) (*kmsg.DescribeQuorumResponseTopicPartition, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r := kmsg.NewPtrDescribeQuorumRequest()
	t, p := kmsg.NewDescribeQuorumRequestTopic(), kmsg.NewDescribeQuorumRequestTopicPartition()
	t.Topic = "__cluster_metadata"
	t.Partitions = append(t.Partitions, p)
	r.Topics = append(r.Topics, t)
	answer, err := r.RequestWith(ctx, a.client)
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
		return nil, err
	}
	for _, t := range answer.Topics {
		for i := range t.Partitions {
			if p := &t.Partitions[i]; p.ErrorCode == 0 && p.LeaderID > 0 {
				return p, nil
			}
		}
	}
	return nil, errors.New("nobody leads the metadata")
}

// RemoveVoter removes a voter from the metadata quorum. It retries until the node is none, or ctx ends. A failed request may
// still have taken effect.
func (a *Admin) RemoveVoter(ctx context.Context, node int) error {
	err := withRetries(ctx, func(asked context.Context) error {
		r := kmsg.NewPtrRemoveRaftVoterRequest()
		r.VoterID = int32(node)
		answer, err := r.RequestWith(asked, a.client)
		if err != nil {
			return err
		}
		if err := errorUnless(kerr.VoterNotFound, answer.ErrorCode, answer.ErrorMessage); err != nil {
			return err
		}
		p, err := a.quorum(asked)
		if err == nil && isVoter(p, node) {
			err = errors.New("it has one again")
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("take the vote of node %d: %w", node, err)
	}
	return nil
}

// addVoter sends one AddRaftVoter request.
func (a *Admin) addVoter(ctx context.Context, node int) error {
	r := kmsg.NewPtrAddRaftVoterRequest()
	r.VoterID, r.TimeoutMillis = int32(node), int32(requestTimeout.Milliseconds())
	answer, err := r.RequestWith(ctx, a.client)
	if err != nil {
		return err
	}
	return errorUnless(kerr.DuplicateVoter, answer.ErrorCode, answer.ErrorMessage)
}

// errorUnless converts a response's error code and message to an error. It returns nil for already, which means that the
// change had been made before.
func errorUnless(already error, code int16, why *string) error {
	err := kerr.ErrorForCode(code)
	switch {
	case errors.Is(err, already):
		return nil
	case err != nil && why != nil:
		return fmt.Errorf("%w: %s", err, *why)
	}
	return err
}

// Unregister removes a node without a vote and without replicas from the cluster.
func (a *Admin) Unregister(ctx context.Context, node int) error {
	return withRetries(ctx, func(asked context.Context) error {
		answer, err := (&kmsg.UnregisterBrokerRequest{BrokerID: int32(node)}).RequestWith(asked, a.client)
		if err != nil {
			return err
		}
		return errorUnless(kerr.BrokerIDNotRegistered, answer.ErrorCode, answer.ErrorMessage)
	})
}
