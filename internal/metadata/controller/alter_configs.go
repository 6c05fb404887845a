package controller

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/settings/topicpolicy"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// groupIDBytesMax is the longest id that the records of a group can hold.
const groupIDBytesMax = 32767

// AlterConfigs alters the settings of resources, each independently. The changes to one resource are atomic.
type AlterConfigs struct {
	Resources []AlterResource
	// Replace selects Kafka's non-incremental AlterConfigs: all Ops must be SetConfig, and other settings are removed.
	Replace      bool
	ValidateOnly bool
}

// AlterResource lists the changes to one resource.
type AlterResource struct {
	Resource meta.Resource
	Ops      []ConfigOp
	// Mirrored says that a mirror has checked the topic policies, and violates one to keep the records that the source keeps.
	Mirrored bool `json:",omitzero"`
}

// ConfigOpType is what to do with a setting; the numbers are Kafka's (KIP-339).
type ConfigOpType int8

// The operations. Appending and subtracting are for lists.
const (
	SetConfig ConfigOpType = iota
	DeleteConfig
	AppendConfig
	SubtractConfig
)

// ConfigOp alters one setting. DeleteConfig has no Value.
type ConfigOp struct {
	Name  string
	Op    ConfigOpType
	Value *string
}

// AlterConfigsResult has an item for each resource of the command, in its order.
type AlterConfigsResult struct{ Resources []AlteredResource }

// AlteredResource is the outcome for one resource.
type AlteredResource struct {
	Resource meta.Resource
	Err      *wire.Error
}

// Name implements Command.
func (AlterConfigs) Name() string { return "AlterConfigs" }

// Decide implements Command.
func (c AlterConfigs) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	result := AlterConfigsResult{Resources: make([]AlteredResource, len(c.Resources))}
	repeats := repeated(c.Resources, func(r AlterResource) meta.Resource { return r.Resource })
	var records []meta.Record
	room, policies := roomIn(image), NewPolicyCheck(image, env.Settings)
	for i := range c.Resources {
		r := &c.Resources[i]
		result.Resources[i].Resource = r.Resource
		if repeats[r.Resource] {
			result.Resources[i].Err = wire.Errorf(kerr.InvalidRequest, "Each resource must appear at most once.")
			continue
		}
		of, err := c.alter(image, r, &room, policies)
		result.Resources[i].Err = err
		records = append(records, of...)
		if slices.ContainsFunc(of, decidesFlush) {
			records = append(records, flushChange(image, r.Resource, env.Index))
		}
	}
	if c.ValidateOnly {
		records = nil
	}
	return records, result, nil
}

// alter returns the records for one resource. It takes what it adds from room.
func (c AlterConfigs) alter(image *meta.Image, r *AlterResource, room *configRoom, policies *PolicyCheck) ([]meta.Record, *wire.Error) {
	resource, err := checkResource(image, r.Resource)
	if err != nil {
		return nil, err
	}
	before := image.Configs.Of(resource)
	after, err := c.After(r, before)
	if err != nil {
		return nil, err
	}
	if resource.Type == meta.TopicResource {
		topic := image.Topics.ByName(resource.Name)
		if err := CheckNoDrill(image, topic); err != nil && !maps.Equal(before, after) {
			return nil, err
		}
		if err := checkTieringChange(image, topic, after); err != nil {
			return nil, err
		}
		if topic.HoldsSchemas() {
			if err := checkSchemasTopic(len(topic.Partitions), after); err != nil {
				return nil, err
			}
		}
		if err := violationError(policies.Alter(topic, after)); err != nil && !r.Mirrored {
			return nil, err
		}
	}
	if resource.Type == meta.BrokerResource {
		if err := policies.alterDefaults(resource, after); err != nil {
			return nil, err
		}
	}
	if err := room.take(image, resource, before, after); err != nil {
		return nil, err
	}
	return configRecords(resource, before, after), nil
}

// configRoom is what one command may still add.
type configRoom struct {
	groupSettings, topicSettings                          *settingsPool
	subscriptions, policies, principalGroups, memberships int
	joined                                                map[string]int // how many principal groups the command has added each member to
}

