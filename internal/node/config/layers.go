package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// rank orders the layers: a higher one wins.
type rank int8

const (
	fromDefault rank = iota
	fromFile
	fromKafkaVariable // KAFKA_*
	fromEnvironment   // CHRONIK_*
	fromFlags
	fromMetadata // dynamic settings
)

// value is a setting's text with its origin.
type value struct {
	Text string
	// Origin is where it was given, for errors: "--kafka-port",
	// "CHRONIK_KAFKA_PORT", "server.properties:12".
	Origin string
	Rank   rank
	// InFile is set if Text names a file that contains the value, which is a password.
	InFile bool
	// Written is the text with its placeholders, if it has any. Unfilled says why they could not be filled in.
	Written, Unfilled string
}

// layer holds the settings of one source, by name.
type layer map[string]value

// given holds the explicitly set values of all layers, merged.
type given struct {
	values layer
	sorted []string
}

// merge merges layers; later ones win.
func merge(layers ...layer) given {
	values := make(layer)
	for _, l := range layers {
		maps.Copy(values, l)
	}
	return given{values: values, sorted: slices.Sorted(maps.Keys(values))}
}

// get returns the value of a name. A blank value counts as unset.
func (g given) get(name string) (value, bool) {
	v, ok := g.values[name]
	return v, ok && strings.TrimSpace(v.Text) != ""
}

// names returns the given names, sorted.
func (g given) names() []string { return slices.Clone(g.sorted) }

func (g given) hasAny(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { _, ok := g.get(name); return ok })
}

// allowsEmpty reports whether a name is given for which an empty value differs from the default.
func (g given) allowsEmpty(name string) bool {
	_, ok := g.values[name]
	return ok && (name == "errors.deadletterqueue.topic.name.prefix" || name == registryURLsSetting)
}

// text returns a setting's effective value: the given one, or the default.
func (g given) text(name string) string {
	d := definition(name)
	if v, ok := g.get(name); ok {
		return d.Normalize(v.Text)
	}
	return d.Default
}

// definition finds a setting that this package knows to exist.
func definition(name string) *settings.Definition {
	if d, ok := lookup(name); ok {
		return d
	}
	panic("config: BUG: no setting is called " + name)
}

// lookup finds a setting that can be given at startup.
func lookup(name string) (*settings.Definition, bool) {
	if d, ok := settings.LookupBroker(name); ok && d.Update != settings.DynamicOnly {
		return d, true
	}
	if d, ok := settings.LookupListener(name); ok {
		return d, true
	}
	return settings.LookupProcess(name)
}

// check returns the first invalid value, and adds every unknown name to u.
func (l layer) check(u *unknownNames) error {
	var wrong error
	for _, name := range slices.Sorted(maps.Keys(l)) {
		v := l[name]
		if d, ok := lookup(name); !ok {
			u.add(name, v)
		} else if wrong == nil {
			wrong = checkValue(d, v)
		}
	}
	return wrong
}

func checkValue(d *settings.Definition, v value) error {
	if v.Unfilled != "" {
		return fmt.Errorf("%s: %s: %s", v.Origin, d.Name, v.Unfilled)
	}
	if strings.TrimSpace(v.Text) == "" && (d.Null || d.Default == "" || d.Type == settings.String) {
		return nil
	}
	if !d.Sensitive && joinsSecret(v.Text) {
		return joinedError(d.Name, v)
	}
	if err := d.Validate(v.Text); err != nil {
		if assignsSecret(v.Text) {
			return joinedError(d.Name, v)
		}
		return fmt.Errorf("%s: %w", v.Origin, err)
	}
	return nil
}
