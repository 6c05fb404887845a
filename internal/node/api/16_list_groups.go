package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/security/acl"
)

// ListGroups (key 16), v0–v5.
//
// Behaviour: returns the groups that this node coordinates. A client asks every node. If the node cannot list all its groups, as while it
// loads them or is cut off from the other replicas, it answers COORDINATOR_LOAD_IN_PROGRESS. The response waits for coordinator
// elections that are under way, so that each group is in some node's list.
// Versions: v3 flexible; v4 by state (KIP-518); v5 by type (KIP-848).

func (h *Handler) listGroups(ctx context.Context, c call, r *kmsg.ListGroupsRequest) (kmsg.Response, error) {
	if err := c.awaitCoordinators(ctx, group.OffsetsTopic); err != nil {
		resp := kmsg.NewPtrListGroupsResponse()
		resp.ErrorCode = wireCode(err)
		return resp, nil
	}
	resp := h.Groups.ListGroups(ctx, r)
	resp.Groups = slices.DeleteFunc(resp.Groups, func(g kmsg.ListGroupsResponseGroup) bool { return !c.mayList(acl.Group, g.Group) })
	return resp, nil
}
