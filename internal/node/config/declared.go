package config

import (
	"cmp"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// Declared returns the settings that the node declares to its cluster (settings.Declare). They contain no secret.
func (c *Config) Declared() map[string]string {
	g := cmp.Or(c.startup, new(startup)).given
	values := make(map[string]string)
	for name, v := range g.values {
		if g.hasAny(name) || g.allowsEmpty(name) {
			values[name] = v.Text
		}
	}
	if c.Remote.Store != nil {
		values[remoteURL] = c.Remote.Store.URL // in canonical form
	}
	return settings.Declare(values)
}