func roomIn(image *meta.Image) configRoom {
	groups, memberships := image.Configs.PrincipalGroups()
	return configRoom{
		groupSettings:   newGroupSettingsPool(image),
		topicSettings:   newTopicSettingsPool(image),
		subscriptions:   subscriptionsMax - image.Configs.Subscriptions().Len(),
		policies:        topicpolicy.PoliciesMax - image.Configs.TopicPolicies().Len(),
		principalGroups: extension.PrincipalGroupsMax - groups,
		memberships:     extension.MembershipsMax - memberships,
		joined:          make(map[string]int),
	}
}

// take makes room for the change of a resource.
func (r *configRoom) take(image *meta.Image, resource meta.Resource, before, after map[string]string) *wire.Error {
	switch isNew := len(before) == 0 && len(after) > 0; {
	case resource.Type == meta.GroupResource:
		return r.groupSettings.alter(resource, before, after)
	case resource.Type == meta.TopicResource:
		if err := checkTopicSettingsSize(image.Topics.ByName(resource.Name).Partitions, before, after); err != nil {
			return err
		}
		return r.topicSettings.alter(resource, before, after)
	case resource.Type == meta.PrincipalGroupResource:
		return r.takeMembers(image, before, after)
	case resource.Type == meta.SubscriptionResource && isNew:
		return r.takeSubscription()
	case resource.Type == meta.TopicPolicyResource && isNew:
		if r.policies <= 0 {
			return wire.Errorf(kerr.PolicyViolation, "There may be %d topic policies: delete one first.", topicpolicy.PoliciesMax)
		}
		r.policies--
	}
	return nil
}

// After returns the settings that a resource would have after the command, or an error if they are invalid.
func (c AlterConfigs) After(r *AlterResource, before map[string]string) (map[string]string, *wire.Error) {
	if twice := repeated(r.Ops, func(o ConfigOp) string { return o.Name }); len(twice) > 0 {
		return nil, wire.Errorf(kerr.InvalidRequest, "Error due to duplicate config keys: %s",
			strings.Join(slices.Sorted(maps.Keys(twice)), ", "))
	}
	after := maps.Clone(before)
	if after == nil || c.Replace {
		after = make(map[string]string)
	}
	for _, op := range r.Ops {
		if c.Replace && op.Op != SetConfig {
			return nil, wire.Errorf(kerr.InvalidRequest, "Unsupported operation %d for %s.", op.Op, op.Name)
		}
		if err := op.apply(r.Resource.Type, after); err != nil {
			return nil, err
		}
	}
	switch {
	case r.Resource.Type == meta.PrincipalGroupResource:
		return after, checkMembers(after)
	case r.Resource.Type == meta.TopicPolicyResource:
		policy, err := topicpolicy.Parse(r.Resource.Name, after)
		return policy.Rules(), refusal(kerr.InvalidConfig, err)
	case r.Resource == meta.Resource{Type: meta.BrokerResource}:
		if err := checkClusterWide(after, before); err != nil {
			return nil, err
		}
	case r.Resource.Type == meta.BrokerResource:
		if err := settings.ValidateOneBroker(after); err != nil {
			return nil, refusal(kerr.InvalidRequest, err)
		}
	}
	return after, checkSettings(scopeOf(r.Resource.Type), after, before)
}

