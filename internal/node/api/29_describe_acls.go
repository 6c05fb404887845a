package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/security/acl"
)

// DescribeAcls (key 29), v0–v3 (KIP-140, KIP-290).
//
// Behaviour: returns the ACLs that match the filter, by resource. That includes ACLs that were created at another node a moment
// ago. Without an authorizer, it answers SECURITY_DISABLED.
// MirrorMaker 2 and kafka-acls know that answer.
// Versions: v0 knows only literal patterns; v2 flexible; v3 resources of the type User (KIP-373).
// Divergence: a filter with an undefined code, such as an operation that does not exist, gets INVALID_REQUEST.

func (h *Handler) describeACLs(ctx context.Context, c call, r *kmsg.DescribeACLsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrDescribeACLsResponse()
	c = c.withCommittedImage(ctx)
	if err := c.checkAuthorizer(r, "No Authorizer is configured on the broker"); err != nil {
		resp.ErrorCode, resp.ErrorMessage = wireCode(err), errorMessage(err)
		return resp, nil
	}
	filter := aclFilterOf(kmsg.DeleteACLsRequestFilter{
		ResourceType: r.ResourceType, ResourceName: r.ResourceName, ResourcePatternType: r.ResourcePatternType,
		Principal: r.Principal, Host: r.Host, Operation: r.Operation, PermissionType: r.PermissionType,
	})
	if err := filter.Validate(); err != nil {
		resp.ErrorCode, resp.ErrorMessage = kerr.InvalidRequest.Code, errorMessage(err)
		return resp, nil
	}
	resp.ErrorMessage = new("")
	places := make(map[acl.Binding]int) // of resources in the response
	for b := range c.image.ACLs.Candidates(filter) {
		if !filter.Matches(b) {
			continue
		}
		resource := acl.Binding{Type: b.Type, Name: b.Name, Pattern: b.Pattern}
		at, ok := places[resource]
		if !ok {
			at = len(resp.Resources)
			places[resource] = at
			resp.Resources = append(resp.Resources, kmsg.DescribeACLsResponseResource{
				ResourceType: kmsg.ACLResourceType(b.Type), ResourceName: b.Name,
				ResourcePatternType: kmsg.ACLResourcePatternType(b.Pattern),
			})
		}
		resp.Resources[at].ACLs = append(resp.Resources[at].ACLs, kmsg.DescribeACLsResponseResourceACL{
			Principal: b.Principal, Host: b.Host, Operation: kmsg.ACLOperation(b.Operation),
			PermissionType: kmsg.ACLPermissionType(b.Permission),
		})
	}
	return resp, nil
}
