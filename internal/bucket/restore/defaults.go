package restore

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// This file keeps the new cluster's defaults from deleting what a restore brings back. Where the default of any node
// would keep less than the source did, the source's value becomes a setting of the topic.

// defaults has the defaults of a restore point's cluster and those of this cluster.
type defaults struct {
	point *point.Point
	// source has the values that kept the most among the source's nodes, as far as they are known. here has those that will
	// keep the least among this cluster's nodes.
	source, here map[string]string
	// layers are those of one of this cluster's nodes, after the restore.
	layers settings.Layers
	now    time.Time
	// keepExpired lifts the retention.ms and retention.bytes of the topics in which they are about to delete records.
	keepExpired bool
	// restored is this cluster if it has the topics already. Their settings and logs then count as they are there.
	restored *meta.Image
}

// newDefaults takes the static defaults of each node of this cluster, as point.DefaultsOf returns them.
func newDefaults(p *point.Point, cluster *meta.Image, static map[model.NodeID]map[string]string, now time.Time) *defaults {
	d := &defaults{point: p, now: now, source: make(map[string]string), here: make(map[string]string)}
	nodes := []model.NodeID{model.NoNode}
	for i, b := range p.Image.Brokers.WithoutControllers().Sorted() {
		nodes = append(nodes[:i], b.ID)
	}
	for _, name := range point.RetentionSettings() {
		for i, node := range nodes {
			e, _ := p.Image.TopicLayers(new(meta.Topic), node, p.Defaults).TopicSetting(name)
			if e.Source == settings.FromDefault { // a point without Defaults only has those that were set at run time
				delete(d.source, name)
				break
			}
			if i == 0 || loss.KeepsLess(name, d.source[name], e.Value) {
				d.source[name] = e.Value
			}
		}
	}
	for _, node := range slices.Sorted(maps.Keys(static)) {
		d.layers = cluster.TopicLayers(new(meta.Topic), node, static[node])
		merged := make(map[string]string) // a restore adds the source's cluster-wide settings, and overwrites none
		maps.Copy(merged, p.Image.Configs.Of(meta.Resource{Type: meta.BrokerResource}))
		maps.Copy(merged, d.layers.BrokerDefault)
		d.layers.BrokerDefault = merged
		for _, name := range point.RetentionSettings() {
			e, _ := d.layers.TopicSetting(name)
			loss.Lower(d.here, name, e.Value)
		}
		loss.Lower(d.here, point.OffsetsRetention, static[node][point.OffsetsRetention])
	}
	return d
}

func hasPolicy(list, policy string) bool { return slices.Contains(settings.SplitList(list), policy) }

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
	if list, own := values["cleanup.policy"]; own {
		return hasPolicy(list, policy)
	}
	return hasPolicy(d.here["cleanup.policy"], policy)
}

// settingsOf returns the settings that a topic gets: its own, and those that are added to protect its records.
func (d *defaults) settingsOf(t *meta.Topic) (values map[string]string, added []string) {
	values = make(map[string]string)
	maps.Copy(values, d.ownOf(t))
	for _, name := range point.RetentionSettings() { // cleanup.policy is first
		if _, own := values[name]; own || d.restored != nil || !d.applies(t, values, name) {
			continue
		}
		was, known := d.source[name]
		if !known {
			was, known = d.safeValue(t, name)
		}
		if known && loss.KeepsLess(name, d.here[name], was) {
			values[name] = was
			added = append(added, name)
		}
	}
	for _, limit := range []string{"retention.ms", "retention.bytes"} { // an account shows the second only without the first
		if d.keepExpired && d.expires(t, values, limit) {
			values[limit] = "-1"
			added = append(slices.DeleteFunc(added, func(name string) bool { return name == limit }), limit)
		}
	}
	return values, added
}

func (d *defaults) ownOf(t *meta.Topic) map[string]string {
	if d.restored != nil {
		return d.restored.Configs.Of(meta.Resource{Type: meta.TopicResource, Name: d.restored.Topics.ByID(t.ID).Name})
	}
	return d.point.Image.Configs.Of(meta.Resource{Type: meta.TopicResource, Name: t.Name})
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
		return "delete", len(d.filledLogs(t)) > 0
	case "retention.ms", "retention.bytes":
		return "-1", len(d.filledLogs(t)) > 0
	}
	return "", false
}

// filledLog is a partition with restored records.
type filledLog struct {
	logPlan
	tail []point.Run
}

// bytesOf returns the most that a log can have. Its tail may share objects with others.
func (d *defaults) bytesOf(l filledLog) (bytes int64) {
	if l.remote != nil && l.remote.End > l.start {
		bytes = l.remote.Bytes
		if l.remote.End >= l.end {
			return bytes
		}
	}
	for _, t := range d.point.Tails {
		if slices.ContainsFunc(l.tail, func(r point.Run) bool { return r.Includes(&t) }) {
			bytes += t.Bytes
		}
	}
	return bytes
}

