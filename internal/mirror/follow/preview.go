package follow

import (
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/mirror/site"
)

// Preview returns the settings that a new topic would get, and the reasons for those of the source that it would not get.
func Preview(theirs []site.Setting, ours settings.Layers, overrides map[string]string) (wanted, left map[string]string) {
	return settingsFor(theirs, ours, overrides)
}
