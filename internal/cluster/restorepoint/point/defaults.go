package point

import (
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// OffsetsRetention is the only one of a point's Defaults that no topic can override.
const OffsetsRetention = "offsets.retention.minutes"

// RetentionSettings returns the topic settings that decide which records are kept, and that have a broker default.
func RetentionSettings() []string {
	return []string{
		"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms", "remote.storage.enable",
	}
}

// DefaultsOf returns the values that a node's static settings, or else the built-in defaults, give to RetentionSettings
// and OffsetsRetention. They have the names of broker settings, so the result can serve as settings.Layers.Static.
func DefaultsOf(static map[string]string) map[string]string {
	layers := settings.Layers{Static: static}
	offsets, _ := layers.BrokerSetting(OffsetsRetention)
	defaults := map[string]string{OffsetsRetention: offsets.Value}
	for _, name := range RetentionSettings() {
		e, _ := layers.TopicSetting(name)
		defaults[e.Fallbacks[0]] = e.Value
	}
	return defaults
}

// defaultsResource holds the Defaults in a stored image. It is a broker that cannot exist, so releases that do not know
// it can read the point, and ignore it like the settings of any single node.
func defaultsResource() meta.Resource {
	return meta.Resource{Type: meta.BrokerResource, Name: "static"}
}

// editDefaults returns an image with the defaults added or removed.
func editDefaults(image *meta.Image, defaults map[string]string, remove bool) (*meta.Image, error) {
	if len(defaults) == 0 {
		return image, nil
	}
	var records []meta.Record
	for name, value := range defaults {
		records = append(records, &meta.ConfigRecord{Resource: defaultsResource(), Name: name, Value: value, Remove: remove})
	}
	return image.After(records, image.Index)
}