func (d *defaults) filledLogs(t *meta.Topic) (logs []filledLog) {
	for n := range model.Partition(len(t.Partitions)) {
		l := planLog(d.point, t, n)
		if d.restored != nil {
			now := d.restored.Topics.ByID(t.ID)
			l.start, l.remote = max(l.start, now.StartOf(n)), now.RemoteOf(n)
		}
		if l.end > l.start {
			logs = append(logs, filledLog{l, d.point.Partitions[t.ID][n].Runs})
		}
	}
	return logs
}

// retention returns what a topic's settings may delete of its restored records. The next check counts as so much later.
func (d *defaults) retention(t *meta.Topic, values map[string]string, later time.Duration) loss.Account {
	var logs []loss.Partition
	for _, l := range d.filledLogs(t) {
		log := loss.Partition{Start: loss.Exactly(l.start), End: loss.Exactly(l.end), Oldest: d.point.Time.Time()}
		if l.remote != nil && l.remote.End > l.start {
			log.Oldest = max(l.remote.Oldest.MaxTimestamp, 0).Time()
		}
		if loss.LimitOf(cmp.Or(values["retention.bytes"], d.here["retention.bytes"])) < math.MaxInt64 {
			log.Bytes = loss.Exactly(d.bytesOf(l))
		}
		logs = append(logs, log)
	}
	was := maps.Clone(values) // where the source's default is unknown, safeValue has chosen
	maps.Copy(was, d.source)
	maps.Copy(was, d.ownOf(t))
	side := loss.Side{Stored: true, Before: stateOf(t.Name, was, logs), After: stateOf(t.Name, values, logs)}
	side.Before.Defaults, side.After.Defaults = d.here, d.here
	return loss.Of(d.now.Add(later), side)
}

// expires reports whether a setting whose name begins with limit may delete restored records of a topic within an hour.
func (d *defaults) expires(t *meta.Topic, values map[string]string, limit string) bool {
	return !t.Internal && slices.ContainsFunc(d.retention(t, values, time.Hour), func(e loss.Entry) bool { return isBy(limit, e) })
}

func isBy(limit string, e loss.Entry) bool {
	return e.When == loss.AtNextCheck && strings.HasPrefix(e.Reason, limit)
}

func isByAge(e loss.Entry) bool { return isBy("retention.ms", e) }

// allExpired reports whether retention.ms has passed for all restored records of a topic.
func (d *defaults) allExpired(t *meta.Topic, values map[string]string) bool {
	return !slices.ContainsFunc(d.filledLogs(t), func(l filledLog) bool {
		newest := d.point.Time
		if !l.hasTail && l.remote != nil {
			newest = max(l.remote.MaxTimestamp, 0)
		}
		return int64(model.TimestampOf(d.now)-newest) <= loss.LimitOf(cmp.Or(values["retention.ms"], d.here["retention.ms"]))
	})
}

// account returns what retention will delete all the same. The oldest records of a topic are always about to expire, so it is
// an exception only if all its records have. Even those that had expired at the point count: a point has the defaults of only
// one node, and their leader may have kept more.
func (d *defaults) account(topics []topicPlan) (account loss.Account) {
	for _, t := range topics {
		if t.source.Internal {
			continue
		}
		values, _ := d.settingsOf(t.source)
		for _, e := range loss.WithLater(d.retention(t.source, values, loss.CheckInterval), d.retention(t.source, values, time.Hour)) {
			e.Name, e.Expected = t.name, true
			if isByAge(e) && d.allExpired(t.source, values) {
				e.Reason, e.Expected = e.Reason+", and all its records have expired", d.restored != nil
			}
			account = append(account, e)
		}
	}
	is, was := d.here[point.OffsetsRetention], d.point.Defaults[point.OffsetsRetention]
	if d.restored == nil && loss.KeepsLess(point.OffsetsRetention, is, was) {
		account.Expect(loss.KindGroup, "*", "the offsets of unused groups expire earlier, since %s will be %s instead of %s", point.OffsetsRetention, is, was)
	}
	return account
}

// notes says which settings the topics get, and which could keep their expired records.
func (d *defaults) notes(topics []topicPlan) (notes []string) {
	bySetting := make(map[string][]string)
	var expiring []string
	for _, t := range topics {
		values, added := d.settingsOf(t.source)
		for _, name := range added {
			setting := name + "=" + values[name]
			bySetting[setting] = append(bySetting[setting], t.name)
		}
		if d.expires(t.source, values, "retention.") {
			expiring = append(expiring, t.name)
		}
	}
	if d.point.Defaults == nil && d.restored == nil {
		notes = append(notes, "An earlier release wrote this point, without the defaults of its configuration files. Topics with "+
			"an unknown retention get an unlimited one. Where this cluster's default is right, run: chronik topic alter TOPIC --unset retention.ms")
	}
	for _, setting := range slices.Sorted(maps.Keys(bySetting)) {
		notes = appendNote(notes, "These topics get the setting "+setting+", since this cluster would otherwise keep less", bySetting[setting])
	}
	return appendNote(notes, "Retention deletes restored records of these topics at once or within an hour, "+
		"unless they are restored with --keep-expired", expiring)
}
