package client

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

// Each node lists the groups and transactional ids that it coordinates. Those of a partition without a leader are in no list, and no node
// answers with an error for them, as in Kafka. So whoever merges the lists has to check that they are all there is.

// The topics whose leaders are the coordinators.
const (
	OffsetsTopic      = "__consumer_offsets"
	TransactionsTopic = "__transaction_state"
)

// CheckCoordinators returns a kerr.CoordinatorNotAvailable if a partition of OffsetsTopic or TransactionsTopic has no leader. chronik tells
// that to any user. Kafka tells only one who may describe the topic, and passes the check for others.
func CheckCoordinators(ctx context.Context, node kmsg.Requestor, topic string) error {
	offline, err := offlineCoordinators(ctx, node, topic)
	switch {
	case err != nil:
		return fmt.Errorf("ask whether the list is complete: %w", err)
	case offline == 0:
		return nil
	}
	return Explain(kerr.CoordinatorNotAvailable,
		fmt.Sprintf("the list is incomplete: no node leads %d of the partitions of %s; see chronik cluster health", offline, topic))
}

func offlineCoordinators(ctx context.Context, node kmsg.Requestor, topic string) (offline int, _ error) {
	if report := (nodeinfo.Request{}).Report(ctx, node); report != nil {
		return report.Uncoordinated[topic], nil
	}
	metadata, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}).RequestWith(ctx, node)
	if err != nil {
		return 0, err
	}
	for _, t := range metadata.Topics {
		for _, p := range t.Partitions {
			if p.Leader < 0 {
				offline++
			}
		}
	}
	return offline, nil
}

// ListGroups is kadm's method, but also fails if some groups have no coordinator. With an error it may return the others.
func (c *Cluster) ListGroups(ctx context.Context, states ...string) (kadm.ListedGroups, error) {
	return c.ListGroupsByType(ctx, nil, states...)
}

// ListGroupsByType is ListGroups for some types of groups.
func (c *Cluster) ListGroupsByType(ctx context.Context, types []string, states ...string) (kadm.ListedGroups, error) {
	listed, err := c.Client.ListGroupsByType(ctx, types, states...)
	if err == nil {
		err = CheckCoordinators(ctx, c, OffsetsTopic)
	}
	return listed, err
}

// ListTransactions is kadm's method, but also fails if some ids have no coordinator. With an error it may return the others.
func (c *Cluster) ListTransactions(ctx context.Context, producers []int64, states []string) (kadm.ListedTransactions, error) {
	listed, err := c.Client.ListTransactions(ctx, producers, states)
	if err == nil {
		err = CheckCoordinators(ctx, c, TransactionsTopic)
	}
	return listed, err
}
