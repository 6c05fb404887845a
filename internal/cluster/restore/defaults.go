package restore

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// This file keeps the new cluster's defaults from deleting what a restore brings back. Where the default of any node
// would keep less than the source did, the source's value becomes a setting of the topic.

// defaults compares the defaults of a restore point's cluster with those of this cluster.
type defaults struct {
	point *point.Point
	// source and here have the layers of each node: at the point, and after the restore.
	source, here []settings.Layers
	now          time.Time
	// keepExpired lifts the retention.ms of the topics in which it is about to delete records.
	keepExpired bool
}

// newDefaults takes the static defaults of each node of this cluster, as point.DefaultsOf returns them.
func newDefaults(p *point.Point, cluster *meta.Image, static map[model.NodeID]map[string]string, now time.Time) *defaults {
	d := &defaults{point: p, now: now}
	for _, b := range p.Image.Brokers.Sorted() {
		d.source = append(d.source, p.Image.TopicLayers(new(meta.Topic), b.ID, p.Defaults))
	}
	if len(d.source) == 0 {
		d.source = append(d.source, p.Image.TopicLayers(new(meta.Topic), model.NoNode, p.Defaults))
	}
	for _, node := range slices.Sorted(maps.Keys(static)) {
		layers := cluster.TopicLayers(new(meta.Topic), node, static[node])
		merged := make(map[string]string) // a restore adds the source's cluster-wide settings, and overwrites none
		maps.Copy(merged, d.source[0].BrokerDefault)
		maps.Copy(merged, layers.BrokerDefault)
		layers.BrokerDefault = merged
		d.here = append(d.here, layers)
	}
	return d
}

// limitOf parses a limit of age or size. A negative one is unlimited.
func limitOf(value string) int64 {
	if n, _ := strconv.ParseInt(value, 10, 64); n >= 0 {
		return n
	}
	return math.MaxInt64
}

// keepsLess reports whether the value a of a setting can lose records that the value b keeps.
func keepsLess(name, a, b string) bool {
	switch name {
	case "cleanup.policy":
		return slices.ContainsFunc(settings.SplitList(a), func(policy string) bool { return !hasPolicy(b, policy) })
	case "remote.storage.enable":
		return a != "true" && b == "true"
	}
	return limitOf(a) < limitOf(b)
}

func hasPolicy(list, policy string) bool { return slices.Contains(settings.SplitList(list), policy) }

// anyNode reports whether the value of a topic's setting meets a condition on a node of this cluster.
func (d *defaults) anyNode(topic map[string]string, name string, meets func(value string) bool) bool {
	return slices.ContainsFunc(d.here, func(layers settings.Layers) bool {
		layers.Topic = topic
		e, _ := layers.TopicSetting(name)
		return meets(e.Value)
	})
}

// applies reports whether a setting has an effect on a topic with the given settings.
func (d *defaults) applies(t *meta.Topic, values map[string]string, name string) bool {
	policy := "compact"
	switch name {
	case "cleanup.policy":
		return true
	case "remote.storage.enable":
		return !t.Internal
	case "retention.ms", "retention.bytes":
		policy = "delete"
	}
	return d.anyNode(values, "cleanup.policy", func(list string) bool { return hasPolicy(list, policy) })
}

// settingsOf returns the settings that a topic gets: its own, and those that are added to protect its records. expiring
// is set if the retention.ms that it had deletes records within an hour.
func (d *defaults) settingsOf(t *meta.Topic) (values map[string]string, added []string, expiring bool) {
	values = make(map[string]string)
	maps.Copy(values, d.point.Image.Configs.Of(meta.Resource{Type: meta.TopicResource, Name: t.Name}))
	for _, name := range point.RetentionSettings() { // cleanup.policy is first
		if _, own := values[name]; own || !d.applies(t, values, name) {
			continue
		}
		was, known := d.sourceDefault(name)
		if !known {
			was, known = d.safeValue(t, name)
		}
		if known && d.anyNode(nil, name, func(is string) bool { return keepsLess(name, is, was) }) {
			values[name] = was
			added = append(added, name)
		}
	}
	expiring = !t.Internal && d.applies(t, values, "retention.ms") &&
		d.anyLog(t, func(l logPlan) bool { return d.expires(values, l, d.now.Add(time.Hour)) })
	if expiring && d.keepExpired {
		values["retention.ms"] = "-1"
	}
	return values, added, expiring
}

