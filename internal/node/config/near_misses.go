package config

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// dropNearMisses removes the names that only resemble one of Kafka's settings, and returns warnings. Kafka ignores such
// names, so files for its images have them. Those that it is not safe to ignore stay, and stop startup. g has all layers.
func (l layer) dropNearMisses(g given) (warnings []string) {
	for _, name := range slices.Sorted(maps.Keys(l)) {
		var unknown unknownNames
		v := l[name]
		if _, known := lookup(name); !known {
			unknown.add(name, v)
		}
		for _, m := range unknown.mistakes {
			if meant := cmp.Or(settings.MisspeltForListener(name), settings.Misspelt(name)); g.hasAny(meant) || isSafeToOmit(g, meant, v.Text) {
				warnings = append(warnings, fmt.Sprintf("unknown setting %s in %s is ignored, as by Kafka; %s", name, m.origin, m.hint))
				delete(l, name)
			}
		}
	}
	return warnings
}

var (
	// guardSettings matches the settings without effect that suggest other nodes, or that keep clients out.
	guardSettings = regexp.MustCompile(`^(zookeeper\.connect|controller\.quorum\.bootstrap\.servers)$|\.(policy\.class\.name|quota\.callback\.class)$`)
	// loginSettings matches the settings of TLS and SASL.
	loginSettings = regexp.MustCompile(`(^|\.)(ssl|sasl|principal|reauth|token)\.`)
	// secureProtocol matches a protocol with TLS or SASL.
	secureProtocol = regexp.MustCompile(`(?i)SSL|SASL`)
)

// isSafeToOmit reports whether a node is as secure without a setting as with this value, in the same cluster, and has its data in the
// same place.
func isSafeToOmit(g given, name, text string) bool {
	_, ours := settings.LookupProcess(name)
	_, effective := lookup(name)
	switch {
	case ours, guardSettings.MatchString(name):
		return false
	case strings.HasSuffix(name, "ssl.client.auth"):
		return strings.EqualFold(strings.TrimSpace(text), "none")
	case slices.Contains([]string{"listeners", "advertised.listeners", protocolMapSetting, "security.inter.broker.protocol"}, name),
		slices.Contains(interNodeSettings[:], name):
		return !secureProtocol.MatchString(text)
	}
	if loginSettings.MatchString(name) {
		return !effective || !namesSecureListener(g)
	}
	return !effective || !settings.IsProtective(name)
}

// namesSecureListener reports whether settings that are not validated yet have a listener with TLS or SASL.
func namesSecureListener(g given) bool {
	return slices.ContainsFunc(listenerNames(g), func(name string) bool {
		return g.protocolOf(name).HasTLS() || g.protocolOf(name).HasSASL()
	})
}
