package config

import (
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// isControllerOnly reports whether process.roles makes the node a dedicated controller.
func isControllerOnly(g given) bool {
	return slices.Equal(settings.SplitList(g.text("process.roles")), []string{"controller"})
}

// interBrokerListener returns the index of the listener at which Kafka's brokers would reach each other, or else 0.
func interBrokerListener(g given, l []Listener) int {
	for _, setting := range [...]string{"inter.broker.listener.name", "security.inter.broker.protocol"} {
		name := strings.TrimSpace(g.values[setting].Text)
		if at := slices.IndexFunc(l, func(l Listener) bool { return strings.EqualFold(l.Name, name) }); at >= 0 {
			return at
		}
	}
	return max(0, slices.IndexFunc(l, func(l Listener) bool { return l.Name == "PLAINTEXT" }))
}

// leavesControllersOpen reports whether Kafka's controllers would take connections without TLS and SASL. Whoever reaches them can
// then change users and ACLs, whatever protects the other listeners.
func leavesControllersOpen(g given) bool {
	names := settings.SplitList(strings.ToUpper(g.text("controller.listener.names")))
	for _, item := range settings.SplitList(strings.ToUpper(g.text("listener.security.protocol.map"))) {
		if name, protocol, _ := strings.Cut(item, ":"); slices.Contains(names, strings.TrimSpace(name)) && protects(protocol) {
			return false
		}
	}
	return len(names) > 0 && !slices.ContainsFunc(names, protects) && !g.hasAny(tlsDetails[:]...)
}
