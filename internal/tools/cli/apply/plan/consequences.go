package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/configs"
	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/client/position"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

// exposure is a step whose consequences depend on the records of its topic.
type exposure struct {
	*Step
	// after is set if the topic's retention becomes tighter.
	after *settings.TopicValues
	// uncounted is set if it deletes records that cannot be counted, as compaction does.
	uncounted bool
	// cuts has the offset of each partition below which records are deleted.
	cuts map[int32]int64
}

// addConsequences says what the steps do to records and their consumers. Where that cannot be found out, a step needs
// consent as if it had the worst.
func (t *Target) addConsequences(ctx context.Context, p *Plan) error {
	all, err := t.settingsExposures(ctx, p)
	if err != nil {
		return err
	}
	for _, s := range p.in(addPartitions, deleteTopics) {
		all = append(all, &exposure{Step: s})
	}
	if len(all) == 0 {
		return nil
	}
	var names []string
	for _, e := range all {
		names = append(names, e.Name)
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	// The ends come first. A time after all records resolves to a later end, below which newer records may have arrived.
	ends, endsErr := position.End().Resolve(ctx, t.Cluster.Client, names...)
	starts, err := position.Start().Resolve(ctx, t.Cluster.Client, names...)
	if err = cmp.Or(endsErr, err); err == nil {
		err = t.findCuts(ctx, all, starts, ends)
	}
	for _, e := range all {
		if err != nil {
			e.Needs = e.consent()
			e.Warn(fmt.Sprintf("The records that this concerns cannot be counted: %v.", err))
		} else {
			e.count(starts[e.Name], ends[e.Name])
		}
	}
	t.addUnread(ctx, slices.DeleteFunc(all, func(e *exposure) bool { return e.Records == 0 }), starts)
	return ctx.Err()
}

func (e *exposure) consent() Consent {
	if e.phase == addPartitions {
		return KeyMoves
	}
	return DataLoss
}

// settingsExposures adds the warnings about changes of topics' settings, and returns the steps that may delete records.
func (t *Target) settingsExposures(ctx context.Context, p *Plan) (all []*exposure, _ error) {
	steps := map[string]*Step{}
	for _, s := range p.in(alterSettings) {
		if s.Kind == manifest.Topic {
			steps[s.Name] = s
		}
	}
	visit := func(name string, described []kmsg.DescribeConfigsResponseResourceConfig) {
		s, topic := steps[name], p.observed.topics[name]
		for _, c := range s.Changes {
			s.CheckSetting(c.Name, cmp.Or(c.From, inherited(described, c.Name)), cmp.Or(c.To, inherited(described, c.Name)))
		}
		before, beforeErr := layers(described, s.have.Settings, topic.mostReplicas).TopicValues()
		after, afterErr := layers(described, s.want.Settings, cmp.Or(s.want.Replicas, topic.mostReplicas)).TopicValues()
		if err := cmp.Or(beforeErr, afterErr); err != nil {
			s.Warn(fmt.Sprintf("Whether this deletes records is not known: %v.", err))
			all = append(all, &exposure{Step: s, uncounted: true})
			return
		}
		partitions := topic.Partitions
		if s.want.Replicas != 0 && s.want.Replicas != topic.mostReplicas { // all will be in sync
			partitions = []kmsg.MetadataResponseTopicPartition{{Replicas: make([]int32, s.want.Replicas), ISR: make([]int32, s.want.Replicas)}}
		}
		s.CheckTopic(before, after, partitions)
		if validatesLess(before.Validation, after.Validation) {
			s.restricts = true
			s.Warn("Records that the validation of schemas refuses now will be accepted.")
		}
		if !s.Deletes {
			return
		}
		var others configs.Effect
		same := after
		same.Delete, same.RetentionAge, same.RetentionBytes = before.Delete, before.RetentionAge, before.RetentionBytes
		others.CheckTopic(before, same, nil)
		// Only the size of what is on the disks is known.
		bySizeInStore := after.Remote.Enable && after.RetentionBytes >= 0 && (after.RetentionBytes != before.RetentionBytes || !before.Delete)
		all = append(all, &exposure{Step: s, after: &after, uncounted: others.Deletes || bySizeInStore})
	}
	err := describeTopics(ctx, t.Cluster, slices.Sorted(maps.Keys(steps)), true, visit)
	return all, err
}

// layers returns the layers of a topic that has some settings of its own, and inherits the others as a broker describes.
func layers(described []kmsg.DescribeConfigsResponseResourceConfig, own map[string]string, replicas int16) settings.Layers {
	l := settings.Layers{
		Topic: own, Broker: map[string]string{}, BrokerDefault: map[string]string{}, Static: map[string]string{}, ReplicationFactor: int(replicas),
	}
	bySource := map[kmsg.ConfigSource]map[string]string{
		kmsg.ConfigSourceDynamicBrokerConfig: l.Broker, kmsg.ConfigSourceDynamicDefaultBrokerConfig: l.BrokerDefault,
		kmsg.ConfigSourceStaticBrokerConfig: l.Static,
	}
	for _, c := range described {
		for _, s := range c.ConfigSynonyms {
			if layer := bySource[s.Source]; layer != nil && s.Value != nil {
				layer[s.Name] = *s.Value
			}
		}
	}
	return l
}

// inherited returns the value that a topic's setting has unless the topic sets it.
func inherited(described []kmsg.DescribeConfigsResponseResourceConfig, name string) *string {
	if s, ok := layers(described, nil, 0).TopicSetting(name); ok && !s.IsNull {
		return &s.Value
	}
	return nil
}

// findCuts finds the offsets below which each step deletes records. For a size it takes records to be equally large.
func (t *Target) findCuts(ctx context.Context, all []*exposure, starts, ends kadm.Offsets) error {
	now, byAge, bySize := time.Now(), map[time.Duration][]string{}, kadm.TopicsSet{}
	for _, e := range all {
		if e.after == nil || !e.after.Delete {
			continue
		}
		if age := e.after.RetentionAge; age >= 0 && now.Add(-age).UnixMilli() > 0 {
			byAge[age] = append(byAge[age], e.Name)
		}
		if e.after.RetentionBytes >= 0 && !e.after.Remote.Enable {
			bySize.Add(e.Name, slices.Collect(maps.Keys(ends[e.Name]))...)
		}
	}
	expired := kadm.Offsets{}
	for age, names := range byAge {
		found, err := position.At(now.Add(-age)).Resolve(ctx, t.Cluster.Client, names...)
		if err != nil {
			return err
		}
		maps.Copy(expired, found)
	}
	sizes, err := t.sizes(ctx, bySize)
	for _, e := range all {
		e.cuts = map[int32]int64{}
		for partition, end := range ends[e.Name] {
			start := starts[e.Name][partition].At
			cut := max(start, expired[e.Name][partition].At)
			switch size := sizes[e.Name][partition]; {
			case e.phase == deleteTopics:
				cut = end.At
			case e.after == nil:
				cut = start
			case size > 0 && size > e.after.RetentionBytes:
				cut = max(cut, end.At-int64(float64(end.At-start)*float64(e.after.RetentionBytes)/float64(size)))
			}
			e.cuts[partition] = min(cut, end.At)
		}
	}
	return err
}

// sizes returns the size of each partition's largest replica.
func (t *Target) sizes(ctx context.Context, partitions kadm.TopicsSet) (map[string]map[int32]int64, error) {
	if len(partitions) == 0 { // kadm would describe all
		return nil, nil
	}
	all, err := t.Cluster.DescribeAllLogDirs(ctx, partitions)
	sizes := map[string]map[int32]int64{}
	for name := range partitions {
		sizes[name] = map[int32]int64{}
	}
	all.Each(func(dir kadm.DescribedLogDir) {
		dir.Topics.Each(func(p kadm.DescribedLogDirPartition) {
			if of := sizes[p.Topic]; of != nil {
				of[p.Partition] = max(of[p.Partition], p.Size)
			}
		})
	})
	for name, wanted := range partitions {
		if len(sizes[name]) < len(wanted) {
			return nil, cmp.Or(err, errors.New("no node tells the size of every partition, which needs DESCRIBE on the cluster"))
		}
	}
	return sizes, nil
}

// count sets what a step does to the records that its topic has now.
func (e *exposure) count(starts, ends map[int32]kadm.Offset) {
	var records int64
	for partition, end := range ends {
		records += max(0, end.At-starts[partition].At)
		e.Records += max(0, e.cuts[partition]-starts[partition].At)
	}
	switch {
	case records == 0:
		e.Note("The topic is empty.")
	case e.phase == addPartitions:
		e.Needs = KeyMoves
		e.Warn(fmt.Sprintf("New records of a key may go to another partition than its earlier ones, of which the topic has %d. "+
			"There is no way back.", records))
	case e.Records > 0:
		e.Needs = DataLoss
		e.Warn(fmt.Sprintf("This deletes up to %d of the topic's %d records.", e.Records, records))
	case e.uncounted:
		e.Needs = DataLoss
		e.Warn(fmt.Sprintf("How many of the topic's %d records this deletes cannot be counted.", records))
	default:
		e.Note(fmt.Sprintf("None of the topic's %d records is beyond the new retention yet.", records))
	}
}

// addUnread adds the groups that would lose records.
func (t *Target) addUnread(ctx context.Context, losing []*exposure, starts kadm.Offsets) {
	if len(losing) == 0 {
		return
	}
	byTopic := map[string]*exposure{}
	for _, e := range losing {
		byTopic[e.Name] = e
	}
	c := groups.Client{Cluster: t.Cluster, Timeout: t.Timeout}
	nodes, err := c.Nodes(ctx)
	all, failures := c.List(ctx, nodes, groups.ListOptions{Lag: true})
	for _, g := range all {
		unread := map[*exposure]int64{}
		for _, at := range g.Lag {
			if e, partition := byTopic[at.Topic], int32(at.Partition); e != nil && !at.Changelog {
				unread[e] += max(0, e.cuts[partition]-max(starts[at.Topic][partition].At, int64(at.Offset)))
			}
		}
		for e, records := range unread {
			if records > 0 {
				e.Unread = append(e.Unread, Unread{g.Group, records})
			}
		}
	}
	if err = cmp.Or(append(failures, err)...); err != nil {
		for _, e := range losing {
			e.Warn(fmt.Sprintf("More groups may not have read them: %v.", err))
		}
	}
}