// checkResource validates a resource, and returns it with the canonical name under which its settings are stored.
func checkResource(image *meta.Image, r meta.Resource) (meta.Resource, *wire.Error) {
	switch r.Type {
	case meta.TopicResource:
		if nameProblem(r.Name) != "" {
			return r, wire.Errorf(kerr.InvalidTopicException, "topic name %q is invalid: %s", r.Name, nameProblem(r.Name))
		}
		if image.Topics.ByName(r.Name) == nil {
			return r, unknownTopic(r.Name)
		}
	case meta.BrokerResource:
		if r.Name == "" {
			return r, nil
		}
		node, err := strconv.ParseInt(r.Name, 10, 32)
		if err != nil {
			return r, wire.Errorf(kerr.InvalidRequest, "Node id must be an integer, but it is: %q", r.Name)
		}
		if image.Brokers.ByID(model.NodeID(node)) == nil {
			return r, notRegistered(model.NodeID(node))
		}
		r.Name = strconv.FormatInt(node, 10)
	case meta.PrincipalGroupResource:
		return r, refusal(kerr.InvalidRequest, extension.CheckGroupName(r.Name))
	case meta.TopicPolicyResource:
		return r, refusal(kerr.InvalidRequest, topicpolicy.CheckPrefix(r.Name))
	case meta.SubscriptionResource:
		return r, checkSubscriptionName(r.Name)
	case meta.GroupResource:
		if r.Name == "" {
			return r, wire.Errorf(kerr.InvalidRequest, "Default group resources are not allowed.")
		}
		if len(r.Name) > groupIDBytesMax {
			return r, wire.Errorf(kerr.InvalidRequest, "The group id has %d bytes, which exceeds the maximum of %d.",
				len(r.Name), groupIDBytesMax)
		}
	default:
		return r, wire.Errorf(kerr.InvalidRequest, "Settings of resource type %d cannot be altered.", r.Type)
	}
	return r, nil
}

// apply applies the operation to values.
func (o ConfigOp) apply(t meta.ResourceType, values map[string]string) *wire.Error {
	if o.Name == "" {
		return wire.Errorf(kerr.InvalidRequest, "A setting without a name.")
	}
	if o.Op == DeleteConfig {
		delete(values, o.Name)
		return nil
	}
	if o.Value == nil {
		return wire.Errorf(kerr.InvalidRequest, "Null value not supported for: %s", o.Name)
	}
	value := *o.Value
	switch o.Op {
	case SetConfig:
	case AppendConfig, SubtractConfig:
		items, err := listItems(t, o, values)
		if err != nil {
			return err
		}
		value = strings.Join(changeList(items, settings.SplitList(value), o.Op == AppendConfig), ",")
	default:
		return wire.Errorf(kerr.InvalidRequest, "Unknown operation %d for %s.", o.Op, o.Name)
	}
	if err := checkValueSize(o.Name, value); err != nil {
		return err
	}
	values[o.Name] = value
	return nil
}

// listItems returns the items of a list setting before a change: those of its stored value, or of its default.
func listItems(t meta.ResourceType, o ConfigOp, values map[string]string) ([]string, *wire.Error) {
	d, ok := scopeOf(t).Lookup(o.Name)
	if ok && d.Type != settings.List {
		verb := "append to"
		if o.Op == SubtractConfig {
			verb = "subtract from"
		}
		return nil, wire.Errorf(kerr.InvalidConfig, "Can't %s key %s because its type is not LIST.", verb, o.Name)
	}
	if value, set := values[o.Name]; set {
		return settings.SplitList(value), nil
	}
	if ok && !d.Null {
		return settings.SplitList(d.Default), nil
	}
	return nil, nil
}

func changeList(items, change []string, add bool) []string {
	for _, item := range change {
		switch i := slices.Index(items, item); {
		case add && i < 0:
			items = append(items, item)
		case !add && i >= 0:
			items = slices.Delete(items, i, i+1)
		}
	}
	return items
}

// configRecords returns the records that turn the settings before into after.
func configRecords(r meta.Resource, before, after map[string]string) []meta.Record {
	var records []meta.Record
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if _, keep := after[name]; !keep {
			records = append(records, &meta.ConfigRecord{Resource: r, Name: name, Remove: true})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if old, was := before[name]; !was || old != after[name] {
			records = append(records, &meta.ConfigRecord{Resource: r, Name: name, Value: after[name]})
		}
	}
	return records
}

func decidesFlush(r meta.Record) bool {
	c, ok := r.(*meta.ConfigRecord)
	return ok && settings.IsFlushSetting(c.Name)
}

// flushChange returns the record that notes a change of the flush settings. RegisterBroker needs it to decide whether
// a crashed broker may have lost acknowledged records.
func flushChange(image *meta.Image, r meta.Resource, index uint64) meta.Record {
	change := &meta.FlushChangeRecord{Index: index}
	if r.Type == meta.TopicResource {
		change.Topic = image.Topics.ByName(r.Name).ID
	}
	return change
}
