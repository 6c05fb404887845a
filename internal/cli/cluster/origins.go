package cluster

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/settings"
)

const (
	originNode    = "node"
	originCluster = "cluster"
	originStatic  = "static"
	originDefault = "default"
)

func originOf(source kmsg.ConfigSource) string {
	switch source {
	case kmsg.ConfigSourceDynamicBrokerConfig:
		return originNode
	case kmsg.ConfigSourceDynamicDefaultBrokerConfig:
		return originCluster
	case kmsg.ConfigSourceStaticBrokerConfig:
		return originStatic
	default:
		return originDefault
	}
}

// layer is the value that one origin gives a setting.
type layer struct {
	Name   string  `json:"name"`
	Value  *string `json:"value"` // nil: none, or a secret
	Origin string  `json:"origin"`
}

// setting is what some nodes agree on.
type setting struct {
	layer
	Nodes     []int32 `json:"nodes"`
	ReadOnly  bool    `json:"read_only"`
	Sensitive bool    `json:"sensitive"`
	// Fallbacks count in this order where the value is unset.
	Fallbacks []layer `json:"fallbacks"`
}

// has reports whether an origin gives the value, or gives none if that is nil.
func (s setting) has(origin string, value *string) bool {
	for _, l := range append([]layer{s.layer}, s.Fallbacks...) {
		if l.Origin == origin && l.Name == s.Name {
			return value != nil && (l.Value == nil || *l.Value == strings.TrimSpace(*value))
		}
	}
	return value == nil
}

type settingRows []setting

// add adds what a node says, to the row of those that say the same if there is one.
func (rows settingRows) add(node int32, c kmsg.DescribeConfigsResponseResourceConfig) settingRows {
	s := setting{layer{c.Name, c.Value, originOf(c.Source)}, []int32{node}, c.ReadOnly, c.IsSensitive, []layer{}}
	for _, synonym := range c.ConfigSynonyms {
		if synonym.Name != c.Name || synonym.Source != c.Source {
			s.Fallbacks = append(s.Fallbacks, layer{synonym.Name, synonym.Value, originOf(synonym.Source)})
		}
	}
	for i := range rows {
		if r := &rows[i]; r.Name == s.Name && reflect.DeepEqual(r.layer, s.layer) && reflect.DeepEqual(r.Fallbacks, s.Fallbacks) {
			r.Nodes = append(r.Nodes, node)
			return rows
		}
	}
	return append(rows, s)
}

func (rows settingRows) named(names ...string) settingRows {
	return slices.DeleteFunc(slices.Clone(rows), func(r setting) bool { return !slices.Contains(names, r.Name) })
}

// know refuses a name that no node has.
func (rows settingRows) know(names ...string) error {
	var known []string
	for _, r := range rows {
		known = append(known, r.Name)
	}
	for _, name := range names {
		if slices.Contains(known, name) {
			continue
		}
		name, _, _ = strings.Cut(name, "=") // a value may be a secret
		if near := settings.Nearest(name, slices.Values(known)); near != "" {
			return fmt.Errorf("the nodes have no such setting; did you mean %s?", near)
		}
		return fmt.Errorf("the nodes have no setting %q; see chronik cluster config list --all", name)
	}
	return nil
}

func (rows settingRows) page(p *cli.Page) {
	t := p.Table("name", "value", "origin", "nodes", "fallback")
	for _, r := range rows {
		var value, fallback string
		if r.Sensitive {
			value = "(secret)"
		} else if r.Value != nil {
			value = *r.Value
		}
		if len(r.Fallbacks) > 0 && r.Fallbacks[0].Value != nil && *r.Fallbacks[0].Value != "" {
			f := r.Fallbacks[0]
			if fallback = fmt.Sprintf("%s (%s)", *f.Value, f.Origin); f.Name != r.Name {
				fallback = f.Name + "=" + fallback
			}
		}
		t.Row(r.Name, value, r.Origin, r.Nodes, fallback)
	}
}
