package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/security/acl"
)

// CreateAcls (key 30), v0–v3 (KIP-140, KIP-290).
//
// Behaviour: creates up to 10,000 ACLs. Each succeeds or fails separately, and creating an ACL that exists is no error. The ACLs
// are in force at this node when it answers, and at the other nodes a moment later. Without an authorizer,
// each is refused with SECURITY_DISABLED.
// Versions: v0 knows only literal patterns; v2 flexible; v3 resources of the type User (KIP-373).
// Divergence: an ACL with UNKNOWN, ANY or MATCH is an INVALID_REQUEST, where Kafka closes the
// connection or answers UNKNOWN_SERVER_ERROR.

// noAuthorizer is Kafka's message for a client that changes ACLs on a broker without an authorizer.
const noAuthorizer = "No Authorizer is configured."

func (h *Handler) createACLs(ctx context.Context, c call, r *kmsg.CreateACLsRequest) (kmsg.Response, error) {
	var result controller.ACLsCreated
	err := c.withCommittedImage(ctx).checkAuthorizer(r, noAuthorizer)
	if err == nil {
		var command controller.CreateACLs
		for _, asked := range r.Creations {
			command.Bindings = append(command.Bindings, bindingOf(asked))
		}
		result, err = submit[controller.ACLsCreated](ctx, h.Controller, command)
	}
	resp := kmsg.NewPtrCreateACLsResponse()
	for i := range r.Creations {
		out := kmsg.NewCreateACLsResponseResult()
		out.ErrorCode, out.ErrorMessage = itemError(err, result.Errs, i)
		if out.ErrorCode == 0 {
			out.ErrorMessage = new("")
		}
		resp.Results = append(resp.Results, out)
	}
	return resp, nil
}

func bindingOf(c kmsg.CreateACLsRequestCreation) acl.Binding {
	return acl.Binding{
		Type: acl.ResourceType(c.ResourceType), Name: storedName(c.ResourceName), Pattern: acl.Pattern(c.ResourcePatternType),
		Principal: storedName(c.Principal), Host: storedName(c.Host),
		Operation: acl.Operation(c.Operation), Permission: acl.Permission(c.PermissionType),
	}
}
