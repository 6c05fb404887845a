package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fence"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/printable"
)

// These settings are copied even if the source's topic only inherits them from its brokers.
var (
	// retentionSettings decide which records a topic keeps. They are copied also if they equal this cluster's defaults,
	// since a later change of a default would otherwise delete records that the source keeps.
	retentionSettings = []string{
		"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms",
	}
	// produceSettings decide how a topic accepts records. They are copied if this cluster's defaults differ.
	produceSettings = []string{"max.message.bytes", "compression.type", "message.timestamp.type"}
)

// namesBrokers reports whether a setting's value names brokers or racks, and so means nothing in another cluster.
func namesBrokers(name string) bool {
	return strings.HasSuffix(name, ".replication.throttled.replicas") || name == settings.PreferredLeaderRacks
}

// settingsFor returns the topic-level settings that a mirrored topic should have and, by name, the reasons for skipping
// other settings of the source. local has this cluster's defaults, and the topic's replication factor and current
// settings. overrides, the mirror's --set values, take precedence over everything else.
func settingsFor(atSource site.Settings, local settings.Layers, overrides map[string]string) (wanted, skipped map[string]string) {
	wanted, skipped = make(map[string]string), make(map[string]string)
	for _, s := range atSource {
		_, overridden := overrides[s.Name]
		copied := s.Source == kmsg.ConfigSourceDynamicTopicConfig || isCopiedIfInherited(s, atSource, local)
		if overridden || namesBrokers(s.Name) || !copied {
			continue
		}
		if s.Name == fence.Setting && s.Value == fence.Value {
			// This value is a promotion's write fence. Keep the limit that the topic had before.
			keepCurrent(wanted, local, s.Name)
		} else if name, value, ok := validationEquivalent(s); ok {
			if _, given := overrides[name]; !given && value != "" {
				skipped[s.Name] = "chronik's equivalent is " + printable.Command("--set %s=%.50s", name, value)
			}
		} else if reason := settingSkipReason(s, local); reason != "" {
			skipped[s.Name] = reason
		} else {
			wanted[s.Name] = s.Value
		}
	}
	for name, value := range local.Topic {
		// An operator may set these directly on a mirrored topic, so the mirror never removes them.
		managedLocally := isTiering(name) || namesBrokers(name)
		if _, ok := wanted[name]; !ok && managedLocally {
			wanted[name] = value
		}
	}
	maps.Copy(wanted, withLimits(overrides))
	return wanted, skipped
}

// withLimits returns overrides with both limits of retention, if they have one. The source's other limit would delete records
// that the copy's retention keeps.
func withLimits(overrides map[string]string) map[string]string {
	if overrides["retention.ms"] == "" && overrides["retention.bytes"] == "" {
		return overrides
	}
	all := map[string]string{"retention.ms": "-1", "retention.bytes": "-1"}
	maps.Copy(all, overrides)
	return all
}

// keepCurrent makes a wanted setting what the topic has now: its own value, or none.
func keepCurrent(wanted map[string]string, local settings.Layers, name string) {
	delete(wanted, name)
	if value, ok := local.Topic[name]; ok {
		wanted[name] = value
	}
}

// valueWith returns the value in force of a setting, in its normal form, for a topic with the given settings of its own.
func valueWith(local settings.Layers, own map[string]string, name string) string {
	local.Topic = own
	e, _ := local.TopicSetting(name)
	return e.Normalize(e.Value)
}

// isCopiedIfInherited reports whether a setting that the source's topic inherits becomes one of the copy's own.
func isCopiedIfInherited(s site.Setting, atSource site.Settings, local settings.Layers) bool {
	local.Topic = nil
	switch e, _ := local.TopicSetting(s.Name); {
	case s.Name == "segment.bytes": // retention by size deletes whole segments, so larger ones would keep it from working
		theirs, _ := strconv.Atoi(s.Value)
		ours, _ := strconv.Atoi(e.Value)
		return theirs < ours && cmp.Or(atSource.Values()["retention.bytes"], "-1") != "-1"
	case slices.Contains(produceSettings, s.Name):
		return e.Normalize(s.Value) != e.Normalize(e.Value)
	}
	return slices.Contains(retentionSettings, s.Name)
}

