package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

// topicsMax bounds the topics of one request for settings.
const topicsMax = 500

// resourceTypes has the kinds that DescribeConfigs and IncrementalAlterConfigs serve.
var resourceTypes = map[manifest.Kind]kmsg.ConfigResourceType{
	manifest.Topic: kmsg.ConfigResourceTypeTopic, manifest.ConsumerGroup: kmsg.ConfigResourceTypeGroupConfig,
	manifest.Policy: extension.TopicPolicyResource, manifest.Group: extension.PrincipalGroupResource,
}

// state is what a cluster has.
type state struct {
	// objects has the declared topics, consumer groups and subjects that exist, and all objects of the other declared kinds.
	objects  manifest.Objects
	topics   map[string]*topic
	subjects subjects
	// hardened has the users with a credential of more than the default iterations.
	hardened map[string]bool
	// unsupported says for a kind why the cluster cannot have objects of it.
	unsupported map[manifest.Kind]error
}

// topic is the state of a topic that a file cannot declare.
type topic struct {
	kmsg.MetadataResponseTopic
	// These are the extremes over its partitions. A running reassignment counts as finished.
	fewestReplicas, mostReplicas int16
	moving, throttled            bool
}

// observer reads a state.
type observer struct {
	*Target
	*state
	node kmsg.Requestor // the whole cluster, or one of its nodes
}

func (t *Target) observer(node kmsg.Requestor) observer {
	return observer{t, &state{
		objects: manifest.Objects{}, topics: map[string]*topic{}, hardened: map[string]bool{}, unsupported: map[manifest.Kind]error{},
	}, node}
}

// observe reads what the declared objects are compared with. It needs no right for kinds that are not declared.
func (t *Target) observe(ctx context.Context, node kmsg.Requestor, declared manifest.Objects) (*state, error) {
	o, names := t.observer(node), map[manifest.Kind][]string{}
	for key := range declared {
		names[key.Kind] = append(names[key.Kind], key.Name)
	}
	for _, kind := range slices.Sorted(maps.Keys(names)) {
		var err error
		if kind == manifest.Subject {
			err = o.readDeclaredSubjects(ctx, declared)
		} else {
			err = o.read(ctx, kind, names[kind])
		}
		if errors.Is(err, kerr.GroupAuthorizationFailed) && kind == manifest.ConsumerGroup {
			return nil, cmp.Or(o.hiddenGroups(ctx, declared).Err(), err)
		} else if failed, ok := errors.AsType[*objectError](err); ok && declared[failed.Key] != nil {
			return nil, manifest.Problems{declared[failed.Key].Problemf("%v", failed.err)}
		} else if err != nil {
			return nil, err
		}
	}
	return o.state, nil
}

// hiddenGroups returns a problem for each declared consumer group whose settings the client may not read.
func (o observer) hiddenGroups(ctx context.Context, declared manifest.Objects) (problems manifest.Problems) {
	for _, group := range declared.Of(manifest.ConsumerGroup) {
		if errors.Is(o.read(ctx, group.Kind, []string{group.Name}), kerr.GroupAuthorizationFailed) {
			problems = append(problems, group.Problemf("this user may not see it; that needs the permission DESCRIBE_CONFIGS on it"))
		}
	}
	return problems
}

// objectError is the failure to read one object.
type objectError struct {
	manifest.Key
	err error
}

func (e *objectError) Error() string { return fmt.Sprintf("%s: %v", e.Key, e.err) }

// unreadable returns the error for an object that the cluster does not describe.
func unreadable(key manifest.Key, code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return &objectError{key, errors.New("this user may not see it; that needs the permissions DESCRIBE and DESCRIBE_CONFIGS on it")}
	}
	return &objectError{key, client.ResponseError(code, message)}
}

// read reads the named objects of a kind, or all if names is nil.
func (o observer) read(ctx context.Context, kind manifest.Kind, names []string) (err error) {
	switch kind {
	case manifest.Topic:
		err = o.readTopics(ctx, names)
	case manifest.ConsumerGroup, manifest.Policy, manifest.Group:
		err = o.readResources(ctx, kind, names)
	case manifest.User:
		err = o.readUsers(ctx)
	case manifest.ACLs:
		err = o.readACLs(ctx)
	case manifest.Quota:
		err = o.readQuotas(ctx)
	case manifest.Subject: // see readDeclaredSubjects and exportSubjects
	}
	if err != nil {
		return fmt.Errorf("read the cluster's %s: %w", kind.Section(), err)
	}
	return nil
}

// object returns an observed object, which it adds if need be.
func (s *state) object(key manifest.Key) *manifest.Object {
	if s.objects[key] == nil {
		s.objects[key] = &manifest.Object{Key: key, Settings: map[string]string{}}
	}
	return s.objects[key]
}

