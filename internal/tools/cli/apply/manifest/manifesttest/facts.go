package manifesttest

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/schema/rest"
)

// Fact is something that an API shows of a cluster. Name is the word by which an export has to name it if a copy differs.
type Fact struct{ Kind, Name, Detail string }

// Facts is what a cluster's APIs show. It is read with none of the code of export, so that it does not share its blind spots.
type Facts map[Fact]string

// Differences returns the facts in which two clusters differ, sorted.
func (f Facts) Differences(other Facts) []Fact {
	both := maps.Clone(f)
	maps.Copy(both, other)
	maps.DeleteFunc(both, func(fact Fact, _ string) bool { return f[fact] == other[fact] })
	return slices.SortedFunc(maps.Keys(both), func(a, b Fact) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
}

// ReadCluster adds what Kafka's admin APIs show. It leaves out internal topics, which a cluster creates when it needs them.
func (f Facts) ReadCluster(ctx context.Context, c kmsg.Requestor) error {
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c)
	if err != nil {
		return err
	}
	resources := []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker}}
	for _, t := range metadata.Topics {
		if strings.HasPrefix(*t.Topic, "__") {
			continue
		}
		resources = append(resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: *t.Topic})
		leaders := map[int32]bool{}
		for _, p := range t.Partitions {
			f[Fact{"replicas", *t.Topic, fmt.Sprint(p.Partition)}], leaders[p.Replicas[0]] = fmt.Sprint(len(p.Replicas)), true
		}
		if len(metadata.Brokers) > 1 && len(t.Partitions) > 1 && len(leaders) == 1 {
			f[Fact{"placement", *t.Topic, ""}] = "one node leads all"
		}
	}
	for _, t := range []kmsg.ConfigResourceType{
		kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeClientMetrics, kmsg.ConfigResourceTypeGroupConfig,
		extension.PrincipalGroupResource, extension.TopicPolicyResource,
	} {
		listed, err := (&kmsg.ListConfigResourcesRequest{ResourceTypes: []int8{int8(t)}}).RequestWith(ctx, c)
		if err != nil {
			return err
		}
		for _, r := range listed.ConfigResources { // none for a type that the cluster lacks
			resources = append(resources, kmsg.DescribeConfigsRequestResource{ResourceType: t, ResourceName: r.Name})
		}
	}
	return cmp.Or(f.readSettings(ctx, c, resources), f.readAccess(ctx, c))
}

func (f Facts) readSettings(ctx context.Context, c kmsg.Requestor, resources []kmsg.DescribeConfigsRequestResource) error {
	described, err := (&kmsg.DescribeConfigsRequest{Resources: resources}).RequestWith(ctx, c)
	if err != nil {
		return err
	}
	for _, r := range described.Resources {
		if r.ErrorCode != 0 {
			return fmt.Errorf("the settings of %q: error %d", r.ResourceName, r.ErrorCode)
		}
		for _, s := range r.Configs {
			switch value := "=" + *cmp.Or(s.Value, new("")); s.Source {
			case kmsg.ConfigSourceDefaultConfig, kmsg.ConfigSourceStaticBrokerConfig:
			case kmsg.ConfigSourceDynamicBrokerConfig, kmsg.ConfigSourceDynamicDefaultBrokerConfig:
				if r.ResourceType == kmsg.ConfigResourceTypeBroker {
					f[Fact{"broker setting", s.Name, r.ResourceName}] = value
				}
			default:
				f[Fact{fmt.Sprint("setting of type ", int(r.ResourceType)), r.ResourceName, s.Name}] = value
			}
		}
	}
	return nil
}

func (f Facts) readAccess(ctx context.Context, c kmsg.Requestor) error {
	acls, err := (&kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}).RequestWith(ctx, c)
	quotas, quotasErr := kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(ctx, c)
	users, usersErr := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest().RequestWith(ctx, c)
	if err := cmp.Or(err, quotasErr, usersErr); err != nil {
		return err
	} else if code := cmp.Or(acls.ErrorCode, quotas.ErrorCode, users.ErrorCode); code != 0 {
		return fmt.Errorf("ACLs, quotas and users: error %d", code)
	}
	for _, r := range acls.Resources {
		for _, a := range r.ACLs {
			f[Fact{"acl", a.Principal, fmt.Sprintf("%d %q %d %q %d %d",
				r.ResourceType, r.ResourceName, r.ResourcePatternType, a.Host, a.Operation, a.PermissionType)}] = "exists"
		}
	}
	for _, q := range quotas.Entries {
		var parts []string
		for _, part := range q.Entity {
			parts = append(parts, fmt.Sprintf("%s %q %t", part.Type, *cmp.Or(part.Name, new("")), part.Name == nil))
		}
		slices.Sort(parts)
		for _, v := range q.Values {
			f[Fact{"quota", strings.Join(parts, ", "), v.Key}] = fmt.Sprint(v.Value)
		}
	}
	for _, u := range users.Results {
		for _, credential := range u.CredentialInfos {
			f[Fact{"credential", u.User, fmt.Sprint(credential.Mechanism)}] = fmt.Sprint(credential.Iterations)
		}
	}
	return nil
}

// ReadRegistry adds what Confluent's routes show: each version, and the config and the mode of each scope. Those routes do
// not list the scopes without versions, so the caller names them.
func (f Facts) ReadRegistry(ctx context.Context, registry rest.Transport, scopes ...string) error {
	read := func(name, path string) json.RawMessage {
		answer, err := rest.Get[json.RawMessage](ctx, registry, path)
		f[Fact{"registry", name, path}] = fmt.Sprint(string(answer), err)
		return answer
	}
	subjects, err := rest.Get[[]string](ctx, registry, "/subjects?deleted=true")
	for _, subject := range subjects {
		path := rest.SubjectPath(subject) + "/versions"
		read(subject, path)
		var versions []int
		if err := json.Unmarshal(read(subject, path+"?deleted=true"), &versions); err != nil {
			return fmt.Errorf("the versions of %q: %w", subject, err)
		}
		for _, version := range versions {
			read(subject, fmt.Sprint(path, "/", version, "?deleted=true"))
		}
	}
	for _, scope := range slices.Concat(subjects, scopes) {
		read(scope, "/config/"+url.PathEscape(scope))
		read(scope, "/mode/"+url.PathEscape(scope))
	}
	read("the registry's CONFIG", "/config")
	read("the mode of the registry", "/mode")
	return err
}
