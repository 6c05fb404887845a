package access

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Binding is one ACL. In a filter, an empty string matches anything.
type Binding struct {
	Principal  string                      `json:"principal"`
	Host       string                      `json:"host"`
	Permission kmsg.ACLPermissionType      `json:"permission"`
	Operation  kmsg.ACLOperation           `json:"operation"`
	Type       kmsg.ACLResourceType        `json:"resource_type"`
	Name       string                      `json:"resource_name"`
	Pattern    kmsg.ACLResourcePatternType `json:"pattern_type"`
}

// Sorted sorts the bindings in place, and removes duplicates.
func Sorted(all []Binding) []Binding {
	slices.SortFunc(all, func(a, b Binding) int {
		return cmp.Or(cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name),
			cmp.Compare(a.Pattern, b.Pattern),
			cmp.Compare(a.Host, b.Host), cmp.Compare(a.Permission, b.Permission), cmp.Compare(a.Operation, b.Operation))
	})
	return slices.Compact(all)
}

// CreateACLs creates ACLs. It returns those that were created, and the first error of the others.
func CreateACLs(ctx context.Context, c kmsg.Requestor, all []Binding) (done []Binding, first error) {
	request := kmsg.NewPtrCreateACLsRequest()
	for _, b := range all {
		request.Creations = append(request.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: b.Type, ResourceName: b.Name, ResourcePatternType: b.Pattern,
			Principal: b.Principal, Host: b.Host, Operation: b.Operation, PermissionType: b.Permission,
		})
	}
	response, err := request.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	if len(response.Results) != len(all) {
		return nil, fmt.Errorf("the cluster has answered for %d of %d ACLs", len(response.Results), len(all))
	}
	for i, r := range response.Results {
		first = cmp.Or(first, withMessage(kerr.ErrorForCode(r.ErrorCode), r.ErrorMessage))
		if r.ErrorCode == 0 {
			done = append(done, all[i])
		}
	}
	return done, first
}

// FindACLs returns the ACLs that match any of the filters.
func FindACLs(ctx context.Context, c kmsg.Requestor, filters []Binding) (found []Binding, _ error) {
	orAny := func(text string) *string {
		if text == "" {
			return nil
		}
		return &text
	}
	for _, f := range filters {
		response, err := (&kmsg.DescribeACLsRequest{
			ResourceType: f.Type, ResourceName: orAny(f.Name), ResourcePatternType: f.Pattern,
			Principal: orAny(f.Principal), Host: orAny(f.Host), Operation: f.Operation, PermissionType: f.Permission,
		}).RequestWith(ctx, c)
		if err != nil {
			return nil, err
		}
		if response.ErrorCode != 0 {
			return nil, withMessage(kerr.ErrorForCode(response.ErrorCode), response.ErrorMessage)
		}
		for _, r := range response.Resources {
			for _, a := range r.ACLs {
				found = append(found, Binding{
					a.Principal, a.Host, a.PermissionType, a.Operation, r.ResourceType, r.ResourceName, r.ResourcePatternType,
				})
			}
		}
	}
	return Sorted(found), nil
}

// DeleteACLs deletes ACLs. It returns those that were deleted, and the first error of the others.
func DeleteACLs(ctx context.Context, c kmsg.Requestor, all []Binding) (done []Binding, first error) {
	request := kmsg.NewPtrDeleteACLsRequest()
	for _, b := range all {
		request.Filters = append(request.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: b.Type, ResourceName: &b.Name, ResourcePatternType: b.Pattern,
			Principal: &b.Principal, Host: &b.Host, Operation: b.Operation, PermissionType: b.Permission,
		})
	}
	response, err := request.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	for _, r := range response.Results {
		first = cmp.Or(first, withMessage(kerr.ErrorForCode(r.ErrorCode), r.ErrorMessage))
		for _, a := range r.MatchingACLs {
			first = cmp.Or(first, withMessage(kerr.ErrorForCode(a.ErrorCode), a.ErrorMessage))
			if a.ErrorCode == 0 {
				done = append(done, Binding{
					a.Principal, a.Host, a.PermissionType, a.Operation, a.ResourceType, a.ResourceName, a.ResourcePatternType,
				})
			}
		}
	}
	return Sorted(done), first
}

// RoleOperations returns the operations that a producer, a consumer or both need on a resource type, as in kafka-acls.
func RoleOperations(t kmsg.ACLResourceType, producer, consumer bool) (all []kmsg.ACLOperation) {
	role := func(chosen bool, on kmsg.ACLResourceType, operations ...kmsg.ACLOperation) {
		if chosen && on == t {
			all = append(all, operations...)
		}
	}
	role(producer, kmsg.ACLResourceTypeTopic, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe, kmsg.ACLOperationCreate)
	role(producer, kmsg.ACLResourceTypeTransactionalId, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe)
	role(consumer, kmsg.ACLResourceTypeTopic, kmsg.ACLOperationRead, kmsg.ACLOperationDescribe)
	role(consumer, kmsg.ACLResourceTypeGroup, kmsg.ACLOperationRead)
	return all
}

// Principal adds "User:" to a name without a principal type.
func Principal(name string) string {
	if name != "" && !strings.Contains(name, ":") {
		return "User:" + name
	}
	return name
}
