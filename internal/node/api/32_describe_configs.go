package api

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/settings/topicpolicy"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
)

// DescribeConfigs (key 32), v0–v4.
//
// Behaviour: returns the settings of topics, brokers, groups and subscriptions to client metrics with value, source, type,
// documentation and synonyms. The empty broker name stands for the defaults of all brokers, and lists only what has been altered.
// Settings of Kafka that do nothing here say so in their documentation. broker-loggers are the packages that the node logs from
// (KIP-412). chronik adds two types of resource: groups of users, and topic policies. A topic that was created at another node a moment ago
// is known, which it need not be in Kafka.
// Versions: v0 says only whether a value is the default; v1 source and synonyms (KIP-226);
// v3 type and documentation (KIP-569); v4 flexible.

func (h *Handler) describeConfigs(ctx context.Context, c call, r *kmsg.DescribeConfigsRequest) (kmsg.Response, error) {
	c = c.withFreshImage(ctx, len(r.Resources), func(c call, i int) bool {
		return r.Resources[i].ResourceType != kmsg.ConfigResourceTypeTopic || c.hasTopic(r.Resources[i].ResourceName)
	})
	resp := kmsg.NewPtrDescribeConfigsResponse()
	plain, described := make(defaultTopicConfigs), make(map[string]bool)
	for _, asked := range r.Resources {
		out := kmsg.NewDescribeConfigsResponseResource()
		out.ResourceType, out.ResourceName = asked.ResourceType, asked.ResourceName
		if asked.ResourceType == extension.PrincipalGroupResource { // it may be large, and so must not be repeated
			if described[asked.ResourceName] {
				out.ErrorCode, out.ErrorMessage = kerr.InvalidRequest.Code, new("Each principal group must appear at most once.")
				resp.Resources = append(resp.Resources, out)
				continue
			}
			described[asked.ResourceName] = true
		}
		factor, isPlain := c.hasDefaultConfigs(&asked)
		if isPlain && plain[factor] != nil {
			out.Configs = plain[factor]
			resp.Resources = append(resp.Resources, out)
			continue
		}
		all, err := c.effectiveSettings(meta.Resource{Type: meta.ResourceType(asked.ResourceType), Name: asked.ResourceName})
		out.ErrorCode, out.ErrorMessage = wireCode(err), errorMessage(err)
		for _, e := range all {
			if len(asked.ConfigNames) == 0 && e.Listed() || slices.Contains(asked.ConfigNames, e.Name) {
				out.Configs = append(out.Configs, describeSetting(r, asked.ResourceType, e))
			}
		}
		if isPlain {
			plain[factor] = out.Configs
		}
		resp.Resources = append(resp.Resources, out)
	}
	return resp, nil
}

// defaultTopicConfigs caches the response entries of topics without overrides, by replication factor; all their other
// settings come from the broker. Most topics have no overrides, and one request may describe all topics.
type defaultTopicConfigs map[int][]kmsg.DescribeConfigsResponseResourceConfig

// hasDefaultConfigs reports whether the request asks for all settings of a topic without overrides, and returns that
// topic's replication factor.
func (c call) hasDefaultConfigs(asked *kmsg.DescribeConfigsRequestResource) (factor int, ok bool) {
	if asked.ResourceType != kmsg.ConfigResourceTypeTopic || len(asked.ConfigNames) > 0 {
		return 0, false
	}
	topic, err := c.topic(asked.ResourceName)
	if err != nil || len(topic.Partitions) == 0 || len(c.image.Configs.Of(meta.Resource{Type: meta.TopicResource, Name: topic.Name})) > 0 {
		return 0, false
	}
	return len(topic.Partitions[0].Target()), true
}

const (
	groupsNote       = "for principal groups, DESCRIBE on the CLUSTER instead"
	alterConfigsNote = "for principal groups, ALTER on the CLUSTER instead; " + deadLetterNote
)

// checkConfigs checks the right on a resource's settings. Resources other than topics and groups need the right on the
// cluster. Principal groups decide what ACLs mean, so they need the same right as ACLs do, which is asForACLs.
func (c call) checkConfigs(resource meta.Resource, asForACLs acl.Operation) error {
	switch resource.Type {
	case meta.PrincipalGroupResource:
		return c.require(asForACLs, acl.Cluster, acl.ClusterName)
	case meta.TopicResource:
		return c.check(acl.Topic, resource.Name)
	case meta.GroupResource:
		return c.check(acl.Group, resource.Name)
	default:
		return c.check(acl.Cluster, acl.ClusterName)
	}
}

