package copyback

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
)

// subscription is what a group's members consume. If they do not say, it is any topic.
type subscription struct {
	topics []string
	any    bool
}

func (s subscription) has(topic string) bool { return s.any || slices.Contains(s.topics, topic) }

// subscriptionOf returns what a group's members consume in a cluster.
func subscriptionOf(ctx context.Context, c *client.Cluster, listed kadm.ListedGroups, id string) (s subscription, _ error) {
	g, exists := listed[id]
	if !exists || g.State == "Empty" || g.State == "Dead" {
		return s, nil
	}
	classic, err := c.DescribeGroups(ctx, id)
	if d := classic[id]; err == nil && d.Err == nil && d.State != "Dead" {
		for _, member := range d.Members {
			if joined, ok := member.Join.AsConsumer(); ok && len(joined.Topics) > 0 {
				s.topics = append(s.topics, joined.Topics...)
			} else {
				s.any = true // as during a rebalance
			}
		}
		return s, nil
	}
	if g.State == "" { // Kafka before 2.6 lists no states, and has only classic groups
		return s, errors.Join(err, classic[id].Err)
	}
	consumer, err := c.DescribeConsumerGroups(ctx, id)
	for _, member := range consumer[id].Members {
		s.topics = slices.Concat(s.topics, member.SubscribedTopics, member.Assignment.Topics(), member.TargetAssignment.Topics())
	}
	s.any = err != nil || consumer[id].Err != nil
	return s, context.Cause(ctx)
}

// commit commits offsets at Kafka, unless the group's members there consume one of their topics.
func (c *Copier) commit(ctx context.Context, group string, offsets kadm.Offsets) error {
	if len(offsets) == 0 {
		return nil
	}
	committed, err := c.kafka.CommitOffsets(ctx, group, offsets)
	if err == nil {
		err = committed.Error()
	}
	if !errors.Is(err, kerr.UnknownMemberID) && !errors.Is(err, kerr.RebalanceInProgress) {
		return err
	}
	c.committing.Lock()
	defer c.committing.Unlock()
	consumed, err := subscriptionOf(ctx, c.kafka, kadm.ListedGroups{group: {State: "Stable"}}, group)
	if err != nil {
		return err
	}
	for topic := range offsets {
		if consumed.has(topic) {
			return fmt.Errorf("it has members at Kafka that consume %s: %w", topic, kerr.NonEmptyGroup)
		}
	}
	return c.commitBesideMembers(ctx, group, offsets)
}

// commitBesideMembers commits offsets in a transaction, since only that way Kafka takes them from outside a group that
// has members. InitProducerId aborts the transaction that an interrupted run may have left.
func (c *Copier) commitBesideMembers(ctx context.Context, group string, offsets kadm.Offsets) error {
	id := c.Journal + ".offsets"
	p, err := c.initProducer(ctx, &id)
	if err != nil {
		return fmt.Errorf("initialize the transactional id %s at Kafka: %w", id, err)
	}
	add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: id, ProducerID: p.ID, ProducerEpoch: p.Epoch, Group: group}
	added, err := add.RequestWith(ctx, c.kafka)
	if err == nil {
		err = kerr.ErrorForCode(added.ErrorCode)
	}
	if err != nil {
		return err
	}
	request := kmsg.NewPtrTxnOffsetCommitRequest()
	request.TransactionalID, request.ProducerID, request.ProducerEpoch, request.Group = id, p.ID, p.Epoch, group
	for topic, partitions := range offsets {
		t := kmsg.TxnOffsetCommitRequestTopic{Topic: topic}
		for index, o := range partitions {
			t.Partitions = append(t.Partitions, kmsg.TxnOffsetCommitRequestTopicPartition{
				Partition: index, Offset: o.At, LeaderEpoch: o.LeaderEpoch, Metadata: &o.Metadata,
			})
		}
		request.Topics = append(request.Topics, t)
	}
	response, failure := request.RequestWith(ctx, c.kafka)
	if failure != nil {
		return failure
	}
	for _, t := range response.Topics {
		for _, result := range t.Partitions {
			if result.ErrorCode != 0 {
				failure = kerr.ErrorForCode(result.ErrorCode)
			}
		}
	}
	if err := c.endTransaction(ctx, &filler{id, p}, failure == nil); err != nil || failure != nil {
		return errors.Join(failure, err)
	}
	return withRetries(ctx, func() error { // the offsets take effect with the marker
		_, err := fetchOffsets(kadm.RequireStable(ctx), c.kafka, group, func(key partitionKey) bool { return offsets[key.topic] != nil })
		return err
	})
}
