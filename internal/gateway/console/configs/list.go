package configs

import (
	"context"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/configs"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/settings"
)

type listing struct {
	Settings []row   `json:"settings"`
	Silent   []int32 `json:"silent"` // nodes that did not answer
}

type row struct {
	Name     string `json:"name"`
	Doc      string `json:"doc"`
	Type     string `json:"type"`
	Valid    string `json:"valid"`
	Secret   bool   `json:"secret"`
	ReadOnly bool   `json:"read_only"`
	Ignored  bool   `json:"ignored"`
	// States has one item unless nodes differ.
	States []state `json:"states"`
}

type state struct {
	Nodes  []int32         `json:"nodes"`
	Value  *string         `json:"value"`
	Layers []configs.Layer `json:"layers"`
}

func list(ctx context.Context, c endpoint.Call) (listing, error) {
	o := ownerOf(c)
	all, silent, err := o.describe(ctx, c)
	switch o.Kind {
	case configs.Topic:
		all = withOwnSettings(all, settings.Topic())
	case configs.Group:
		all = withOwnSettings(all, settings.Group())
	}
	rows := []row{}
	for i, s := range all {
		d := o.definition(s.Name)
		if i == 0 || all[i-1].Name != s.Name {
			rows = append(rows, row{s.Name, documentation(d), d.Type.String(), d.ValidText(), s.Sensitive, s.ReadOnly, ignored(d), nil})
		}
		r := &rows[len(rows)-1]
		r.States = append(r.States, state{s.Nodes, s.Value, layersOf(s, d)})
	}
	return listing{rows, silent}, o.explainDenial(err, "DESCRIBE_CONFIGS")
}

// withOwnSettings adds the defaults of those settings of a table that nodes describe only where they are set.
func withOwnSettings(all []configs.Setting, table []settings.Definition) []configs.Setting {
	for _, d := range table {
		at, found := slices.BinarySearchFunc(all, d.Name, func(s configs.Setting, name string) int { return strings.Compare(s.Name, name) })
		if d.Own && !found && len(all) > 0 {
			unset := configs.Layer{Name: d.Name, Value: &d.Default, Origin: configs.Default}
			all = slices.Insert(all, at, configs.Setting{Layer: unset, Nodes: all[0].Nodes})
		}
	}
	return all
}

// layersOf returns a setting's values in order of precedence, from the effective one down to the default.
func layersOf(s configs.Setting, d *settings.Definition) []configs.Layer {
	layers := slices.Clone(s.Given)
	if n := len(layers); n > 0 && layers[n-1].Origin == configs.Default {
		return layers
	}
	last := configs.Layer{Name: s.Name, Origin: configs.Default}
	if !d.Null {
		last.Value = &d.Default
	}
	return append(layers, last)
}

// ignored reports whether a setting has no effect, and is only accepted for compatibility with Kafka's tools.
func ignored(d *settings.Definition) bool { return strings.HasPrefix(d.Doc, "Does nothing here") }

// documentation returns a setting's description. For a broker default, it adds that of the topic or group setting.
func documentation(d *settings.Definition) string {
	switch h := inheritor(d); {
	case h == nil:
		return d.Doc
	case h.Fallbacks[0] == d.Name:
		return d.Doc + " " + h.Doc
	default:
		return d.Doc + " " + h.Fallbacks[0] + " overrides it, and changes without a restart."
	}
}

// inheritor returns the topic or group setting that defaults to the broker setting d, or nil.
func inheritor(d *settings.Definition) *settings.Definition {
	if d.Scope != settings.BrokerScope {
		return nil
	}
	for _, table := range [][]settings.Definition{settings.Topic(), settings.Group()} {
		for i := range table {
			if slices.Contains(table[i].Fallbacks, d.Name) {
				return &table[i]
			}
		}
	}
	return nil
}
