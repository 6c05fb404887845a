package backup

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

// loadingSettings apply while the records are produced. The topic's own settings could reject old records or records
// without a key or a schema, overwrite their timestamps, or delete them during the restore.
var loadingSettings = map[string]string{
	"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1", "max.message.bytes": "104857600",
	"message.timestamp.type":              "CreateTime",
	"message.timestamp.before.max.ms":     "9223372036854775807",
	"message.timestamp.after.max.ms":      "9223372036854775807",
	"message.timestamp.difference.max.ms": "9223372036854775807", // before Kafka 4
	"key.schema.validation":               "none", "value.schema.validation": "none",
}

// target is a topic to restore. The embedded Topic has the name, replication factor and settings after overrides.
type target struct {
	archive.Topic
	index     int                    // the topic's position in the manifest
	savedName string                 // the name in the manifest
	saved     map[string]string      // the settings in the manifest
	leftOut   [][]archive.Commit     // by partition, with --no-groups
	shapes    []logShape             // by partition, once the files are checked
	effective map[string]kadm.Config // all settings that the restored topic will have, including defaults
	loading   map[string]string      // those of loadingSettings that it gets
	id        kadm.TopicID           // once it is created
	// leftOutQueues has the share groups, with --no-groups.
	leftOutQueues []string
	// leastDefaults has the defaults that keep the least among the cluster's nodes, as far as they are known.
	leastDefaults map[string]string
}

// overrides holds the flags that make the restored topics differ from the backup.
type overrides struct {
	renames    map[string]string
	replicas   int16
	set, unset []string
	noGroups   bool
}

// selectTargets returns the named topics of a manifest, or all of them, with the overrides applied.
func (c overrides) selectTargets(m archive.Manifest, names []string) ([]*target, error) {
	set, err := cli.ParseSettings(c.set)
	if err != nil {
		return nil, err
	}
	var targets []*target
	chosen := map[string]bool{}
	taken := map[string]bool{}
	for i, saved := range m.Topics {
		if len(names) > 0 && !slices.Contains(names, saved.Name) {
			continue
		}
		t := &target{Topic: saved, index: i, savedName: saved.Name, saved: saved.Settings, shapes: make([]logShape, len(saved.Partitions))}
		if name, ok := c.renames[t.Name]; ok {
			t.Name = name
		}
		if taken[t.Name] {
			return nil, cli.Usagef("two topics would be named %s", t.Name)
		}
		chosen[saved.Name] = true
		taken[t.Name] = true
		t.Replicas = cmp.Or(c.replicas, t.Replicas)
		t.Settings = map[string]string{}
		maps.Copy(t.Settings, saved.Settings)
		for _, name := range c.unset {
			delete(t.Settings, name)
		}
		for name, value := range set {
			t.Settings[name] = *value
		}
		if c.noGroups {
			for p := range t.Partitions {
				t.leftOut = append(t.leftOut, t.Partitions[p].Commits)
				for _, c := range t.Partitions[p].Queues {
					t.leftOutQueues = append(t.leftOutQueues, c.Group)
				}
				t.Partitions[p].Commits, t.Partitions[p].Queues = nil, nil
			}
		}
		targets = append(targets, t)
	}
	for _, name := range slices.Concat(names, slices.Sorted(maps.Keys(c.renames))) {
		if !chosen[name] {
			return nil, fmt.Errorf("topic %q is not in the backup, or not among those named", name)
		}
	}
	return targets, nil
}

func (t *target) finalSettings() map[string]*string {
	settings := map[string]*string{}
	for name, value := range t.Settings {
		settings[name] = &value
	}
	return settings
}

// creationSettings returns the settings to create the topic with, which include loadingSettings, and the changes that
// apply the topic's final settings once the records are produced.
func (t *target) creationSettings() (settings map[string]*string, afterwards []kadm.AlterConfig) {
	settings = t.finalSettings()
	for _, name := range slices.Sorted(maps.Keys(t.loading)) {
		change := kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: settings[name]}
		if change.Value == nil {
			change.Op = kadm.DeleteConfig
		}
		settings[name] = new(t.loading[name])
		afterwards = append(afterwards, change)
	}
	return settings, afterwards
}

// limit returns the value of a numeric setting, or math.MaxInt64 if it sets no limit.
func (t *target) limit(name string) int64 {
	setting := t.effective[name]
	if n, err := strconv.ParseInt(setting.MaybeValue(), 10, 64); err == nil && n >= 0 {
		return n
	}
	return math.MaxInt64
}
