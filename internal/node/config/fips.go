package config

import (
	"github.com/chronik/chronik/internal/platform/fips"
)

// checkKeySizes refuses the secrets that FIPS 140-3 does not approve as keys, if only approved ones may be used.
func checkKeySizes(g given) error {
	for _, name := range [...]string{"delegation.token.secret.key", "mirror.secret.key", "remote.restore.secret.key"} {
		if err := fips.CheckSize("a key", len(g.text(name)), fips.KeyBytesMin); err != nil && g.text(name) != "" {
			v, _ := g.get(name)
			return settingError(v, name, err)
		}
	}
	return nil
}
