package config

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/knadh/koanf/v2"

	"github.com/chronik/chronik/internal/settings"
)

// rank orders the layers: a higher one wins.
type rank int8

const (
	fromDefault rank = iota
	fromFile
	fromKafkaVariable // KAFKA_*
	fromEnvironment   // CHRONIK_*
	fromFlags
)

// value is a setting as it was given. Its fields are exported because koanf
// copies values by reflection.
type value struct {
	Text string
	// Origin is where it was given, for errors: "--kafka-port",
	// "CHRONIK_KAFKA_PORT", "server.properties:12".
	Origin string
	Rank   rank
	// InFile: Text names a file that has the value, a password.
	InFile bool
}

// layer is what one source gives, by name.
type layer map[string]value

// Read gives koanf the layer.
func (l layer) Read() (map[string]any, error) {
	m := make(map[string]any, len(l))
	for name, v := range l {
		m[name] = v
	}
	return m, nil
}

// ReadBytes is koanf's other way to read, for sources that need a parser.
func (l layer) ReadBytes() ([]byte, error) { return nil, errors.New("a layer has no bytes") }

// given is what was given, all layers merged.
type given struct {
	values layer
	sorted []string
}

// merge lays later layers over earlier ones.
func merge(layers ...layer) (given, error) {
	// Kafka's names are no tree (log.dir is a value, and so is
	// log.dir.failure.timeout.ms): the delimiter is one that no name has.
	merged := koanf.New("\n")
	for _, l := range layers {
		if len(l) == 0 {
			continue
		}
		if err := merged.Load(l, nil); err != nil {
			return given{}, fmt.Errorf("merge settings: %w", err)
		}
	}
	// koanf copies a value whenever it is asked for one: each is asked for once.
	g := given{sorted: merged.Keys()}
	g.values = make(layer, len(g.sorted))
	for _, name := range g.sorted {
		g.values[name], _ = merged.Get(name).(value)
	}
	return g, nil
}

// get finds what was given for a name. Nothing but spaces counts as not given.
func (g given) get(name string) (value, bool) {
	v, ok := g.values[name]
	return v, ok && strings.TrimSpace(v.Text) != ""
}

// names are those that were given, sorted.
func (g given) names() []string { return slices.Clone(g.sorted) }

func (g given) hasAny(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { _, ok := g.get(name); return ok })
}

// emptyCounts reports whether a setting was given for which an empty value is not the default.
func (g given) emptyCounts(name string) bool {
	_, ok := g.values[name]
	return ok && name == "errors.deadletterqueue.topic.name.prefix"
}

// text is the value that counts: what was given, or the default.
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

func lookup(name string) (*settings.Definition, bool) {
	if d, ok := settings.LookupBroker(name); ok && d.Update != settings.DynamicOnly {
		return d, true
	}
	if d, ok := settings.LookupListener(name); ok {
		return d, true
	}
	return settings.LookupProcess(name)
}

// check refuses values that their settings do not take, and has u sort out the names that
// are no settings of chronik's, all of them. Lenient settings are left to security.checkLenient.
func (l layer) check(u *unknown) error {
	var wrong error
	for _, name := range slices.Sorted(maps.Keys(l)) {
		v := l[name]
		if d, ok := lookup(name); !ok {
			u.add(name, v)
		} else if wrong == nil && !d.Lenient {
			wrong = l.checkValue(d, v)
		}
	}
	return wrong
}

func (l layer) checkValue(d *settings.Definition, v value) error {
	if by := l.provider(v); by != "" {
		return fmt.Errorf("%s: %s is %s, which config.providers has a Java class fill in, and chronik runs none; write the value itself", v.Origin, d.Name, by)
	}
	if strings.TrimSpace(v.Text) == "" && (d.Null || d.Default == "" || d.Type == settings.String) {
		return nil
	}
	if err := d.Validate(v.Text); err != nil {
		if assignsSecret(v.Text) {
			return joinedError(d.Name, v)
		}
		return fmt.Errorf("%s: %w", v.Origin, err)
	}
	return nil
}

// placeholder matches what Kafka's config providers fill in, ${provider:path:key}.
var placeholder = regexp.MustCompile(`\$\{([^}:]*):[^}]*\}`)

// provider finds such a placeholder in a value; "": it has none of a provider that there
// is. Other ${} are text, as in Kafka.
func (l layer) provider(v value) string {
	providers := settings.SplitList(l["config.providers"].Text)
	for _, found := range placeholder.FindAllStringSubmatch(v.Text, -1) {
		if slices.Contains(providers, found[1]) {
			return found[0]
		}
	}
	return ""
}
