package settings

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// checkPrefix refuses to alter a store for all listeners at once, as Kafka does.
func checkPrefix(name string) error {
	if !strings.HasPrefix(name, "ssl.key") && !strings.HasPrefix(name, "ssl.truststore.") {
		return nil
	}
	return &ValueError{Name: name, Problem: "at run time it can be altered only for one listener; write " + ListenerName("name", name) +
		", with the listener's name in lower case"}
}

// IsPerBroker reports whether a setting can be altered only for one broker at a time. All secrets that can be stored are such.
func IsPerBroker(name string) bool {
	d, ok := BrokerScope.Lookup(name)
	return ok && d.Update == PerBroker
}

// ValidateClusterWide refuses settings that cannot be stored for all brokers at once.
func ValidateClusterWide(values map[string]string) error {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(values)), func(name string) bool { return !IsPerBroker(name) })
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("cannot update these configs at default cluster level, broker id must be specified: %s", strings.Join(names, ", "))
}

// listenerSettings resolves the settings of single listeners that any layer has.
func (l Layers) listenerSettings() (all []Effective) {
	seen := make(map[string]bool)
	for _, layer := range [...]map[string]string{l.Broker, l.BrokerDefault, l.Static} {
		for name := range layer {
			e, ok := l.listenerSetting(name)
			if d, noEffect := LookupNoEffect(name); noEffect && strings.HasPrefix(name, listenerPrefix) {
				e = l.noEffectSetting(d)
				ok = !e.IsNull
			}
			if ok && !seen[name] {
				all, seen[name] = append(all, e), true
			}
		}
	}
	return all
}

// listenerSetting resolves a setting of one listener. Its synonyms include the setting without the prefix.
func (l Layers) listenerSetting(name string) (Effective, bool) {
	d, ok := LookupListener(name)
	if !ok {
		return Effective{}, false
	}
	_, general, _ := CutListener(name)
	e := l.brokerSetting(d)
	e.Synonyms = l.appendBrokerSynonyms(nil, []string{name, general.Name})
	return e, true
}
