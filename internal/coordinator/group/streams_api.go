package group

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// StreamsGroupHeartbeat has a member join, stay in or leave a Streams group.
func (c *Coordinator) StreamsGroupHeartbeat(ctx context.Context, client Client, r *kmsg.StreamsGroupHeartbeatRequest) StreamsAnswer {
	failure := func(err error) StreamsAnswer { return streamsFailure(r, err) }
	return ask(ctx, c, r.Group, failure, func(s *Groups, now time.Time, w *waiter) outcome { return s.StreamsHeartbeat(now, w, client, r) })
}

// DescribeStreams describes a Streams group.
func (c *Coordinator) DescribeStreams(ctx context.Context, id string) kmsg.StreamsGroupDescribeResponseGroup {
	failure := func(err error) kmsg.StreamsGroupDescribeResponseGroup { return undescribedStreams(id, err) }
	return ask(ctx, c, id, failure, func(s *Groups, _ time.Time, w *waiter) outcome { return answer(w, s.DescribeStreams(id)) })
}