// validationEquivalent maps one of Confluent's or Redpanda's settings for schema id validation to chronik's setting.
// value is empty if it is chronik's default, and ok is false for any other setting.
func validationEquivalent(s site.Setting) (name, value string, ok bool) {
	vendor, name, _ := strings.Cut(s.Name, ".")
	field, rest, _ := strings.Cut(name, ".")
	knownVendor := vendor == "confluent" || vendor == "redpanda"
	knownField := field == "key" || field == "value"
	if !knownVendor || !knownField {
		return "", "", false
	}
	switch rest {
	case "schema.validation", "schema.id.validation":
		if strings.EqualFold(s.Value, "true") {
			value = "id"
		}
		return field + ".schema.validation", value, true
	case "subject.name.strategy": // Confluent's value is a qualified Java class name
		if value = s.Value[strings.LastIndexByte(s.Value, '.')+1:]; value == string(settings.TopicNameStrategy) {
			value = ""
		}
		return name, value, true
	}
	return "", "", false
}

// settingSkipReason returns why a setting of the source cannot be copied, or "".
func settingSkipReason(s site.Setting, local settings.Layers) string {
	d, known := settings.LookupTopic(s.Name)
	if reason, ok := settings.UnservedTopic(s.Name); ok {
		return reason
	} else if !known {
		return "chronik has no such setting"
	}
	if err := d.Validate(s.Value); err != nil {
		return err.Error()
	}
	if n, _ := strconv.Atoi(s.Value); s.Name == "min.insync.replicas" && n > max(local.ReplicationFactor, 1) {
		return fmt.Sprintf("%d is above the replication factor here", n)
	}
	if isTiering(s.Name) && local.Static["remote.storage.url"] == "" {
		return "this cluster has no object store (remote.storage.url), so all records stay on its disks"
	}
	return ""
}

// addInitialSettings fills in the settings of topics that are about to be created. A topic whose settings cannot be
// read gets unlimited retention, so that it deletes no record which the source still has.
func addInitialSettings(ctx context.Context, m *site.Mirror, topics []controller.MirrorTopic) {
	image := m.Image()
	side := sideOf(image, m.Meta(), nil)
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
	}
	atSource, failed := m.KeptSettings(ctx, names)
	var notes []note.Change
	layers := m.Governing.In(image)
	for i := range topics {
		t := &topics[i]
		if image.Topics.ByName(t.Name) == nil { // it is new, and not about to get more partitions
			notes = append(notes, note.HiddenLimit.Set(t.Name, isFenced(atSource[t.Name])))
		}
		if failed[t.Name] != nil {
			atSource[t.Name] = []site.Setting{{Name: "retention.ms", Value: "-1"}, {Name: "retention.bytes", Value: "-1"}}
		}
		layers.ReplicationFactor = int(t.ReplicationFactor)
		wanted, skipped, _ := side.settings(atSource[t.Name], layers)
		dropUnfitTiering(wanted, skipped, side.overrides)
		t.Configs = make(map[string]*string, len(wanted))
		for name, value := range wanted {
			t.Configs[name] = &value
		}
	}
	_ = m.Note(ctx, notes...) // a note that cannot be written must not keep topics from being copied
}

// copySettings updates the settings of the topics that are being copied to match the source's.
func copySettings(ctx context.Context, m *site.Mirror) (skipped leftOut, failure error) {
	names := site.Names(slices.DeleteFunc(m.Topics(model.MirrorFollowing), func(t *meta.Topic) bool { return !isCopying(t, m.Name) }))
	atSource, failed := m.KeptSettings(ctx, names)
	skipped, failure = hiddenLimits(ctx, m, atSource)
	image := m.Image()
	overrides := m.Meta().Spec.Settings
	policies := controller.NewPolicyCheck(image, m.Governing)
	var command controller.AlterConfigs
	for _, name := range names {
		t := image.Topics.ByName(name)
		if !isCopying(t, m.Name) {
			continue
		}
		layers := m.Governing.OfTopic(image, t)
		wanted, reasons, _ := sideOf(image, m.Meta(), t).settings(atSource[name], layers)
		if failed[name] != nil {
			for setting := range layers.Topic {
				if overrides[setting] == "" {
					keepCurrent(wanted, layers, setting)
					delete(reasons, setting)
				}
			}
		}
		violates := failed[name] == nil && fitToPolicies(policies, t, layers, wanted, reasons, overrides)
		fitToStore(wanted, reasons, storeUseOf(t, layers), layers, overrides)
		for setting, reason := range reasons {
			skipped = append(skipped, leftOutSetting(name, setting, reason))
		}
		if err := failed[name]; err != nil {
			if !site.Refused(err) {
				failure = fmt.Errorf("describe the settings of %s at the source: %w", name, err)
			}
			skipped = append(skipped, leftOutSetting(name, "all", "cannot read them from the source, so set them with chronik topic alter: "+err.Error()))
		}
		if ops := diffSettings(layers.Topic, wanted); len(ops) > 0 {
			command.Resources = append(command.Resources, controller.AlterResource{
				Resource: meta.Resource{Type: meta.TopicResource, Name: name}, Ops: ops, Mirrored: violates,
			})
		}
	}
	if len(command.Resources) == 0 {
		return skipped, failure
	}
	result, err := m.Submit(ctx, command)
	if err != nil {
		return nil, fmt.Errorf("change the topics' settings: %w", err)
	}
	for _, r := range result.(controller.AlterConfigsResult).Resources {
		if r.Err != nil {
			skipped = append(skipped, leftOutSetting(r.Resource.Name, "changes", r.Err.Message))
		}
	}
	return skipped, failure
}

