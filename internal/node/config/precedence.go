package config

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
)

const (
	overriddenReason = "overridden by a flag or a CHRONIK_ variable"
	fileReason       = "overridden by a KAFKA_ variable"
)

// dropOverridden removes the KAFKA_ variables that higher layers override, even under another name. An environment
// that was made for Kafka thus cannot undo what the operator has set for chronik.
func (l layer) dropOverridden(nearer ...layer) []Ignored {
	has := func(name string) bool {
		return slices.ContainsFunc(nearer, func(n layer) bool { return strings.TrimSpace(n[name].Text) != "" })
	}
	listeners := ""
	for _, n := range nearer {
		if v := n["listeners"]; strings.TrimSpace(v.Text) != "" {
			listeners = v.Text
		}
	}
	var names []string
	for _, name := range slices.Sorted(maps.Keys(l)) {
		stale := name == "advertised.listeners" && listeners != "" && hasUnknownListener(l[name].Text, listeners)
		if has(name) || stale || slices.ContainsFunc(alternatives(name), has) {
			names = append(names, l[name].Origin)
			delete(l, name)
		}
	}
	if names == nil {
		return nil
	}
	return []Ignored{{Reason: overriddenReason, Names: names}}
}

// alternatives returns the settings that configure the same thing as name, and that name would override or conflict with.
func alternatives(name string) []string {
	if name == "listeners" || name == "advertised.listeners" {
		return []string{"advertised.addr", "kafka.port"}
	}
	var all []string
	chain := func(names []string) {
		if i := slices.Index(names, name); i >= 0 {
			all = append(all, names[i+1:]...)
		}
	}
	for _, d := range settings.Broker() {
		chain(append([]string{d.Name}, d.Fallbacks...))
	}
	for _, d := range settings.Topic() {
		chain(d.Fallbacks)
	}
	return all
}

// hasUnknownListener reports whether advertised.listeners has a name that listeners lacks.
func hasUnknownListener(advertised, listeners string) bool {
	names := func(list string) []string {
		all := settings.SplitList(strings.ToUpper(list))
		for i := range all {
			all[i], _, _ = strings.Cut(all[i], "://")
		}
		return all
	}
	known := names(listeners)
	return slices.ContainsFunc(names(advertised), func(name string) bool { return !slices.Contains(known, name) })
}

// deriveListeners binds the ports of KAFKA_ADVERTISED_LISTENERS on every interface if no layer sets listeners, as
// Kafka's image does.
func (l layer) deriveListeners(others ...layer) {
	v, ok := l["advertised.listeners"]
	if !ok || slices.ContainsFunc(append(others, l), func(o layer) bool { return strings.TrimSpace(o["listeners"].Text) != "" }) {
		return
	}
	v.Text = advertisedHost.ReplaceAllString(v.Text, "://0.0.0.0:")
	l["listeners"] = v
}

// advertisedHost matches the host of a listener, which may be an IPv6 address.
var advertisedHost = regexp.MustCompile(`://(\[[^]]*\]|[^:,]*):`)

// overriddenBy lists the settings of a file that KAFKA_ variables override, as they do in Kafka's image.
func (l layer) overriddenBy(kafka layer) []Ignored {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(kafka)) {
		if v, ok := l[name]; ok && v.Text != kafka[name].Text {
			names = append(names, name)
		}
	}
	if names == nil {
		return nil
	}
	return []Ignored{{Reason: fileReason, Names: names}}
}
