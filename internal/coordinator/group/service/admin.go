package service

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// DescribeGroups describes groups that this node coordinates.
func (c *Coordinator) DescribeGroups(ctx context.Context, r *kmsg.DescribeGroupsRequest) *kmsg.DescribeGroupsResponse {
	resp := r.ResponseKind().(*kmsg.DescribeGroupsResponse)
	for _, id := range r.Groups {
		failure := func(err error) any {
			failed := kmsg.NewDescribeGroupsResponseGroup()
			failed.Group, failed.ErrorCode = id, coordinator.CodeOf(err).Code
			return failed
		}
		one := c.do(ctx, c.PartitionFor(id), failure, func(s *group.Groups, _ time.Time, w *waiter) outcome {
			return s.Describe(w, id, r.Version)
		})
		resp.Groups = append(resp.Groups, one.(kmsg.DescribeGroupsResponseGroup))
	}
	return resp
}

// DescribeConsumers describes a consumer group or a share group.
func (c *Coordinator) DescribeConsumers(ctx context.Context, id string, kind group.Type) (g kmsg.ConsumerGroupDescribeResponseGroup) {
	if err := c.read(ctx, c.PartitionFor(id), func(s *group.Groups) { g = s.DescribeConsumers(id, kind) }); err != nil {
		g = kmsg.NewConsumerGroupDescribeResponseGroup()
		g.Group = id
		g.ErrorCode, g.ErrorMessage = coordinator.CodeAndMessage(err)
	}
	return g
}

// DescribeStreams describes a Streams group.
func (c *Coordinator) DescribeStreams(ctx context.Context, id string) (g kmsg.StreamsGroupDescribeResponseGroup) {
	if err := c.read(ctx, c.PartitionFor(id), func(s *group.Groups) { g = s.DescribeStreams(id) }); err != nil {
		g = kmsg.NewStreamsGroupDescribeResponseGroup()
		g.Group = id
		g.ErrorCode, g.ErrorMessage = coordinator.CodeAndMessage(err)
	}
	return g
}

// ListGroups lists the groups that this node coordinates, or answers with an error if it cannot list them all.
func (c *Coordinator) ListGroups(ctx context.Context, r *kmsg.ListGroupsRequest) *kmsg.ListGroupsResponse {
	resp, filter := r.ResponseKind().(*kmsg.ListGroupsResponse), group.FilterOf(r)
	err := c.listLed(func(p model.Partition) error {
		var groups []kmsg.ListGroupsResponseGroup
		err := c.read(ctx, p, func(s *group.Groups) { groups = s.List(filter) })
		if err == nil {
			resp.Groups = append(resp.Groups, groups...)
		}
		return err
	})
	if err != nil {
		resp.ErrorCode, resp.Groups = coordinator.CodeOf(err).Code, nil
	}
	slices.SortFunc(resp.Groups, func(a, b kmsg.ListGroupsResponseGroup) int { return strings.Compare(a.Group, b.Group) })
	return resp
}

// listLed is coordinator.ListLed for the offsets topic.
func (c *Coordinator) listLed(list func(model.Partition) error) error {
	return coordinator.ListLed(c.node, func() *meta.Topic { return c.image().Topics.ByName(group.OffsetsTopic) }, list)
}

// DeleteGroups deletes groups that have no members. A group that is named twice is answered once,
// since the second answer would be that it does not exist.
func (c *Coordinator) DeleteGroups(ctx context.Context, by undo.Author, r *kmsg.DeleteGroupsRequest) *kmsg.DeleteGroupsResponse {
	resp := r.ResponseKind().(*kmsg.DeleteGroupsResponse)
	seen := make(map[string]bool)
	for _, id := range r.Groups {
		if seen[id] {
			continue
		}
		seen[id] = true
		one := kmsg.DeleteGroupsResponseGroup{Group: id}
		if err := c.deleteGroup(ctx, by, id); err != nil {
			one.ErrorCode, one.ErrorMessage = coordinator.CodeAndMessage(err)
		}
		resp.Groups = append(resp.Groups, one)
	}
	return resp
}

func (c *Coordinator) deleteGroup(ctx context.Context, by undo.Author, id string) error {
	share := false
	err := c.try(ctx, id, func(s *group.Groups, now time.Time) (outcome, error) {
		share = s.IsShareGroup(id)
		if share {
			return outcome{}, nil
		}
		return s.DeleteGroup(now, by, id)
	})
	if err == nil && share {
		return c.deleteShareGroup(ctx, by, id)
	}
	return err
}