// ConfirmCompaction copies the settings now if one of the topics would compact records that the source keeps. The regular
// comparison may be minutes away. It ignores a source that does not tell.
func (f *Follower) ConfirmCompaction(ctx context.Context, m *site.Mirror, topics []*meta.Topic) error {
	image, mirror, local := m.Image(), m.Meta(), map[string]settings.Layers{}
	for _, t := range topics {
		layers := m.Governing.OfTopic(image, t)
		if model.CleanupPolicy(valueWith(layers, layers.Topic, "cleanup.policy")).Compacts() {
			local[t.Name] = layers
		}
	}
	atSource, _ := m.Settings(ctx, slices.Sorted(maps.Keys(local)), "cleanup.policy", "min.compaction.lag.ms", "delete.retention.ms")
	for _, t := range topics {
		if atSource[t.Name] == nil {
			continue
		}
		layers := local[t.Name]
		wanted, _, _ := sideOf(image, mirror, t).settings(atSource[t.Name], layers)
		for _, s := range atSource[t.Name] {
			told := s.Value != "" && mirror.Spec.Settings[s.Name] == "" && settingSkipReason(s, layers) == ""
			if told && loss.KeepsLess(s.Name, valueWith(layers, layers.Topic, s.Name), valueWith(layers, wanted, s.Name)) {
				return f.runStep(ctx, m, f.settings, copySettings)
			}
		}
	}
	return nil
}

func leftOutSetting(topic, setting, reason string) loss.Entry {
	return loss.Entry{Kind: loss.KindSetting, Name: topic + ": " + setting, Reason: reason}
}

