package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// unprotectedNodes refuses a configuration that asks for TLS or SASL between nodes but has no certificates for the
// cluster port, where anybody could then read and change everything. With certificates the nodes use mutual TLS, which
// satisfies all such settings.
func unprotectedNodes(g given, c *Cluster) []string {
	if c == nil || c.TLS != nil || c.Open {
		return nil
	}
	asked := nodeProtection(g)
	if len(asked) == 0 {
		return nil
	}
	verb := "asks"
	if len(asked) > 1 {
		verb = "ask"
	}
	return []string{fmt.Sprintf("%s %s for protection between nodes, and the cluster port would have none: "+
		"set %s (each node shows its certificate in place of a password, and chronik-server init makes them), or leave that out",
		strings.Join(asked, ", "), verb, strings.Join(tlsSettings[:], ", "))}
}

// interNodeSettings name the listeners on which Kafka's nodes talk to each other.
var interNodeSettings = [...]string{"controller.listener.names", "inter.broker.listener.name", "control.plane.listener.name"}

// nodeProtection lists the settings that ask for TLS or SASL between nodes, each with its origin.
func nodeProtection(g given) []string {
	var asked []string
	note := func(name, what string) {
		v, _ := g.get(name)
		asked = append(asked, fmt.Sprintf("%s: %s=%s", v.Origin, name, what))
	}
	between := interNodeListeners(g)
	if v, ok := g.get("listener.security.protocol.map"); ok {
		for _, item := range settings.SplitList(strings.ToUpper(v.Text)) {
			if name, protocol, _ := strings.Cut(item, ":"); slices.Contains(between, name) && protects(protocol) {
				note("listener.security.protocol.map", item)
			}
		}
	}
	for _, name := range interNodeSettings {
		if v, ok := g.get(name); ok && slices.ContainsFunc(settings.SplitList(v.Text), protects) { // a name that doubles as its protocol
			note(name, strings.TrimSpace(v.Text))
		}
	}
	if v, ok := g.get("security.inter.broker.protocol"); ok && protects(v.Text) {
		note("security.inter.broker.protocol", strings.TrimSpace(v.Text))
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

// interNodeListeners returns the listeners on which Kafka's nodes talk to each other.
func interNodeListeners(g given) []string {
	var names []string
	for _, name := range interNodeSettings {
		if v, ok := g.get(name); ok {
			names = append(names, settings.SplitList(strings.ToUpper(v.Text))...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func protects(protocol string) bool {
	return slices.Contains([]string{"SSL", "SASL_SSL", "SASL_PLAINTEXT"}, strings.ToUpper(strings.TrimSpace(protocol)))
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
