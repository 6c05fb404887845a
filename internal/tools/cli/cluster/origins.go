package cluster

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/configs"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/tools/cli"
)

// settingRows are the settings of some nodes, with one row for each distinct value.
type settingRows []configs.Setting

func (rows settingRows) named(names ...string) settingRows {
	return slices.DeleteFunc(slices.Clone(rows), func(r configs.Setting) bool { return !slices.Contains(names, r.Name) })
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

// checkUnset rejects a misspelt name, which brokers would accept. Any setting known to this build passes: nodes of an
// older release do not describe it, but may have it stored.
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
			value = *r.Value
		}
		if len(r.Fallbacks) > 0 && r.Fallbacks[0].Value != nil && *r.Fallbacks[0].Value != "" {
			f := r.Fallbacks[0]
			fallback = fmt.Sprintf("%s (%s)", *f.Value, f.Origin)
			if f.Name != r.Name {
				fallback = f.Name + "=" + fallback
			}
		}
		t.Row(r.Name, value, r.Origin, r.Nodes, fallback)
	}
}
