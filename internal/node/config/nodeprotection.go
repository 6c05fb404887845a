package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// interNodeSettings name the listeners on which Kafka's nodes talk to each other.
var interNodeSettings = [...]string{
	"controller.listener.names", "inter.broker.listener.name", "security.inter.broker.protocol", "control.plane.listener.name",
}

// nodeProtection lists the settings that ask for TLS or SASL between nodes, as messages name them.
func nodeProtection(g given) []string {
	var asked []string
	note := func(name, what string) {
		v, _ := g.get(name)
		asked = append(asked, fmt.Sprintf("%s: %s=%s", v.Origin, name, what))
	}
	between := interNodeListeners(g)
	for _, listener := range between {
		if protocol := g.protocolOf(listener); protocol.HasTLS() || protocol.HasSASL() {
			asked = append(asked, fmt.Sprintf("listener %s speaks %s", listener, protocol))
		}
	}
	for _, name := range g.names() {
		v, ok := g.get(name)
		if !ok {
			continue
		}
		for _, listener := range between {
			rest, of := strings.CutPrefix(name, settings.ListenerName(listener, ""))
			if of && asksForProtection(rest, v.Text) {
				note(name, redacted(rest, v.Text))
			}
		}
		if slices.Contains(tlsDetails[:], name) && g.text(name) != "false" {
			note(name, redacted(name, v.Text))
		}
		if name == "sasl.mechanism.inter.broker.protocol" || name == "sasl.mechanism.controller.protocol" {
			note(name, strings.TrimSpace(v.Text))
		}
	}
	return asked
}

// interNodeListeners returns the listeners on which Kafka's nodes talk to each other, those of the controllers first.
func interNodeListeners(g given) []string {
	var names []string
	for _, name := range interNodeSettings {
		v, _ := g.get(name)
		for _, listener := range items(strings.ToUpper(v.Text)) {
			if !slices.Contains(names, listener) {
				names = append(names, listener)
			}
		}
	}
	return names
}

// asksForProtection reports whether a per-listener setting, named without its prefix, asks for TLS or authentication.
func asksForProtection(name, text string) bool {
	if name == "ssl.client.auth" {
		return !strings.EqualFold(strings.TrimSpace(text), "none")
	}
	return strings.HasPrefix(name, "ssl.") || strings.Contains("."+name, ".sasl.")
}

// redacted returns a value as messages may show it: "..." unless it is known not to be secret.
func redacted(name, text string) string {
	if name == "ssl.client.auth" || strings.HasSuffix(name, ".location") {
		return strings.TrimSpace(text)
	}
	return "..."
}
