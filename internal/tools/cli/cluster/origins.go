package cluster

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/configs"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/platform/units"
	"github.com/chronik/chronik/internal/tools/cli"
)

// settingRows are the settings of some nodes, with one row for each distinct value.
type settingRows []configs.Setting

func (rows settingRows) named(names ...string) settingRows {
	return slices.DeleteFunc(slices.Clone(rows), func(r configs.Setting) bool { return !slices.Contains(names, r.Name) })
}

// areChroniks reports whether the settings of a node are chronik's, and not Apache Kafka's.
func (rows settingRows) areChroniks() bool { return len(rows.named("balancer.enable")) > 0 }

// openDefaults explains the defaults that have no single value, such as one that depends on the topic or the disk.
func (rows settingRows) openDefaults() (notes []string) {
	for _, r := range rows {
		open := r.Value == nil && len(r.Fallbacks) == 0 || r.Value != nil && (*r.Value == "-1" || *r.Value == "2147483647")
		if d, known := settings.LookupBroker(r.Name); known && open && r.Origin == configs.Default {
			notes = append(notes, r.Name+": "+d.Doc)
		}
	}
	return slices.Compact(notes)
}

// checkKnown fails if no node has a setting with one of the names, and suggests a similar name.
func (rows settingRows) checkKnown(names ...string) error {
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

// checkUnset rejects a misspelt name, which brokers would accept. Any setting known to this build passes: nodes of the
// previous release may not describe it, but may have it stored.
func (rows settingRows) checkUnset(name string) error {
	if _, known := settings.BrokerScope.Lookup(name); known {
		return nil
	}
	return rows.checkKnown(name)
}

func (rows settingRows) page(p *cli.Page) {
	t := p.Table("name", "value", "origin", "nodes", "fallback")
	for _, r := range rows {
		var value, fallback string
		if r.Sensitive {
			value = "(secret)"
		} else if r.Value != nil {
			value = units.Explain(r.Name, *r.Value)
		}
		if len(r.Fallbacks) > 0 && r.Fallbacks[0].Value != nil && *r.Fallbacks[0].Value != "" {
			f := r.Fallbacks[0]
			fallback = fmt.Sprintf("%s (%s)", units.Explain(f.Name, *f.Value), f.Origin)
			fallback = strings.Replace(fallback, ") (", ", ", 1) // one pair of brackets
			if f.Name != r.Name {
				fallback = f.Name + "=" + fallback
			}
		}
		t.Row(r.Name, value, r.Origin, r.Nodes, fallback)
	}
}