// diffSettings returns the operations that turn the current settings into the wanted ones.
func diffSettings(current, wanted map[string]string) (ops []controller.ConfigOp) {
	for _, name := range slices.Sorted(maps.Keys(current)) {
		if _, ok := wanted[name]; !ok {
			ops = append(ops, controller.ConfigOp{Name: name, Op: controller.DeleteConfig})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if old, ok := current[name]; !ok || old != wanted[name] {
			ops = append(ops, controller.ConfigOp{Name: name, Value: new(wanted[name])})
		}
	}
	return ops
}

// Preview returns the settings that a new mirrored topic would get and, by name, the reasons for skipping other
// settings of the source. local has this cluster's defaults, and overrides the mirror's --set values.
func Preview(atSource site.Settings, local settings.Layers, overrides map[string]string) (wanted, skipped map[string]string) {
	wanted, skipped = settingsFor(atSource, local, overrides)
	dropUnfitTiering(wanted, skipped, overrides)
	return wanted, skipped
}

func isFenced(atSource site.Settings) bool { return atSource.Values()[fence.Setting] == fence.Value }

// hiddenLimits returns the limits that a fence still hides, and forgets those that the source now shows.
func hiddenLimits(ctx context.Context, m *site.Mirror, atSource map[string]site.Settings) (hidden leftOut, _ error) {
	mirror := m.Meta()
	var shown []note.Change
	for name := range note.HiddenLimit.All(mirror) {
		switch {
		case atSource[name] == nil:
		case !isFenced(atSource[name]):
			shown = append(shown, note.HiddenLimit.Remove(name))
		case mirror.Spec.Settings[fence.Setting] == "":
			hidden = append(hidden, leftOutSetting(name, fence.Setting,
				"another mirror's fence hides it, so this cluster's default applies; give it with --set"))
		}
	}
	return hidden, m.Note(ctx, shown...)
}

// fitToPolicies takes the changes that violate a topic policy out of the wanted settings, and adds the reasons to skipped. But
// if the source keeps more records than a policy allows, the copy does so too: it would otherwise delete records that the source
// has. The mirror's overrides are no such case. It reports whether the remaining changes violate a policy.
func fitToPolicies(check *controller.PolicyCheck, t *meta.Topic, local settings.Layers, wanted, skipped, overrides map[string]string) bool {
	keepsRecords := func(name, rule string) bool {
		_, overridden := overrides[name]
		return slices.Contains(retentionSettings, name) && !overridden && !strings.HasSuffix(rule, ".min")
	}
	for _, v := range check.Alter(t, wanted) {
		if name := v.Subject(); !keepsRecords(name, v.Rule) {
			skipped[name] = v.String()
			keepCurrent(wanted, local, name)
		}
	}
	for _, v := range check.Violations(t, wanted) {
		if keepsRecords(v.Subject(), v.Rule) {
			skipped[v.Subject()] = "it follows the source so that no record is lost, although " + v.String()
		}
	}
	return len(check.Alter(t, wanted)) > 0
}

// The two clusters have their own stores and disks. So a setting that costs the source nothing can delete records here,
// or be refused here together with the changes that come with it. This file keeps both from happening.

// storeUse says how much an existing mirrored topic depends on this cluster's object store.
type storeUse int

const (
	notTiered  storeUse = iota
	tiered              // the topic is being copied to the store, or has a copy there
	remoteOnly          // some of its records are only in the store
)

// storeUseOf returns the storeUse of a topic with the given settings.
func storeUseOf(t *meta.Topic, local settings.Layers) (use storeUse) {
	if e, _ := local.TopicSetting("remote.storage.enable"); e.Value == "true" {
		use = tiered
	}
	for p := range model.Partition(len(t.Partitions)) {
		if t.HasRemoteOnly(p) {
			return remoteOnly
		}
		if t.RemoteOf(p).Exists() {
			use = tiered
		}
	}
	return use
}

// isTiering reports whether a setting configures tiered storage.
func isTiering(name string) bool {
	return strings.HasPrefix(name, "remote.") || strings.HasPrefix(name, "local.retention.")
}

// switchesOff has the values that stop the copying to the store, or allow deleting the copy.
var switchesOff = map[string]string{
	"remote.storage.enable": "false", "remote.log.copy.disable": "true", "remote.log.delete.on.disable": "true",
}

// fitToStore changes the wanted settings of an existing topic so that they delete nothing that the source keeps, and
// so that the controller takes them. It adds the reasons to skipped. The mirror's overrides are the operator's
// decision, and may switch tiering off.
func fitToStore(wanted, skipped map[string]string, use storeUse, local settings.Layers, overrides map[string]string) {
	for name, off := range switchesOff {
		_, overridden := overrides[name]
		if use != notTiered && !overridden && wanted[name] != local.Topic[name] && strings.EqualFold(strings.TrimSpace(wanted[name]), off) {
			skipped[name] = "this cluster has its own object store; to switch tiering off here too, use chronik topic alter"
			keepCurrent(wanted, local, name)
		}
	}

	before, after := valueWith(local, local.Topic, "cleanup.policy"), valueWith(local, wanted, "cleanup.policy")
	if use == remoteOnly && model.CleanupPolicy(after).Compacts() && !model.CleanupPolicy(before).Compacts() {
		wanted["cleanup.policy"] = "delete"
		skipped["cleanup.policy"] = "some records are only in this cluster's object store, so the copy is not compacted"
		if !model.CleanupPolicy(after).Deletes() { // retention no longer applies at the source
			for _, name := range []string{"retention.ms", "retention.bytes"} {
				if _, overridden := overrides[name]; !overridden {
					wanted[name] = "-1"
				}
			}
		}
	}
	dropUnfitTiering(wanted, skipped, overrides)
}

// dropUnfitTiering removes a local retention or copy lag that does not fit a topic's retention. Without it, records stay on the disks
// for the whole retention, and are copied at once. An override is for all topics, so it is no omission that it does not suit one.
func dropUnfitTiering(wanted, skipped, overrides map[string]string) {
	for {
		conflict, ok := errors.AsType[*settings.ValueError](settings.ValidateTopic(wanted))
		if !ok || !isTiering(conflict.Name) {
			return
		}
		if _, overridden := overrides[conflict.Name]; !overridden {
			skipped[conflict.Name] = conflict.Problem
		}
		delete(wanted, conflict.Name)
	}
}
