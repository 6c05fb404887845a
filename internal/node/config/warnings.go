package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// warnings returns messages about settings that may surprise or harm the operator.
func warnings(g given, c *Config) []string {
	var all []string
	for _, find := range []func(given, *Config) string{
		accessWarning, flushWarning, sizeWarning, unauthenticatedWarning, plaintextLoginWarning, adminWarning,
		consoleWarning, httpWarning, clusterPortWarning,
	} {
		if w := find(g, c); w != "" {
			all = append(all, w)
		}
	}
	return append(all, settings.GroupContradictions(c.Static)...)
}

// flushWarning warns an operator who has set the flush settings for safety, as Kafka's sample file suggests. Here they
// reduce it.
func flushWarning(g given, c *Config) string {
	relaxed := func(static map[string]string) bool { return settings.Layers{Static: static}.FlushRelaxed(false) }
	if !relaxed(c.Static) {
		return ""
	}
	names := slices.DeleteFunc(g.names(), func(name string) bool {
		return !g.hasAny(name) || !relaxed(map[string]string{name: c.Static[name]})
	})
	return fmt.Sprintf("%s set: records are acknowledged before they are on the disk, and a crash of the machine can lose them; "+
		"by default, every record is fsynced first", namedAt(g, names))
}

// sizeWarning warns if message.max.bytes allows batches that are too large for a request.
func sizeWarning(_ given, c *Config) string {
	v, err := settings.Layers{Static: c.Static}.TopicValues()
	if err != nil || int64(v.MaxMessageBytes) <= int64(c.Limits.FrameBytesMax) {
		return "" // Config.check reports the error
	}
	return fmt.Sprintf("message.max.bytes (%d) is above socket.request.max.bytes (%d), "+
		"so that such a batch can never be sent; raise the latter",
		v.MaxMessageBytes, c.Limits.FrameBytesMax)
}

// namedAt starts a message with the origin of the first setting and all their names, as in "f:1: a and b are".
func namedAt(g given, names []string) string {
	v, _ := g.get(names[0])
	if len(names) == 1 {
		return v.Origin + ": " + names[0] + " is"
	}
	last := len(names) - 1
	return v.Origin + ": " + strings.Join(names[:last], ", ") + " and " + names[last] + " are"
}
