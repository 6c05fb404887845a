package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/security/acl"
)

// DeleteAcls (key 31), v0–v3 (KIP-140, KIP-290).
//
// Behaviour: deletes the ACLs that match the filters, and returns them. If more than 10,000 ACLs match, none is deleted. Without
// an authorizer, each filter is refused with SECURITY_DISABLED.
// Versions: v0 knows only literal patterns; v2 flexible; v3 resources of the type User (KIP-373).
// Divergence: one request deletes 2 MiB of ACLs at most. The work of matching is limited too: a request may compare each ACL
// once, and make 500,000 further comparisons. A request beyond these limits gets POLICY_VIOLATION.

func (h *Handler) deleteACLs(ctx context.Context, c call, r *kmsg.DeleteACLsRequest) (kmsg.Response, error) {
	var result controller.ACLsDeleted
	err := c.withCommittedImage(ctx).checkAuthorizer(r, noAuthorizer)
	if err == nil {
		var command controller.DeleteACLs
		for _, asked := range r.Filters {
			command.Filters = append(command.Filters, aclFilterOf(asked))
		}
		result, err = submit[controller.ACLsDeleted](ctx, h.Controller, command)
	}
	resp := kmsg.NewPtrDeleteACLsResponse()
	for i := range r.Filters {
		out := kmsg.DeleteACLsResponseResult{ErrorCode: wireCode(err), ErrorMessage: errorMessage(err)}
		if err == nil {
			out = deletedACLs(result.Filters[i])
		}
		resp.Results = append(resp.Results, out)
	}
	return resp, nil
}

func deletedACLs(matched controller.MatchedACLs) kmsg.DeleteACLsResponseResult {
	out := kmsg.NewDeleteACLsResponseResult()
	if matched.Err != nil {
		out.ErrorCode, out.ErrorMessage = wireCode(matched.Err), errorMessage(matched.Err)
	}
	for _, b := range matched.Bindings {
		out.MatchingACLs = append(out.MatchingACLs, kmsg.DeleteACLsResponseResultMatchingACL{
			ResourceType: kmsg.ACLResourceType(b.Type), ResourceName: b.Name, ResourcePatternType: kmsg.ACLResourcePatternType(b.Pattern),
			Principal: b.Principal, Host: b.Host, Operation: kmsg.ACLOperation(b.Operation),
			PermissionType: kmsg.ACLPermissionType(b.Permission),
		})
	}
	return out
}

func aclFilterOf(f kmsg.DeleteACLsRequestFilter) acl.Filter {
	return acl.Filter{
		Type: acl.ResourceType(f.ResourceType), Name: storedNameOrNil(f.ResourceName), Pattern: acl.Pattern(f.ResourcePatternType),
		Principal: storedNameOrNil(f.Principal), Host: storedNameOrNil(f.Host),
		Operation: acl.Operation(f.Operation), Permission: acl.Permission(f.PermissionType),
	}
}