// sourceDefault returns the default that kept the most among the source's nodes. A point without Defaults only has those
// that were set at run time.
func (d *defaults) sourceDefault(name string) (value string, known bool) {
	for i, layers := range d.source {
		e, _ := layers.TopicSetting(name)
		if e.Source == settings.FromDefault {
			return "", false
		}
		if i == 0 || keepsLess(name, value, e.Value) {
			value = e.Value
		}
	}
	return value, true
}

// safeValue replaces a default of the source that is not known, by what the point shows of a topic. ok is false if no
// record needs it.
func (d *defaults) safeValue(t *meta.Topic, name string) (value string, ok bool) {
	switch name {
	case "remote.storage.enable":
		return "true", slices.ContainsFunc(d.point.Partitions[t.ID], func(p point.Partition) bool { return p.Coverage != point.Untiered })
	case "cleanup.policy":
		if slices.ContainsFunc(t.Remotes, func(r *model.RemoteLog) bool { return r != nil && r.Compacted }) {
			return "compact", true
		}
		return "delete", d.anyLog(t, func(logPlan) bool { return true })
	case "retention.ms", "retention.bytes":
		return "-1", d.anyLog(t, func(logPlan) bool { return true })
	}
	return "", false
}

// anyLog reports whether a partition with restored records meets a condition.
func (d *defaults) anyLog(t *meta.Topic, meets func(logPlan) bool) bool {
	for n := range model.Partition(len(t.Partitions)) {
		if l := planLog(d.point, t, n); l.end > l.start && meets(l) {
			return true
		}
	}
	return false
}

// expires reports whether retention.ms will have passed for a log's oldest records at a time.
func (d *defaults) expires(topic map[string]string, l logPlan, at time.Time) bool {
	oldest := d.point.Time
	if l.remote != nil && l.remote.End > l.start {
		oldest = max(l.remote.Oldest.MaxTimestamp, 0)
	}
	return d.anyNode(topic, "retention.ms", func(limit string) bool { return int64(model.TimestampOf(at)-oldest) > limitOf(limit) })
}

// notes says which settings the topics get, and what retention will delete all the same.
func (d *defaults) notes(topics []topicPlan) (notes []string) {
	bySetting := make(map[string][]string)
	var expiring []string
	for _, t := range topics {
		values, added, expires := d.settingsOf(t.source)
		for _, name := range added {
			setting := name + "=" + values[name]
			bySetting[setting] = append(bySetting[setting], t.name)
		}
		if expires {
			expiring = append(expiring, t.name)
		}
	}
	if d.point.Defaults == nil {
		notes = append(notes, "An earlier release wrote this point, without the defaults of its configuration files. Topics with "+
			"an unknown retention get an unlimited one. Where this cluster's default is right, run: chronik topic alter TOPIC --unset retention.ms")
	}
	for _, setting := range slices.Sorted(maps.Keys(bySetting)) {
		notes = appendNote(notes, "These topics get the setting "+setting+", since this cluster's default would keep less", bySetting[setting])
	}
	if d.keepExpired {
		notes = appendNote(notes, "These topics get retention.ms=-1, since theirs was about to delete restored records", expiring)
	} else {
		notes = appendNote(notes, "Retention deletes restored records of these topics at once or within an hour, "+
			"unless they are restored with --keep-expired", expiring)
	}
	was := d.point.Defaults[point.OffsetsRetention]
	for _, layers := range d.here {
		if is := layers.Static[point.OffsetsRetention]; keepsLess(point.OffsetsRetention, is, was) {
			return append(notes, fmt.Sprintf("%s is %s here, and was %s. Unless you raise it, the offsets of unused groups expire "+
				"that long after the restore.", point.OffsetsRetention, is, was))
		}
	}
	return notes
}