func (o observer) readTopics(ctx context.Context, names []string) error {
	targets, err := o.reassignmentTargets(ctx)
	if err != nil {
		return err
	}
	request := kmsg.NewPtrMetadataRequest()
	for _, name := range names {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	response, err := request.RequestWith(ctx, o.node)
	if err != nil {
		return err
	}
	if len(response.Topics) < len(names) {
		return fmt.Errorf("the cluster has answered for %d of %d", len(response.Topics), len(names))
	}
	for _, found := range response.Topics {
		key := manifest.Key{Kind: manifest.Topic, Name: *cmp.Or(found.Topic, new(""))}
		switch found.ErrorCode {
		case 0:
		case kerr.UnknownTopicOrPartition.Code:
			continue
		case kerr.InvalidTopicException.Code:
			return &objectError{key, errors.New("a topic's name has 1 to 249 ASCII letters, digits, '.', '_' and '-'")}
		default:
			return unreadable(key, found.ErrorCode, nil)
		}
		t := newTopic(found, targets[key.Name])
		if t.fewestReplicas == 0 {
			return &objectError{key, errors.New("the cluster lists no replicas for it; try again")}
		}
		o.topics[key.Name] = t
		object := o.object(key)
		object.Partitions = int32(len(t.Partitions))
		if t.fewestReplicas == t.mostReplicas {
			object.Replicas = t.mostReplicas
		}
	}
	existing := slices.Sorted(maps.Keys(o.topics))
	return describeTopics(ctx, o.node, existing, false, func(name string, all []kmsg.DescribeConfigsResponseResourceConfig) {
		for _, c := range all {
			switch {
			case c.Source != kmsg.ConfigSourceDynamicTopicConfig || c.Value == nil:
			case isThrottle(c.Name):
				o.topics[name].throttled = true
			default:
				o.object(manifest.Key{Kind: manifest.Topic, Name: name}).Settings[c.Name] = *c.Value
			}
		}
	})
}

func newTopic(found kmsg.MetadataResponseTopic, targets map[int32]int) *topic {
	t := &topic{MetadataResponseTopic: found, moving: len(targets) > 0}
	for i, p := range found.Partitions {
		replicas := int16(cmp.Or(targets[p.Partition], len(p.Replicas)))
		t.mostReplicas = max(t.mostReplicas, replicas)
		if i == 0 || replicas < t.fewestReplicas {
			t.fewestReplicas = replicas
		}
	}
	return t
}

// reassignmentTargets returns how many replicas each moving partition will have. A user who may not know that cannot
// change the number either.
func (t *Target) reassignmentTargets(ctx context.Context) (map[string]map[int32]int, error) {
	moving, err := t.Cluster.Reassigning(ctx)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, nil
	}
	targets := map[string]map[int32]int{}
	for name, r := range moving {
		if targets[name.Topic] == nil {
			targets[name.Topic] = map[int32]int{}
		}
		targets[name.Topic][r.Partition] = len(r.Replicas) - len(r.RemovingReplicas)
	}
	return targets, err
}

// describeTopics calls visit with the settings of each named topic.
func describeTopics(
	ctx context.Context, node kmsg.Requestor, names []string, synonyms bool, visit func(string, []kmsg.DescribeConfigsResponseResourceConfig),
) error {
	for some := range slices.Chunk(names, topicsMax) {
		request := kmsg.DescribeConfigsRequest{IncludeSynonyms: synonyms}
		for _, name := range some {
			request.Resources = append(request.Resources,
				kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name})
		}
		response, err := request.RequestWith(ctx, node)
		if err != nil {
			return err
		}
		if len(response.Resources) != len(some) {
			return fmt.Errorf("the cluster has answered for %d of %d", len(response.Resources), len(some))
		}
		for _, r := range response.Resources {
			if r.ErrorCode != 0 {
				return unreadable(manifest.Key{Kind: manifest.Topic, Name: r.ResourceName}, r.ErrorCode, r.ErrorMessage)
			}
			visit(r.ResourceName, r.Configs)
		}
	}
	return nil
}

func (o observer) readResources(ctx context.Context, kind manifest.Kind, names []string) (err error) {
	resources := client.ConfigResources{Node: o.node, Type: resourceTypes[kind]}
	var all map[string]map[string]string
	if names == nil || kind != manifest.ConsumerGroup { // whose settings need no right on the cluster
		all, err = resources.All(ctx)
	} else {
		all, err = resources.Read(ctx, names)
	}
	if errors.Is(err, client.ErrResourceType) {
		o.unsupported[kind] = err
		return nil
	}
	for name, values := range all {
		o.object(manifest.Key{Kind: kind, Name: name}).Settings = values
	}
	return err
}

func (o observer) readUsers(ctx context.Context) error {
	response, err := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest().RequestWith(ctx, o.node)
	if err != nil {
		return err
	}
	for _, u := range response.Results {
		key := manifest.Key{Kind: manifest.User, Name: u.User}
		if u.ErrorCode != 0 {
			return unreadable(key, u.ErrorCode, u.ErrorMessage)
		}
		for _, c := range u.CredentialInfos {
			o.object(key).Settings[kadm.ScramMechanism(c.Mechanism).String()] = ""
			o.hardened[u.User] = o.hardened[u.User] || c.Iterations > access.IterationsMin
		}
	}
	return client.ResponseError(response.ErrorCode, response.ErrorMessage)
}

func (o observer) readACLs(ctx context.Context) error {
	all, err := access.FindACLs(ctx, o.node, []access.Binding{access.AnyACL()})
	if errors.Is(err, kerr.SecurityDisabled) {
		o.unsupported[manifest.ACLs] = err
		return nil
	}
	for _, b := range all {
		object := o.object(manifest.Key{Kind: manifest.ACLs, Name: b.Principal})
		object.Bindings = append(object.Bindings, b)
	}
	return err
}

func (o observer) readQuotas(ctx context.Context) error {
	all, err := access.FindQuotas(ctx, o.node, nil)
	for _, q := range all {
		object := o.object(manifest.QuotaKey(q.Entity))
		object.Entity, object.Settings[q.Name] = q.Entity, manifest.FormatRate(q.Value)
	}
	return err
}
