package service

import (
	"context"
	"time"
	"uuid"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
)

// ShareStates is the share coordinator, which stores what share groups have acknowledged. It may be on any node.
type ShareStates interface {
	// Initialize creates the state of those partitions that have none. keys lists all partitions of its topics.
	Initialize(ctx context.Context, group string, keys []sharestate.Key) error
	Describe(ctx context.Context, group string) ([]sharestate.Result, error)
	DeleteGroup(ctx context.Context, group string) error
}

// shareStateTimeout is how long a request waits for ShareStates. It is well below a client's request
// timeout, so that the client gets the error.
const shareStateTimeout = 5 * time.Second

// ShareGroupHeartbeat lets a member join, stay in or leave a share group. The member gets its assignment only once
// the state of the partitions is initialized. After an error it sends a full heartbeat, and so gets the assignment again.
func (c *Coordinator) ShareGroupHeartbeat(
	ctx context.Context, client group.Client, r *kmsg.ShareGroupHeartbeatRequest,
) *kmsg.ShareGroupHeartbeatResponse {
	resp := serve[*kmsg.ShareGroupHeartbeatResponse](ctx, c, r.GroupID, r, func(s *group.Groups, now time.Time, w *waiter) outcome {
		return s.ShareHeartbeat(now, w, client, r)
	})
	if resp.Assignment == nil || len(resp.Assignment.TopicPartitions) == 0 {
		return resp
	}
	ctx, cancel := context.WithTimeout(ctx, shareStateTimeout)
	defer cancel()
	if err := c.shareStates.Initialize(ctx, r.GroupID, group.ShareKeys(c.image(), resp.Assignment)); err != nil {
		return group.ErrorResponse(r, group.ShareStateUnavailable(err)).(*kmsg.ShareGroupHeartbeatResponse)
	}
	return resp
}

// WhileShareGroupEmpty runs change while a share group has no members, and lets none join.
func (c *Coordinator) WhileShareGroupEmpty(ctx context.Context, id string, create bool, change func(context.Context) error) error {
	token := uuid.NewV4().String()
	// The lock may have been taken even if try fails. A machine that is not active has no locks.
	defer c.runtime.Inspect(func(m *machine) { m.UnlockShareGroup(id, token) })
	err := c.try(ctx, id, func(s *group.Groups, _ time.Time) (outcome, error) { return s.LockShareGroup(id, token, create) })
	if err != nil {
		return err
	}
	return change(ctx)
}

// SaveShareStarts saves the start offsets of share partitions that are about to change, so that the change can be undone.
func (c *Coordinator) SaveShareStarts(ctx context.Context, by undo.Author, id string, why undo.Reason, states []sharestate.Result) error {
	return c.try(ctx, id, func(s *group.Groups, now time.Time) (outcome, error) {
		return s.SaveShareStarts(id, undo.Change{At: now, Reason: why, By: by}, states), nil
	})
}

// deleteShareGroup deletes the state of the partitions first, and then the group. A crash in between leaves
// a group that can be deleted again, and never state without a group.
func (c *Coordinator) deleteShareGroup(ctx context.Context, by undo.Author, id string) error {
	return c.WhileShareGroupEmpty(ctx, id, false, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, shareStateTimeout)
		defer cancel()
		states, err := c.shareStates.Describe(ctx, id)
		if err != nil {
			return group.ShareStateUnavailable(err)
		}
		if err := c.SaveShareStarts(ctx, by, id, undo.GroupDeleted, states); err != nil {
			return err
		}
		if err := c.shareStates.DeleteGroup(ctx, id); err != nil {
			return group.ShareStateUnavailable(err)
		}
		return c.try(ctx, id, func(s *group.Groups, now time.Time) (outcome, error) { return s.DeleteGroup(now, by, id) })
	})
}
