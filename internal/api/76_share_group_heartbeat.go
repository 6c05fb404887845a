package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ShareGroupHeartbeat (key 76), v1–v1.
//
// Behaviour: has a member join, stay in or leave a share group, and tells it which partitions to
// fetch from (KIP-932). Several members may have the same. The answer to a join has them already,
// where Kafka's has none until a later heartbeat.

func (h *Handler) shareGroupHeartbeat(ctx context.Context, c call, r *kmsg.ShareGroupHeartbeatRequest) (kmsg.Response, error) {
	if _, err := c.subscribing(ctx, r.SubscribedTopicNames); err != nil {
		return refusal(r, err), nil
	}
	ctx, release := h.untilStopping(ctx)
	defer release()
	return h.Groups.ShareGroupHeartbeat(ctx, groupClient(c.Request), r), nil
}
