package groups

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/result"
)

// join waits until a consumer group is stable, and then measures the rebalance for each further member.
func (r *run) join(ctx context.Context) error {
	groups, err := r.findGroups(ctx, 1)
	if err != nil {
		return err
	}
	topics, err := r.createTopics(ctx, r.Plan.Partitions, topicPartitionsMax)
	if err != nil {
		return err
	}
	template := member{group: groups[0], topics: topics, protocol: consumerHeartbeat, view: newGroupView(r.Plan.Partitions, false)}
	if err := r.startAll(ctx, slices.Repeat([]member{template}, r.Plan.Members)); err != nil {
		return err
	}
	before, err := template.view.awaitStable(ctx)
	if err != nil {
		return err
	}
	watch := newStopwatch()
	for n := range r.Plan.Joins {
		r.Note(fmt.Sprintf("one more joins, %d of %d", n+1, r.Plan.Joins))
		m := template
		if err := r.start(ctx, &m, func(ctx context.Context) error { return m.joinAfter(ctx, before.epoch, watch) }); err != nil {
			return err
		}
		after, err := template.view.awaitStable(ctx)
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

// joinAfter measures the time from joining until the member receives an epoch above the given one, which implies a new
// assignment. Usually that takes one heartbeat. If the coordinator computes assignments asynchronously, it is polled every
// millisecond.
func (m *member) joinAfter(ctx context.Context, epoch int32, watch *stopwatch) error {
	// Connect first, so that connecting is not measured.
	if _, err := kmsg.NewPtrFindCoordinatorRequest().RequestWith(ctx, m.connection); err != nil {
		return err
	}
	for m.origin = time.Now(); time.Since(m.origin) < stepTimeout; _ = retry.Sleep(ctx, time.Millisecond) {
		if err := m.heartbeat(ctx); err != nil {
			return err
		}
		if m.epoch > epoch {
			watch.done(m.origin, 0)
			return nil
		}
	}
	return fmt.Errorf("group %s has no new assignment %s after a join", m.group.id, stepTimeout)
}

// heartbeats measures the heartbeats of single-member groups, once each has its partition.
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
	onHeartbeat := func(sent time.Time) {
		if w := watch.Load(); w != nil {
			w.done(sent, 0)
		}
	}
	members := make([]member, len(groups))
	for i, g := range groups {
		members[i] = member{group: g, topics: topics, protocol: consumerHeartbeat, view: newGroupView(1, false), onHeartbeat: onHeartbeat}
	}
	if err := r.startAll(ctx, members); err != nil {
		return err
	}
	for i := range members {
		if _, err := members[i].view.awaitStable(ctx); err != nil {
			return err
		}
	}
	r.Note(fmt.Sprintf("heartbeats: %s of warm-up, then %s", r.Plan.WarmUp, r.Plan.Duration))
	_ = retry.Sleep(ctx, r.Plan.WarmUp)
	watch.Store(newStopwatch())
	_ = retry.Sleep(ctx, r.Plan.Duration)
	watch.Load().stop(&r.found, "heartbeats")
	r.found.WarmUp = r.Plan.WarmUp.Seconds()
	return nil
}
