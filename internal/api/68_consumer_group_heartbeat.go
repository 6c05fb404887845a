package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/acl"
	"github.com/chronik/chronik/internal/coordinator/group"
)

// ConsumerGroupHeartbeat (key 68), v0–v1.
//
// Behaviour: has a member join, stay in or leave a consumer group, and tells it its partitions
// (KIP-848). A classic group of that id is converted. A regular expression matches the topics
// that the client may describe. A member that waits for partitions is told a twentieth of the
// heartbeat interval.
// Versions: v1 regular expressions; the client chooses its member id (KIP-1082).

func (h *Handler) consumerGroupHeartbeat(ctx context.Context, c call, r *kmsg.ConsumerGroupHeartbeatRequest) (kmsg.Response, error) {
	if r.SubscribedTopicRegex != nil && *r.SubscribedTopicRegex != "" {
		h.caughtUp(ctx)
	}
	c, err := c.subscribing(ctx, r.SubscribedTopicNames)
	if err != nil {
		return refusal(r, err), nil
	}
	topics := group.Visible{Image: c.image, Shows: func(topic string) bool { return c.shows(acl.Topic, topic) }}
	return h.Groups.ConsumerGroupHeartbeat(ctx, groupClient(c.Request), r, topics), nil
}
