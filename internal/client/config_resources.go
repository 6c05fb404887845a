package client

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
)

// ErrResourceType means that a cluster has no config resources of a type.
const ErrResourceType NeedsChronik = "the cluster lacks this feature: it is Apache Kafka, or needs chronik cluster upgrade"

// ConfigResources are the resources of one type that exist only as their settings: principal groups, topic policies,
// subscriptions to client metrics, and the settings of groups.
type ConfigResources struct {
	// Node answers all requests. A single node, such as Cluster.Seed, has applied a change when it answers.
	Node kmsg.Requestor
	Type kmsg.ConfigResourceType
	// Failed, unless it is nil, takes the error of each resource that cannot be read. Read then goes on with the others.
	Failed map[string]error
	// ValidateOnly makes Alter change nothing.
	ValidateOnly bool
}

// Names lists the resources, sorted. The error may be ErrResourceType.
func (r ConfigResources) Names(ctx context.Context) (names []string, _ error) {
	resp, err := (&kmsg.ListConfigResourcesRequest{ResourceTypes: []int8{int8(r.Type)}}).RequestWith(ctx, r.Node)
	switch {
	case err != nil && strings.Contains(err.Error(), "broker is too old"): // kgo does not export this error
		return nil, ErrResourceType
	case err != nil:
		return nil, err
	case resp.ErrorCode == kerr.UnsupportedVersion.Code, resp.Version == 0 && r.Type != kmsg.ConfigResourceTypeClientMetrics:
		return nil, ErrResourceType // version 0 lists subscriptions, whatever it is asked for
	}
	if resp.ErrorCode == kerr.ClusterAuthorizationFailed.Code && r.Type == extension.PrincipalGroupResource && r.mayDescribeCluster(ctx) {
		return nil, ErrResourceType // that right is enough where there are such groups; elsewhere the request needs another
	}
	for _, resource := range resp.ConfigResources {
		names = append(names, resource.Name)
	}
	slices.Sort(names)
	return names, kerr.ErrorForCode(resp.ErrorCode)
}

func (r ConfigResources) mayDescribeCluster(ctx context.Context) bool {
	resp, err := (&kmsg.DescribeClusterRequest{IncludeClusterAuthorizedOperations: true, EndpointType: 1}).RequestWith(ctx, r.Node)
	return err == nil && resp.ClusterAuthorizedOperations&(1<<kmsg.ACLOperationDescribe) != 0
}

// All returns what is set for each resource, without defaults. The error may be ErrResourceType.
func (r ConfigResources) All(ctx context.Context) (map[string]map[string]string, error) {
	names, err := r.Names(ctx)
	if err != nil {
		return nil, err
	}
	return r.Read(ctx, names)
}

// Read returns what is set for the named resources, and leaves out those that have nothing. If settings are named, it
// returns only those, and also their defaults.
func (r ConfigResources) Read(ctx context.Context, names []string, settings ...string) (map[string]map[string]string, error) {
	const perRequest = 1000
	all := make(map[string]map[string]string)
	for part := range slices.Chunk(names, perRequest) {
		ask := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range part {
			ask.Resources = append(ask.Resources,
				kmsg.DescribeConfigsRequestResource{ResourceType: r.Type, ResourceName: name, ConfigNames: settings})
		}
		resp, err := ask.RequestWith(ctx, r.Node)
		if err != nil {
			return nil, err
		}
		for _, resource := range resp.Resources {
			if err := ResponseError(resource.ErrorCode, resource.ErrorMessage); err != nil && r.Failed != nil {
				r.Failed[resource.ResourceName] = err
			} else if err != nil {
				return nil, r.explain(ctx, err)
			}
			values := make(map[string]string)
			for _, c := range resource.Configs {
				inherited := c.Source >= kmsg.ConfigSourceDynamicBrokerConfig && c.Source <= kmsg.ConfigSourceDefaultConfig
				if c.Value != nil && (!inherited || len(settings) > 0) {
					values[c.Name] = *c.Value
				}
			}
			if len(values) > 0 {
				all[resource.ResourceName] = values
			}
		}
	}
	return all, nil
}

// Alter sets settings of a resource, and deletes those whose value is nil, all or none. The error may be ErrResourceType.
func (r ConfigResources) Alter(ctx context.Context, name string, values map[string]*string) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: r.Type, ResourceName: name}
	for _, setting := range slices.Sorted(maps.Keys(values)) {
		op := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: setting, Value: values[setting]}
		if op.Value == nil {
			op.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		resource.Configs = append(resource.Configs, op)
	}
	ask := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}, ValidateOnly: r.ValidateOnly}
	resp, err := ask.RequestWith(ctx, r.Node)
	if err != nil {
		return err
	}
	for _, result := range resp.Resources {
		err = errors.Join(err, ResponseError(result.ErrorCode, result.ErrorMessage))
	}
	return r.explain(ctx, err)
}

// AlterEach is Alter, but a change that is refused does not cost the others. It returns the errors by setting.
func (r ConfigResources) AlterEach(ctx context.Context, name string, values map[string]*string) (failed map[string]error) {
	if len(values) == 0 || r.Alter(ctx, name, values) == nil {
		return nil
	}
	failed, taken := map[string]error{}, map[string]*string{}
	names := slices.Sorted(maps.Keys(values))
	for _, setting := range slices.Concat(names, names) { // a value may be valid only together with a later one
		if _, done := taken[setting]; done {
			continue
		}
		taken[setting] = values[setting]
		failed[setting] = r.Alter(ctx, name, taken)
		if failed[setting] == nil {
			delete(failed, setting)
		} else {
			delete(taken, setting)
		}
	}
	return failed
}

// Replace gives a resource exactly these settings, in one step. No settings delete it. The error may be ErrResourceType.
func (r ConfigResources) Replace(ctx context.Context, name string, values map[string]string) error {
	resource := kmsg.AlterConfigsRequestResource{ResourceType: r.Type, ResourceName: name}
	for _, setting := range slices.Sorted(maps.Keys(values)) {
		resource.Configs = append(resource.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: setting, Value: new(values[setting])})
	}
	resp, err := (&kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{resource}}).RequestWith(ctx, r.Node)
	if err != nil {
		return err
	}
	for _, result := range resp.Resources {
		err = errors.Join(err, ResponseError(result.ErrorCode, result.ErrorMessage))
	}
	return r.explain(ctx, err)
}

// explain returns ErrResourceType if that is the cause of err. Kafka has no code of its own for it.
func (r ConfigResources) explain(ctx context.Context, err error) error {
	if errors.Is(err, kerr.InvalidRequest) || errors.Is(err, kerr.UnsupportedVersion) || errors.Is(err, kerr.UnknownServerError) {
		if _, listing := r.Names(ctx); errors.Is(listing, ErrResourceType) {
			return listing
		}
	}
	return err
}
