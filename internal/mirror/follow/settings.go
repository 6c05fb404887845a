package follow

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fence"
	"github.com/chronik/chronik/internal/mirror/site"
)

// inherited has the settings that decide which records a topic takes and keeps. They are copied even if the topic only has
// them from its brokers, since our defaults may differ.
var inherited = []string{
	"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms",
	"max.message.bytes", "compression.type", "message.timestamp.type",
}

// isTiering and isThrottle select the settings that an operator may give a mirrored topic here. The mirror never removes them.
func isTiering(name string) bool {
	return strings.HasPrefix(name, "remote.") || strings.HasPrefix(name, "local.retention.")
}

func isThrottle(name string) bool { return strings.HasSuffix(name, ".replication.throttled.replicas") }

// settingsFor returns the settings that a topic gets here, and the reasons for those of the source that it does not get.
// ours has this cluster's defaults, and the topic's replication factor and present settings.
func settingsFor(theirs []site.Setting, ours settings.Layers, overrides map[string]string) (wanted, left map[string]string) {
	had := ours.Topic
	ours.Topic = nil
	wanted, left = make(map[string]string), make(map[string]string)
	for _, s := range theirs {
		_, overridden := overrides[s.Name]
		if overridden || isThrottle(s.Name) || s.Source != kmsg.ConfigSourceDynamicTopicConfig && !differsFromDefault(s, ours) {
			continue
		}
		if s.Name == fence.Setting && s.Value == fence.Value {
			if value, ok := had[s.Name]; ok {
				wanted[s.Name] = value
			}
		} else if name, value, ok := validationOf(s); ok {
			if _, given := overrides[name]; !given && value != "" {
				left[s.Name] = fmt.Sprintf("chronik's equivalent is --set %s=%.50s", name, value)
			}
		} else if reason := whyNot(s, ours); reason != "" {
			left[s.Name] = reason
		} else {
			wanted[s.Name] = s.Value
		}
	}
	for name, value := range had {
		if _, ok := wanted[name]; !ok && (isTiering(name) || isThrottle(name)) {
			wanted[name] = value
		}
	}
	maps.Copy(wanted, overrides)
	return wanted, left
}

func differsFromDefault(s site.Setting, ours settings.Layers) bool {
	if !slices.Contains(inherited, s.Name) {
		return false
	}
	e, _ := ours.TopicSetting(s.Name)
	return e.Normalize(s.Value) != e.Normalize(e.Value)
}

// validationOf returns our equivalent of one of Confluent's or Redpanda's settings for checking schema ids. The value is
// empty if it is our default.
func validationOf(s site.Setting) (name, value string, ok bool) {
	vendor, name, _ := strings.Cut(s.Name, ".")
	field, rest, _ := strings.Cut(name, ".")
	if vendor != "confluent" && vendor != "redpanda" || field != "key" && field != "value" {
		return "", "", false
	}
	switch rest {
	case "schema.validation", "schema.id.validation":
		if strings.EqualFold(s.Value, "true") {
			value = "id"
		}
		return field + ".schema.validation", value, true
	case "subject.name.strategy": // Confluent's is the name of a class
		if value = s.Value[strings.LastIndexByte(s.Value, '.')+1:]; value == string(settings.TopicNameStrategy) {
			value = ""
		}
		return name, value, true
	}
	return "", "", false
}

// whyNot says why a setting cannot come along, or returns "".
func whyNot(s site.Setting, ours settings.Layers) string {
	d, known := settings.LookupTopic(s.Name)
	if reason, ok := settings.UnservedTopic(s.Name); ok {
		return reason
	} else if !known {
		return "chronik has no such setting"
	}
	if err := d.Validate(s.Value); err != nil {
		return err.Error()
	}
	if n, _ := strconv.Atoi(s.Value); s.Name == "min.insync.replicas" && n > max(ours.ReplicationFactor, 1) {
		return fmt.Sprintf("%d is above the replication factor here", n)
	}
	if isTiering(s.Name) && ours.Static["remote.storage.url"] == "" {
		return "this cluster has no object store (remote.storage.url), so all records stay on its disks"
	}
	return ""
}

// configure adds the settings to topics that are to be created. If the source does not tell them, the topic keeps all
// records, until they are known or the source deletes them.
func configure(ctx context.Context, m *site.Mirror, topics []controller.MirrorTopic) {
	image, overrides := m.Image(), m.Meta().Spec.Settings
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
	}
	theirs, failed := m.Settings(ctx, names)
	layers := image.TopicLayers(new(meta.Topic), m.Node, m.Static)
	for i := range topics {
		t := &topics[i]
		if failed[t.Name] != nil {
			theirs[t.Name] = []site.Setting{{Name: "retention.ms", Value: "-1"}, {Name: "retention.bytes", Value: "-1"}}
		}
		layers.ReplicationFactor = int(t.ReplicationFactor)
		wanted, _ := settingsFor(theirs[t.Name], layers, overrides)
		t.Configs = make(map[string]*string, len(wanted))
		for name, value := range wanted {
			t.Configs[name] = &value
		}
	}
}

// copySettings gives the topics that are copied the source's settings.
func copySettings(ctx context.Context, m *site.Mirror) (left leftOut, failure error) {
	var names []string
	for _, t := range m.Topics(model.MirrorFollowing) {
		if copied(t, m.Name) {
			names = append(names, t.Name)
		}
	}
	theirs, failed := m.Settings(ctx, names)
	image, overrides := m.Image(), m.Meta().Spec.Settings
	var command controller.AlterConfigs
	for _, name := range names {
		t := image.Topics.ByName(name)
		if !copied(t, m.Name) {
			continue
		}
		layers := image.TopicLayers(t, m.Node, m.Static)
		wanted, reasons := settingsFor(theirs[name], layers, overrides)
		for setting, reason := range reasons {
			left = append(left, mirrorjob.LeftOut{Kind: "setting", Name: name + ": " + setting, Reason: reason})
		}
		if err := failed[name]; err != nil {
			if !site.Refused(err) {
				failure = fmt.Errorf("ask the source for the settings of %s: %w", name, err)
			}
			left = append(left, mirrorjob.LeftOut{Kind: "setting", Name: name + ": all",
				Reason: "the source does not tell them, so set them with chronik topic alter: " + err.Error()})
			maps.Copy(wanted, layers.Topic)
			maps.Copy(wanted, overrides)
		}
		if ops := operations(layers.Topic, wanted); len(ops) > 0 {
			command.Resources = append(command.Resources, controller.AlterResource{Resource: meta.Resource{Type: meta.TopicResource, Name: name}, Ops: ops})
		}
	}
	if len(command.Resources) == 0 {
		return left, failure
	}
	result, err := m.Submit(ctx, command)
	if err != nil {
		return nil, fmt.Errorf("change the topics' settings: %w", err)
	}
	for _, r := range result.(controller.AlterConfigsResult).Resources {
		if r.Err != nil {
			left = append(left, mirrorjob.LeftOut{Kind: "setting", Name: r.Resource.Name + ": changes", Reason: r.Err.Message})
		}
	}
	return left, failure
}

// operations returns what turns one set of settings into another.
func operations(had, wanted map[string]string) (ops []controller.ConfigOp) {
	for _, name := range slices.Sorted(maps.Keys(had)) {
		if _, ok := wanted[name]; !ok {
			ops = append(ops, controller.ConfigOp{Name: name, Op: controller.DeleteConfig})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if old, ok := had[name]; !ok || old != wanted[name] {
			ops = append(ops, controller.ConfigOp{Name: name, Value: new(wanted[name])})
		}
	}
	return ops
}
