package group

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/model"
)

// DescribeGroups describes groups that this node coordinates.
func (c *Coordinator) DescribeGroups(ctx context.Context, r *kmsg.DescribeGroupsRequest) *kmsg.DescribeGroupsResponse {
	resp := r.ResponseKind().(*kmsg.DescribeGroupsResponse)
	for _, id := range r.Groups {
		failure := func(err error) kmsg.DescribeGroupsResponseGroup {
			failed := kmsg.NewDescribeGroupsResponseGroup()
			failed.Group, failed.ErrorCode = id, coordinator.CodeOf(err).Code
			return failed
		}
		one := ask(ctx, c, id, failure, func(s *Groups, _ time.Time, w *waiter) outcome {
			return s.Describe(w, id, r.Version)
		})
		resp.Groups = append(resp.Groups, one)
	}
	return resp
}

// listed is one shard's part of a list.
type listed struct {
	groups []kmsg.ListGroupsResponseGroup
	err    error
}

// ListGroups lists the groups that this node coordinates. While one of its
// shards loads the list would have holes: the client asks again.
func (c *Coordinator) ListGroups(ctx context.Context, r *kmsg.ListGroupsRequest) *kmsg.ListGroupsResponse {
	resp := r.ResponseKind().(*kmsg.ListGroupsResponse)
	shards := c.runtime.Shards()
	if c.awaitsShards(shards) {
		resp.ErrorCode = coordinator.CodeOf(coordinator.ErrLoading).Code
		return resp
	}
	for _, p := range shards {
		failure := func(err error) listed { return listed{err: err} }
		part := askPartition(ctx, c, p, failure, func(s *Groups, _ time.Time, w *waiter) outcome {
			return answer(w, listed{groups: s.List(r)})
		})
		switch {
		case errors.Is(part.err, coordinator.ErrNotLeader):
			continue // another node lists these
		case part.err != nil:
			resp.ErrorCode, resp.Groups = coordinator.CodeOf(part.err).Code, nil
			return resp
		}
		resp.Groups = append(resp.Groups, part.groups...)
	}
	slices.SortFunc(resp.Groups, func(a, b kmsg.ListGroupsResponseGroup) int { return strings.Compare(a.Group, b.Group) })
	return resp
}

// awaitsShards reports whether this node leads partitions of the offsets topic that it has
// no shard for yet: it has just been elected.
func (c *Coordinator) awaitsShards(shards []model.Partition) bool {
	topic := c.image().Topics.ByName(OffsetsTopic)
	if topic == nil {
		return false
	}
	has := make([]bool, len(topic.Partitions))
	for _, p := range shards {
		if int(p) < len(has) {
			has[p] = true
		}
	}
	for i := range topic.Partitions {
		if topic.Partitions[i].Leader == c.node && !has[i] {
			return true
		}
	}
	return false
}

// DeleteGroups deletes groups that have no members. One that is named twice is
// answered once: that it has just gone is no answer.
func (c *Coordinator) DeleteGroups(ctx context.Context, by undo.Author, r *kmsg.DeleteGroupsRequest) *kmsg.DeleteGroupsResponse {
	resp := r.ResponseKind().(*kmsg.DeleteGroupsResponse)
	for i, id := range r.Groups {
		if slices.Contains(r.Groups[:i], id) {
			continue
		}
		one := kmsg.DeleteGroupsResponseGroup{Group: id}
		if err := c.deleteGroup(ctx, by, id); err != nil {
			one.ErrorCode, one.ErrorMessage = onWire(err)
		}
		resp.Groups = append(resp.Groups, one)
	}
	return resp
}

func (c *Coordinator) deleteGroup(ctx context.Context, by undo.Author, id string) error {
	share := false
	err := c.try(ctx, id, func(s *Groups, now time.Time) (outcome, error) {
		if share = s.managedOf(id, Share) != nil; share {
			return outcome{}, nil
		}
		return s.deleteGroup(now, by, id)
	})
	if err == nil && share {
		return c.deleteShareGroup(ctx, by, id)
	}
	return err
}
