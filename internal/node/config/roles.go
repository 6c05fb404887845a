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
