package service

import (
	"context"
	"time"
	"uuid"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group"
)

// JoinGroup returns once the member's group has a new generation.
func (c *Coordinator) JoinGroup(ctx context.Context, client group.Client, r *kmsg.JoinGroupRequest) *kmsg.JoinGroupResponse {
	resp := serve[*kmsg.JoinGroupResponse](ctx, c, r.Group, r, func(s *group.Groups, now time.Time, w *waiter) outcome {
		return s.Join(now, w, group.Join{Client: client, Request: r, Unique: uuid.NewV4().String()})
	})
	resp.Version = r.Version
	return resp
}

// SyncGroup returns once the group's leader has sent the assignment.
func (c *Coordinator) SyncGroup(ctx context.Context, _ group.Client, r *kmsg.SyncGroupRequest) *kmsg.SyncGroupResponse {
	resp := serve[*kmsg.SyncGroupResponse](ctx, c, r.Group, r, func(s *group.Groups, now time.Time, w *waiter) outcome {
		return s.Sync(now, w, r)
	})
	resp.Version = r.Version
	return resp
}

// Heartbeat keeps the session of a classic group's member alive.
func (c *Coordinator) Heartbeat(ctx context.Context, _ group.Client, r *kmsg.HeartbeatRequest) *kmsg.HeartbeatResponse {
	return serve[*kmsg.HeartbeatResponse](ctx, c, r.Group, r, func(s *group.Groups, now time.Time, w *waiter) outcome {
		return s.Heartbeat(now, w, r)
	})
}

// LeaveGroup removes members from a group.
func (c *Coordinator) LeaveGroup(ctx context.Context, _ group.Client, r *kmsg.LeaveGroupRequest) *kmsg.LeaveGroupResponse {
	return serve[*kmsg.LeaveGroupResponse](ctx, c, r.Group, r, func(s *group.Groups, now time.Time, w *waiter) outcome {
		return s.Leave(now, w, r)
	})
}

// ConsumerGroupHeartbeat lets a member join, stay in or leave a consumer group. A regular expression is matched here,
// outside the shard's lock, and only against the topics that the client may see.
func (c *Coordinator) ConsumerGroupHeartbeat(
	ctx context.Context, client group.Client, r *kmsg.ConsumerGroupHeartbeatRequest, topics group.VisibleTopics,
) *kmsg.ConsumerGroupHeartbeatResponse {
	h := group.ConsumerHeartbeat{Client: client, Request: r}
	if r.MemberID == "" {
		h.Unique = uuid.NewV4().String()
	}
	// A pattern in the request is matched first, so that an invalid one creates no group.
	var pattern string
	if r.SubscribedTopicRegex != nil {
		pattern = *r.SubscribedTopicRegex
	}
	for {
		if pattern != "" {
			var err error
			if h.Match, err = group.MatchTopics(ctx, topics.Image, pattern, topics.Shows); err != nil {
				return group.ErrorResponse(r, err).(*kmsg.ConsumerGroupHeartbeatResponse)
			}
		}
		got := serve[any](ctx, c, r.Group, r, func(s *group.Groups, now time.Time, w *waiter) outcome {
			return s.ConsumerHeartbeat(now, w, h)
		})
		wanted, again := got.(group.Unmatched)
		if !again {
			return got.(*kmsg.ConsumerGroupHeartbeatResponse)
		}
		pattern = string(wanted)
	}
}

// StreamsGroupHeartbeat lets a member join, stay in or leave a Streams group.
func (c *Coordinator) StreamsGroupHeartbeat(
	ctx context.Context, client group.Client, r *kmsg.StreamsGroupHeartbeatRequest,
) group.StreamsAnswer {
	return serve[group.StreamsAnswer](ctx, c, r.Group, r, func(s *group.Groups, now time.Time, w *waiter) outcome {
		return s.StreamsHeartbeat(now, w, client, r)
	})
}
