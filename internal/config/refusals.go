package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/settings"
)

// refusals finds what was asked for and is not given (Config.Refusals), but for what is
// between nodes, which decideCluster finds.
func refusals(g given, l listening) []string {
	return slices.Concat(unauthenticatedClients(g, l.listeners), unservedLogins(g, l.listeners), unservedPolicies(g))
}

// unservedLogins: a listener that has its own users and passwords, or the like, and would let
// everybody in.
func unservedLogins(g given, listeners []Listener) []string {
	var all []string
	for _, l := range listeners {
		if l.SASL != nil {
			continue
		}
		own := settings.ListenerName(l.Name, "")
		for _, name := range g.names() {
			if rest, of := strings.CutPrefix(name, own); of && strings.Contains("."+rest, ".sasl.") && g.hasAny(name) {
				v, _ := g.get(name)
				all = append(all, fmt.Sprintf("%s: %s asks for SASL, and listener %s speaks %s, where nobody is asked to log in: write %s:SASL_SSL in listener.security.protocol.map, or leave %s out",
					v.Origin, name, l.Name, l.Protocol, l.Name, name))
			}
		}
	}
	return all
}

// unservedPolicies: whoever has a class look at new topics and settings relies on what it
// refuses.
func unservedPolicies(g given) []string {
	var all []string
	for _, name := range [...]string{"create.topic.policy.class.name", "alter.config.policy.class.name"} {
		if v, ok := g.get(name); ok {
			all = append(all, fmt.Sprintf("%s: %s is set, and chronik runs no Java classes, so that nothing would be refused by it: leave it out", v.Origin, name))
		}
	}
	return all
}

// unauthenticatedClients: a file that wants certificates of clients, and has listeners that
// cannot ask for any, is not protected by it.
func unauthenticatedClients(g given, listeners []Listener) []string {
	const setting = "ssl.client.auth"
	wants := func(name string) (value, bool) {
		v, ok := g.get(name)
		return v, ok && definition(name).Normalize(v.Text) == "required"
	}
	var all []string
	for _, l := range listeners {
		name := settings.ListenerName(l.Name, setting)
		if v, ok := wants(name); ok && l.TLS == nil {
			all = append(all, fmt.Sprintf("%s: %s is required, and listener %s speaks %s, where clients show no certificate: write %s:SSL in listener.security.protocol.map, or leave %s out",
				v.Origin, name, l.Name, l.Protocol, l.Name, name))
		}
	}
	if v, ok := wants(setting); ok && !slices.ContainsFunc(listeners, func(l Listener) bool { return l.TLS != nil }) {
		all = append(all, fmt.Sprintf("%s: %s is required, and no listener speaks SSL, so that clients show no certificate: write listeners=SSL://:9093, with ssl.keystore.location and ssl.truststore.location, or leave %s out",
			v.Origin, setting, setting))
	}
	return all
}
