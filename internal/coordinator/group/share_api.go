package group

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/model"
)

// ShareStates keeps what share groups have acknowledged, on whichever node that is.
type ShareStates interface {
	// Initialize gives partitions a state, unless they have one.
	Initialize(ctx context.Context, group string, keys []sharestate.Key) error
	Describe(ctx context.Context, group string) ([]sharestate.Result, error)
	DeleteGroup(ctx context.Context, group string) error
}

// shareStateTimeout is how long a request waits for ShareStates. It is well below a client's
// patience, so that the client hears why.
const shareStateTimeout = 5 * time.Second

// ShareGroupHeartbeat tells a member of partitions only once they have a state. After an error the
// member sends everything again, and so is told again.
func (c *Coordinator) ShareGroupHeartbeat(ctx context.Context, client Client, r *kmsg.ShareGroupHeartbeatRequest) *kmsg.ShareGroupHeartbeatResponse {
	failure := func(err error) *kmsg.ShareGroupHeartbeatResponse { return shareResponse(r, reply{err: err}) }
	resp := ask(ctx, c, r.GroupID, failure, func(s *Groups, now time.Time, w *waiter) outcome {
		return s.ShareHeartbeat(now, w, client, r)
	})
	if resp.Assignment == nil || len(resp.Assignment.TopicPartitions) == 0 {
		return resp
	}
	var keys []sharestate.Key
	for _, t := range resp.Assignment.TopicPartitions {
		for _, p := range t.Partitions {
			keys = append(keys, sharestate.Key{Topic: t.TopicID, Partition: model.Partition(p)})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, shareStateTimeout)
	defer cancel()
	if err := c.shareStates.Initialize(ctx, r.GroupID, keys); err != nil {
		return failure(stateUnavailable(err))
	}
	return resp
}

func stateUnavailable(err error) error {
	return refuse(kerr.CoordinatorNotAvailable, "The state of the share group cannot be written at this moment: %v.", err)
}

// WhileShareGroupEmpty runs change while a share group has no members, and lets none join.
func (c *Coordinator) WhileShareGroupEmpty(ctx context.Context, id string, create bool, change func(context.Context) error) error {
	token := unique()
	// A hold may be in force although its answer has failed. A machine that is not active has none.
	defer c.runtime.Inspect(func(m *machine) { m.releaseShareGroup(id, token) })
	if err := c.try(ctx, id, func(s *Groups, _ time.Time) (outcome, error) { return s.holdShareGroup(id, token, create) }); err != nil {
		return err
	}
	return change(ctx)
}

// KeepShareStarts keeps the starts of states that are about to change, for an undo.
func (c *Coordinator) KeepShareStarts(ctx context.Context, by undo.Author, id string, why undo.Reason, states []sharestate.Result) error {
	return c.try(ctx, id, func(s *Groups, now time.Time) (outcome, error) {
		return s.keepShareStarts(id, undo.Change{At: now, Reason: why, By: by}, states), nil
	})
}

// deleteShareGroup deletes the state first. A crash in between leaves a group that can be deleted
// again, and never state that nobody can name.
func (c *Coordinator) deleteShareGroup(ctx context.Context, by undo.Author, id string) error {
	return c.WhileShareGroupEmpty(ctx, id, false, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, shareStateTimeout)
		defer cancel()
		states, err := c.shareStates.Describe(ctx, id)
		if err != nil {
			return stateUnavailable(err)
		}
		if err := c.KeepShareStarts(ctx, by, id, undo.GroupDeleted, states); err != nil {
			return err
		}
		if err := c.shareStates.DeleteGroup(ctx, id); err != nil {
			return stateUnavailable(err)
		}
		return c.try(ctx, id, func(s *Groups, now time.Time) (outcome, error) { return s.deleteGroup(now, by, id) })
	})
}
