// Package configs fetches settings from nodes, and reports where each value comes from and which nodes agree on it.
package configs

import (
	"context"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
)

// The origins. Each overrides those after it.
const (
	Topic   = "topic"
	Group   = "group"
	Node    = "node"
	Cluster = "cluster"
	Static  = "static"
	Default = "default"
)

func of(source kmsg.ConfigSource) string {
	switch source {
	case kmsg.ConfigSourceDynamicTopicConfig:
		return Topic
	case kmsg.ConfigSourceGroupConfig:
		return Group
	case kmsg.ConfigSourceDynamicBrokerConfig:
		return Node
	case kmsg.ConfigSourceDynamicDefaultBrokerConfig:
		return Cluster
	case kmsg.ConfigSourceStaticBrokerConfig:
		return Static
	default:
		return Default
	}
}

// Layer is the value that one origin gives a setting.
type Layer struct {
	Name   string  `json:"name"`
	Value  *string `json:"value"` // nil: none, or a secret
	Origin string  `json:"origin"`
}

// Setting is a setting's effective value on the nodes that agree on it.
type Setting struct {
	Layer
	Nodes     []int32 `json:"nodes"`
	ReadOnly  bool    `json:"read_only"`
	Sensitive bool    `json:"sensitive"`
	// Fallbacks are the values that would apply, in this order, if the value were unset.
	Fallbacks []Layer `json:"fallbacks"`
	// Given lists the synonyms: each value under the name by which it was set, the effective one first.
	Given []Layer `json:"-"`
}

// Has reports whether origin sets the given value or, if value is nil, sets none.
func (s Setting) Has(origin string, value *string) bool {
	for _, l := range append([]Layer{s.Layer}, s.Fallbacks...) {
		if l.Origin == origin && l.Name == s.Name {
			return value != nil && (l.Value == nil || *l.Value == strings.TrimSpace(*value))
		}
	}
	return value == nil
}

// Ask asks one node for the settings of a resource.
func Ask(ctx context.Context, c *client.Cluster, node int32, resource kmsg.DescribeConfigsRequestResource) (all []Setting, _ error) {
	ask := kmsg.DescribeConfigsRequest{IncludeSynonyms: true, Resources: []kmsg.DescribeConfigsRequestResource{resource}}
	answer, err := ask.RequestWith(ctx, c.Broker(node))
	if err != nil {
		return nil, err
	}
	for _, r := range answer.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return nil, err
		}
		for _, config := range r.Configs {
			all = append(all, settingOf(node, config))
		}
	}
	return all, nil
}

func settingOf(node int32, c kmsg.DescribeConfigsResponseResourceConfig) Setting {
	s := Setting{Layer{c.Name, c.Value, of(c.Source)}, []int32{node}, c.ReadOnly, c.IsSensitive, []Layer{}, nil}
	for _, synonym := range c.ConfigSynonyms {
		l := Layer{synonym.Name, synonym.Value, of(synonym.Source)}
		s.Given = append(s.Given, l)
		if synonym.Name != c.Name || synonym.Source != c.Source {
			s.Fallbacks = append(s.Fallbacks, l)
		}
	}
	return s
}

// Merge merges the settings of several nodes, sorted by name. Nodes that agree share one Setting.
func Merge(answers ...[]Setting) []Setting {
	all := slices.Concat(answers...)
	slices.SortStableFunc(all, func(a, b Setting) int { return strings.Compare(a.Name, b.Name) })
	merged := []Setting{}
	for _, s := range all {
		i := slices.IndexFunc(merged, func(m Setting) bool {
			return m.Name == s.Name && reflect.DeepEqual(m.Layer, s.Layer) && reflect.DeepEqual(m.Fallbacks, s.Fallbacks)
		})
		if i < 0 {
			merged = append(merged, s)
		} else {
			merged[i].Nodes = slices.Concat(merged[i].Nodes, s.Nodes)
		}
	}
	return merged
}
