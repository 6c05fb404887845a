package tierpolicy

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// Settings holds the topic and node settings that the decisions depend on.
type Settings struct {
	// Copy is set if new records are copied. Without it an existing remote log is still read, and still expires.
	Copy bool
	// Discard is set if the remote log is to be dropped, with the records that are only there.
	Discard bool
	// Compact is set if cleanup.policy includes compact, and for the coordinators' topics.
	Compact bool
	// Total and Local are the retention of the whole log, and of its part on disk.
	Total, Local Limit
	// Delayed is set if records are copied only once they are beyond Lag (KIP-1241).
	Delayed bool
	Lag     Limit
	// Interval is remote.log.copy.interval.ms: the longest time that records wait for an object to fill, and that
	// deleted records stay in a manifest.
	Interval    time.Duration
	ObjectBytes int64
}

// Copies reports whether a topic's new records are copied. The coordinators' internal topics always are, since a restore
// needs them.
func Copies(topic *settings.TopicValues, internal bool) bool {
	enabled := topic.Remote.Enable && !topic.Remote.CopyDisable
	return internal || enabled
}

// TotalRetention returns the retention of a topic's logs over both tiers.
func TotalRetention(topic *settings.TopicValues) Limit {
	if !topic.Delete {
		return Limit{Bytes: -1, Age: -1}
	}
	return Limit{Bytes: topic.RetentionBytes, Age: topic.RetentionAge}
}

// SettingsOf returns the Settings of a topic. Copying a compacted log is never delayed, since the whole log stays on
// disk anyway.
func SettingsOf(topic *settings.TopicValues, internal bool, node *settings.RemoteValues) Settings {
	r := &topic.Remote
	return Settings{
		Copy:     Copies(topic, internal),
		Discard:  !internal && r.Discard,
		Compact:  topic.Compact || internal,
		Total:    TotalRetention(topic),
		Local:    Limit{Bytes: r.LocalRetentionBytes, Age: r.LocalRetentionAge},
		Delayed:  r.Delayed() && !topic.Compact && !internal,
		Lag:      Limit{Bytes: r.CopyLagBytes, Age: r.CopyLagAge},
		Interval: node.CopyInterval, ObjectBytes: int64(node.ObjectBytes),
	}
}
