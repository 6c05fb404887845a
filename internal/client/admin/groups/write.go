package groups

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Apply executes a plan, with the standard Kafka requests.
func (c Client) Apply(ctx context.Context, p *Plan) error {
	g, moves := p.Group, p.Moves
	return c.retry(ctx, func(ctx context.Context) error {
		if g.Type == Share {
			return c.alterStarts(ctx, g.Group, moves)
		}
		if err := c.commit(ctx, g.Group, moves); err != nil {
			return err
		}
		var gone kadm.TopicsSet
		for _, m := range moves {
			if m.To == nil && m.From != nil {
				gone.Add(m.Topic, int32(m.Partition))
			}
		}
		return c.deleteCommitted(ctx, g.Group, gone)
	})
}

// commit commits the target offsets. It names topics by id, so that a topic recreated meanwhile gets no offsets.
func (c Client) commit(ctx context.Context, id string, moves []Move) error {
	r := kmsg.NewPtrOffsetCommitRequest()
	r.Group = id
	for _, m := range moves {
		if m.To == nil {
			continue
		}
		if n := len(r.Topics); n == 0 || r.Topics[n-1].Topic != m.Topic {
			r.Topics = append(r.Topics, kmsg.OffsetCommitRequestTopic{Topic: m.Topic, TopicID: m.topicID})
		}
		t := &r.Topics[len(r.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.OffsetCommitRequestTopicPartition{
			Partition: int32(m.Partition), Offset: int64(*m.To), LeaderEpoch: int32(m.leaderEpoch), Metadata: &m.metadata,
		})
	}
	if len(r.Topics) == 0 {
		return nil
	}
	resp, err := r.RequestWith(ctx, c.Cluster)
	if err != nil {
		return err
	}
	var codes []int16
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			codes = append(codes, p.ErrorCode)
		}
	}
	return firstError(codes)
}

// alterStarts sets the start offsets of a share group.
func (c Client) alterStarts(ctx context.Context, id string, moves []Move) error {
	r := kmsg.AlterShareGroupOffsetsRequest{GroupID: id}
	for _, m := range moves {
		if n := len(r.Topics); n == 0 || r.Topics[n-1].Topic != m.Topic {
			r.Topics = append(r.Topics, kmsg.AlterShareGroupOffsetsRequestTopic{Topic: m.Topic})
		}
		t := &r.Topics[len(r.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{
			Partition: int32(m.Partition), StartOffset: int64(orNone(m.To)),
		})
	}
	resp, err := r.RequestWith(ctx, c.Cluster)
	if err != nil {
		return err
	}
	var codes []int16
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			codes = append(codes, p.ErrorCode)
		}
	}
	return cmp.Or(kerr.ErrorForCode(resp.ErrorCode), firstError(codes))
}

func (c Client) deleteCommitted(ctx context.Context, id string, partitions kadm.TopicsSet) error {
	if len(partitions) == 0 {
		return nil
	}
	deleted, err := c.Cluster.DeleteOffsets(ctx, id, partitions)
	return cmp.Or(err, deleted.Error())
}

// deleteStarts deletes a share group's start offsets for some topics.
func (c Client) deleteStarts(ctx context.Context, id string, topics []string) error {
	r := kmsg.DeleteShareGroupOffsetsRequest{GroupID: id}
	for _, topic := range topics {
		r.Topics = append(r.Topics, kmsg.DeleteShareGroupOffsetsRequestTopic{Topic: topic})
	}
	resp, err := r.RequestWith(ctx, c.Cluster)
	if err != nil {
		return err
	}
	var codes []int16
	for _, t := range resp.Topics {
		codes = append(codes, t.ErrorCode)
	}
	return cmp.Or(kerr.ErrorForCode(resp.ErrorCode), firstError(codes))
}

// firstError returns the first error among the codes of a response. Its text says so if other partitions succeeded.
func firstError(codes []int16) error {
	err := kerr.ErrorForCode(cmp.Or(codes...))
	if err != nil && slices.Contains(codes, 0) {
		return fmt.Errorf("only a part is done, which `chronik group describe` shows: %w", err)
	}
	return err
}
