// Package policies reads a cluster's topic policies, and finds the topics that violate them.
package policies

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/settings/topicpolicy"
)

// topicsPerRequest keeps requests and answers small.
const topicsPerRequest = 1000

// Policy is a stored policy.
type Policy struct {
	Prefix string            `json:"prefix"`
	Rules  map[string]string `json:"rules"`
	// Partitions counts those of all topics of the prefix, also of topics that the client may not see.
	Partitions int `json:"partitions"`
	// PartitionsMax is nil if there is no bound on Partitions.
	PartitionsMax *int `json:"partitions_max"`
	// Violations is nil unless FindViolations has looked.
	Violations []topicpolicy.Violation `json:"violations,omitzero"`

	parsed topicpolicy.Policy
}

// Resources returns the policies as config resources.
func Resources(node kmsg.Requestor) client.ConfigResources {
	return client.ConfigResources{Node: node, Type: extension.TopicPolicyResource}
}

// List returns the policies whose prefixes are wanted, or all if wanted is nil, sorted by prefix. The error may be
// client.ErrResourceType.
func List(ctx context.Context, node kmsg.Requestor, wanted func(prefix string) bool) ([]Policy, error) {
	stored := Resources(node)
	prefixes, err := stored.Names(ctx)
	if err != nil {
		return nil, err
	}
	prefixes = slices.DeleteFunc(prefixes, func(prefix string) bool { return wanted != nil && !wanted(prefix) })
	rules, err := stored.Read(ctx, prefixes)
	if err != nil {
		return nil, err
	}
	used, err := stored.Read(ctx, prefixes, topicpolicy.Total)
	all := []Policy{}
	for _, prefix := range slices.Sorted(maps.Keys(rules)) {
		p := Policy{Prefix: prefix, Rules: rules[prefix]}
		p.parsed, _ = topicpolicy.Parse(prefix, p.Rules) // a later release may have more rules
		p.Partitions, _ = strconv.Atoi(used[prefix][topicpolicy.Total])
		if bound, ok := p.parsed.TotalMax(); ok {
			p.PartitionsMax = &bound
		}
		all = append(all, p)
	}
	return all, err
}

// FindViolations sets the policies' Violations, sorted by topic. It looks at the named topics or, if there are none, at all that
// the client may describe. unread lists those whose settings it could not check.
func FindViolations(ctx context.Context, node kmsg.Requestor, all []Policy, names ...string) (unread []string, _ error) {
	if len(all) == 0 {
		return nil, nil
	}
	topics, err := readTopics(ctx, node, names)
	if err != nil {
		return nil, fmt.Errorf("ask for the topics: %w", err)
	}
	topics = slices.DeleteFunc(topics, func(t topicpolicy.Topic) bool {
		return !slices.ContainsFunc(all, func(p Policy) bool { return p.parsed.Matches(t.Name) })
	})
	for i := range all {
		all[i].Violations = []topicpolicy.Violation{}
	}
	for some := range slices.Chunk(topics, topicsPerRequest) {
		values, err := readSettings(ctx, node, some, boundSettings(all))
		if err != nil {
			return nil, fmt.Errorf("ask for the topics' settings: %w", err)
		}
		for _, t := range some {
			if values != nil && values[t.Name] == nil {
				unread = append(unread, t.Name)
			}
			t.Setting = func(name string) (string, bool) {
				value, ok := values[t.Name][name]
				return value, ok
			}
			for i := range all {
				all[i].Violations = append(all[i].Violations, all[i].parsed.Check(nil, t)...)
			}
		}
	}
	return unread, nil
}

// readTopics returns topics without their settings. The replicas that a reassignment adds do not count.
func readTopics(ctx context.Context, node kmsg.Requestor, names []string) (topics []topicpolicy.Topic, _ error) {
	ask := kmsg.NewPtrMetadataRequest()
	for _, name := range names {
		ask.Topics = append(ask.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	metadata, err := ask.RequestWith(ctx, node)
	if err != nil {
		return nil, err
	}
	short, err := survey.AskShortfalls(ctx, node)
	for _, t := range metadata.Topics {
		var factors []int
		for _, p := range t.Partitions {
			factor := len(p.Replicas)
			if own := short.Of(*t.Topic, p.Partition); own != nil {
				factor = len(own.Replicas) - len(own.Adding)
			}
			factors = append(factors, factor)
		}
		if len(factors) > 0 {
			topics = append(topics, topicpolicy.Topic{
				Name: *t.Topic, Partitions: len(factors), ReplicationFactor: slices.Min(factors), ReplicationFactorMax: slices.Max(factors),
			})
		}
	}
	slices.SortFunc(topics, func(a, b topicpolicy.Topic) int { return cmp.Compare(a.Name, b.Name) })
	return topics, err
}

// boundSettings lists the settings that the rules need.
func boundSettings(all []Policy) []string {
	names := make(map[string]bool)
	for _, p := range all {
		for rule := range p.Rules {
			name := rule[:max(strings.LastIndexByte(rule, '.'), 0)]
			if _, ok := settings.LookupTopic(name); ok {
				// Local retention and copy lag may stand for these.
				for _, needed := range []string{name, "retention.ms", "retention.bytes", "local.retention.ms", "local.retention.bytes"} {
					names[needed] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// readSettings returns the effective settings of the topics whose settings the client may describe, or nil if none is named.
func readSettings(ctx context.Context, node kmsg.Requestor, topics []topicpolicy.Topic, names []string) (map[string]map[string]string, error) {
	if len(names) == 0 {
		return nil, nil
	}
	ask := kmsg.NewPtrDescribeConfigsRequest()
	for _, t := range topics {
		ask.Resources = append(ask.Resources,
			kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.Name, ConfigNames: names})
	}
	resp, err := ask.RequestWith(ctx, node)
	if err != nil {
		return nil, err
	}
	all := make(map[string]map[string]string)
	for _, r := range resp.Resources {
		if r.ErrorCode != 0 && r.ErrorCode != kerr.UnknownTopicOrPartition.Code {
			continue
		}
		all[r.ResourceName] = make(map[string]string)
		for _, c := range r.Configs {
			if c.Value != nil {
				all[r.ResourceName][c.Name] = *c.Value
			}
		}
	}
	return all, nil
}
