package api

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
)

// ListConfigResources (key 74), v0–v1 (KIP-1142).
//
// Behaviour: returns the names of topics, brokers, groups that have settings, and subscriptions to client metrics.
// v0 asks for the subscriptions only. Principal groups and topic policies are listed only if their types are asked for.

// brokerLoggerResource is the resource type whose settings are not in the metadata.
const brokerLoggerResource = 8

func (h *Handler) listConfigResources(ctx context.Context, c call, r *kmsg.ListConfigResourcesRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrListConfigResourcesResponse()
	types := r.ResourceTypes
	if r.Version == 0 {
		types = []int8{int8(meta.SubscriptionResource)}
	}
	if len(types) == 0 {
		types = []int8{int8(meta.TopicResource), int8(meta.BrokerResource), brokerLoggerResource, int8(meta.SubscriptionResource),
			int8(meta.GroupResource)}
	}
	if c.quietly().checkListing(types) != nil { // another node may have granted the right a moment ago
		if err := c.withCommittedImage(ctx).checkListing(types); err != nil {
			resp.ErrorCode = wireCode(err)
			return resp, nil
		}
	}
	for i, resourceType := range types {
		if slices.Contains(types[:i], resourceType) {
			continue
		}
		names, ok := configResourceNames(c.image, resourceType)
		if !ok {
			resp.ErrorCode = kerr.UnsupportedVersion.Code
			resp.ConfigResources = nil
			return resp, nil
		}
		for _, name := range names {
			out := kmsg.NewListConfigResourcesResponseConfigResource()
			out.Name, out.Type = name, resourceType
			resp.ConfigResources = append(resp.ConfigResources, out)
		}
	}
	return resp, nil
}

// checkListing checks the rights on the cluster that listing resources of some types needs.
func (c call) checkListing(types []int8) error {
	for _, resourceType := range types {
		needed := acl.DescribeConfigs
		if resourceType == int8(meta.PrincipalGroupResource) {
			needed = acl.Describe
		}
		if err := c.require(needed, acl.Cluster, acl.ClusterName); err != nil {
			return err
		}
	}
	return nil
}

// configResourceNames lists the resources of a type; false for an unknown type.
func configResourceNames(image *meta.Image, resourceType int8) ([]string, bool) {
	var names []string
	switch resourceType {
	case int8(meta.TopicResource):
		for topic := range image.Topics.All() {
			names = append(names, topic.Name)
		}
	case int8(meta.BrokerResource), brokerLoggerResource:
		for b := range image.Brokers.WithoutControllers().All() {
			names = append(names, strconv.Itoa(int(b.ID)))
		}
	case int8(meta.PrincipalGroupResource), int8(meta.TopicPolicyResource), int8(meta.GroupResource), int8(meta.SubscriptionResource):
		for resource := range image.Configs.All() {
			if int8(resource.Type) == resourceType {
				names = append(names, resource.Name)
			}
		}
	default:
		return nil, false
	}
	slices.SortFunc(names, strings.Compare)
	return names, true
}