// effectiveSettings authorizes a resource and resolves its settings.
func (c call) effectiveSettings(resource meta.Resource) ([]settings.Effective, error) {
	if err := c.checkConfigs(resource, acl.Describe); err != nil {
		return nil, err
	}
	switch resource.Type {
	case meta.TopicResource:
		topic, err := c.validTopic(resource.Name)
		if err != nil {
			return nil, err
		}
		return c.h.topicLayers(c.image, topic).TopicSettings(), nil
	case meta.BrokerResource:
		return c.h.effectiveBroker(c.image, resource.Name)
	case meta.SubscriptionResource:
		if resource.Name == "" {
			return nil, wire.Errorf(kerr.InvalidRequest, "a subscription to client metrics has a name")
		}
		return settings.SubscriptionSettings(c.image.Configs.Of(resource)), nil
	case meta.PrincipalGroupResource, meta.TopicPolicyResource:
		return storedSettings(c.image, resource), nil
	case brokerLoggerResource:
		return c.h.loggerSettings(resource.Name)
	case meta.GroupResource:
		if resource.Name == "" {
			return nil, wire.Errorf(kerr.InvalidRequest, "a group has a name")
		}
		return c.image.GroupLayers(resource.Name, c.h.Node, c.h.Static).GroupSettings(), nil
	}
	return nil, wire.Errorf(kerr.InvalidRequest, "resources of type %d have no settings here", resource.Type)
}

// storedSettings returns the members of a principal group, or the rules of a topic policy. Kafka has no source for
// them, so they have source 0.
func storedSettings(image *meta.Image, resource meta.Resource) (all []settings.Effective) {
	values := image.Configs.Of(resource)
	for _, name := range slices.Sorted(maps.Keys(values)) {
		all = append(all, settings.Effective{Definition: &settings.Definition{Name: name, Type: settings.String}, Value: values[name]})
	}
	if resource.Type == meta.TopicPolicyResource && len(values) > 0 {
		all = append(all, settings.Effective{
			Definition: &settings.Definition{Name: topicpolicy.Total, Type: settings.Int, Own: true}, Source: settings.FromDefault,
			Value: strconv.Itoa(image.Configs.TopicPolicies().ByPrefix(resource.Name).Partitions),
		})
	}
	return all
}

func (h *Handler) effectiveBroker(image *meta.Image, name string) ([]settings.Effective, error) {
	if name == "" {
		layers := settings.Layers{BrokerDefault: image.Configs.Of(meta.Resource{Type: meta.BrokerResource})}
		return slices.DeleteFunc(layers.AllBrokerSettings(), func(e settings.Effective) bool {
			return e.Source != settings.FromBrokerDefault
		}), nil
	}
	if name != strconv.Itoa(int(h.Node)) {
		return nil, wire.Errorf(kerr.InvalidRequest, "this is broker %d: ask broker %s itself for its settings", h.Node, name)
	}
	return h.brokerLayers(image, h.Node).AllBrokerSettings(), nil
}

func describeSetting(
	r *kmsg.DescribeConfigsRequest, resource kmsg.ConfigResourceType, e settings.Effective,
) kmsg.DescribeConfigsResponseResourceConfig {
	out := kmsg.NewDescribeConfigsResponseResourceConfig()
	out.Name, out.Value, out.IsSensitive = e.Name, shownValue(e), e.Sensitive
	out.ReadOnly = resource == kmsg.ConfigResourceTypeBroker && e.Update == settings.ReadOnly
	out.Source = kmsg.ConfigSource(e.Source)
	out.IsDefault = e.Source == settings.FromDefault
	out.ConfigType = kmsg.ConfigType(e.Type)
	if r.IncludeDocumentation {
		out.Documentation = new(e.Doc)
	}
	if !r.IncludeSynonyms {
		return out
	}
	for _, s := range e.Synonyms {
		synonym := kmsg.NewDescribeConfigsResponseResourceConfigConfigSynonym()
		synonym.Name, synonym.Source = s.Name, kmsg.ConfigSource(s.Source)
		if !e.Sensitive {
			synonym.Value = new(s.Value)
		}
		out.ConfigSynonyms = append(out.ConfigSynonyms, synonym)
	}
	return out
}
