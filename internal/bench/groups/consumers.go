package groups

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/bench/result"
)

// join lets a consumer group settle, and then measures how it takes one more member after the other.
func (r *run) join(ctx context.Context) error {
	groups, err := r.findGroups(ctx, 1)
	if err != nil {
		return err
	}
	topics, err := r.createTopics(ctx, r.Plan.Partitions, topicPartitionsMax)
	if err != nil {
		return err
	}
	like := member{group: groups[0], topics: topics, protocol: consumerHeartbeat, roster: newRoster(r.Plan.Partitions, false)}
	if err := r.startAll(ctx, slices.Repeat([]member{like}, r.Plan.Members)); err != nil {
		return err
	}
	before, err := like.roster.awaitSettled(ctx)
	if err != nil {
		return err
	}
	watch := newStopwatch()
	for n := range r.Plan.Joins {
		r.Note(fmt.Sprintf("one more joins, %d of %d", n+1, r.Plan.Joins))
		m := like
		if err := r.start(ctx, &m, func(ctx context.Context) error { return m.joinAfter(ctx, before.epoch, watch) }); err != nil {
			return err
		}
		after, err := like.roster.awaitSettled(ctx)
		if err != nil {
			return err
		}
		join := result.Join{Seconds: time.Since(m.origin).Seconds()}
		join.Moved, join.Disturbed = after.since(before)
		r.found.Joins, before = append(r.found.Joins, join), after
	}
	watch.stop(&r.found, "assigned")
	return nil
}

// joinAfter measures a join until the member is told a later epoch, which only a new assignment has. Mostly
// that is one heartbeat. A coordinator that answers first and computes later is asked every millisecond.
func (m *member) joinAfter(ctx context.Context, epoch int32, watch *stopwatch) error {
	// Connecting is not the coordinator's time.
	if _, err := kmsg.NewPtrFindCoordinatorRequest().RequestWith(ctx, m.connection); err != nil {
		return err
	}
	for m.origin = time.Now(); time.Since(m.origin) < patience; pause(ctx, time.Millisecond) {
		if err := m.beat(ctx); err != nil {
			return err
		}
		if m.epoch > epoch {
			watch.done(m.origin, 0)
			return nil
		}
	}
	return fmt.Errorf("group %s has no new assignment %s after a join", m.group.id, patience)
}

// heartbeats measures groups of one member, once each has its partition.
func (r *run) heartbeats(ctx context.Context) error {
	groups, err := r.findGroups(ctx, r.Plan.Groups)
	if err != nil {
		return err
	}
	topics, err := r.createTopics(ctx, 1, 1)
	if err != nil {
		return err
	}
	var watch atomic.Pointer[stopwatch]
	beaten := func(sent time.Time) {
		if w := watch.Load(); w != nil {
			w.done(sent, 0)
		}
	}
	members := make([]member, len(groups))
	for i, g := range groups {
		members[i] = member{group: g, topics: topics, protocol: consumerHeartbeat, roster: newRoster(1, false), beaten: beaten}
	}
	if err := r.startAll(ctx, members); err != nil {
		return err
	}
	for i := range members {
		if _, err := members[i].roster.awaitSettled(ctx); err != nil {
			return err
		}
	}
	r.Note(fmt.Sprintf("heartbeats: %s of warm-up, then %s", r.Plan.WarmUp, r.Plan.Duration))
	pause(ctx, r.Plan.WarmUp)
	watch.Store(newStopwatch())
	pause(ctx, r.Plan.Duration)
	watch.Load().stop(&r.found, "heartbeats")
	r.found.WarmUp = r.Plan.WarmUp.Seconds()
	return nil
}
