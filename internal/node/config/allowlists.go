package config

import (
	"regexp"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// An allowlist that is given and empty allows nothing. It must not count as unset, as other empty settings do, since a template
// whose variable is missing would then allow everything.

const registryURLsSetting = "mirror.schema.registry.allowed.urls"

// allowlistVariables matches the environment variables of allowlists.
var allowlistVariables = regexp.MustCompile(`_(PARAM_ALLOWLIST_PATTERN|PARAM_ALLOWED_PATHS|ALLOWED_URLS)$`)

// allowlist returns the items of a setting, or nil if it is not given at all.
func (g given) allowlist(name string) []string {
	if _, ok := g.values[name]; !ok {
		return nil
	}
	return append([]string{}, settings.SplitList(g.text(name))...)
}
