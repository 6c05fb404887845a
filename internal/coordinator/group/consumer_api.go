package group

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/meta"
)

// ConsumerGroupHeartbeat takes the topics that the client may know of, for its regular expression.
func (c *Coordinator) ConsumerGroupHeartbeat(ctx context.Context, client Client, r *kmsg.ConsumerGroupHeartbeatRequest, topics Visible) *kmsg.ConsumerGroupHeartbeatResponse {
	h := ConsumerHeartbeat{Client: client, Request: r}
	if r.MemberID == "" {
		h.Unique = unique()
	}
	failure := func(err error) any { return consumerResponse(r, "", reply{err: err}) }
	// A pattern in the request is matched first, so that a wrong one begins no group.
	for pattern := text(r.SubscribedTopicRegex); ; {
		if pattern != "" {
			var err error
			if h.Match, err = MatchTopics(ctx, topics.Image, pattern, topics.Shows); err != nil {
				return consumerResponse(r, "", reply{err: err})
			}
		}
		got := ask(ctx, c, r.Group, failure, func(s *Groups, now time.Time, w *waiter) outcome { return s.ConsumerHeartbeat(now, w, h) })
		wanted, again := got.(Unmatched)
		if !again {
			return got.(*kmsg.ConsumerGroupHeartbeatResponse)
		}
		pattern = string(wanted)
	}
}

// Visible is the topics of an image that a client may know of.
type Visible struct {
	Image *meta.Image
	Shows func(topic string) bool
}

// DescribeConsumers describes a consumer group or a share group.
func (c *Coordinator) DescribeConsumers(ctx context.Context, id string, kind Type) kmsg.ConsumerGroupDescribeResponseGroup {
	failure := func(err error) kmsg.ConsumerGroupDescribeResponseGroup { return undescribed(id, err) }
	return ask(ctx, c, id, failure, func(s *Groups, _ time.Time, w *waiter) outcome {
		return answer(w, s.DescribeConsumers(id, kind))
	})
}
