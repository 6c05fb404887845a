package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/settings"
)

// warnings finds what somebody may expect otherwise, or be harmed by.
func warnings(g given, c *Config) []string {
	var all []string
	for _, find := range []func(given, *Config) string{
		accessWarning, auditWarning, flushWarning, sizeWarning, openWarning, clearWarning, pagesWarning, consoleWarning, nodesWarning,
	} {
		if w := find(g, c); w != "" {
			all = append(all, w)
		}
	}
	// Kafka stops at these. A release of chronik has started with them.
	return append(all, settings.GroupContradictions(c.Static)...)
}

// flushWarning is for an operator who adds these settings for safety, as Kafka's own file suggests.
func flushWarning(g given, c *Config) string {
	relaxed := func(static map[string]string) bool { return settings.Layers{Static: static}.FlushRelaxed(false) }
	if !relaxed(c.Static) {
		return ""
	}
	names := slices.DeleteFunc(g.names(), func(name string) bool { return !g.hasAny(name) || !relaxed(map[string]string{name: c.Static[name]}) })
	return fmt.Sprintf("%s set: records are acknowledged before they are on the disk, and a crash of the machine can lose them; without, every record is on the disk first", namedAt(g, names))
}

// sizeWarning is for an operator who expects larger batches than can arrive.
func sizeWarning(_ given, c *Config) string {
	v, err := settings.Layers{Static: c.Static}.TopicValues()
	if err != nil || int64(v.MaxMessageBytes) <= int64(c.Limits.FrameBytesMax) {
		return "" // check tells of the error
	}
	return fmt.Sprintf("message.max.bytes (%d) is above socket.request.max.bytes (%d), so that such a batch can never be sent; raise the latter",
		v.MaxMessageBytes, c.Limits.FrameBytesMax)
}

// namedAt lists settings with where the first was given, as "f:1: a and b are".
func namedAt(g given, names []string) string {
	v, _ := g.get(names[0])
	if len(names) == 1 {
		return v.Origin + ": " + names[0] + " is"
	}
	last := len(names) - 1
	return v.Origin + ": " + strings.Join(names[:last], ", ") + " and " + names[last] + " are"
}
