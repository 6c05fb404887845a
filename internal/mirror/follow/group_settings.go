package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/site"
)

// A group's setting follows the source for as long as it has the value, or the absence, that both clusters last had in common.
// note.GroupSettings has those values. Any other value is this cluster's own, and stays.

// SyncGroupSettings copies the groups' settings now, instead of in a later round.
func (f *Follower) SyncGroupSettings(ctx context.Context, m *site.Mirror) error {
	return f.runStep(ctx, m, f.groupSettings, f.copyGroupSettings)
}

// sourceGroupSettings returns what is set for the source's groups that the mirror selects, and the groups of which that is
// unknown. A source that does not list the groups with settings is asked about those that exist, or had settings.
func (f *Follower) sourceGroupSettings(ctx context.Context, m *site.Mirror) (all map[string]map[string]string, failed map[string]error, _ error) {
	source := client.ConfigResources{Node: m, Type: kmsg.ConfigResourceTypeGroupConfig, Failed: map[string]error{}}
	names, err := source.Names(ctx)
	if errors.Is(err, client.ErrResourceType) || site.Refused(err) {
		if client.LacksAPI(ctx, m.Source, kmsg.ConsumerGroupDescribe.Int16()) {
			return nil, nil, nil // it is older than groups' settings
		}
		var groups []site.Group
		groups, err = m.ListGroups(ctx)
		for _, g := range groups {
			names = append(names, g.ID)
		}
	}
	if err != nil {
		return nil, nil, err
	}
	names = slices.AppendSeq(names, maps.Keys(maps.Collect(note.GroupSettings.All(m.Meta()))))
	names = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(names))), func(id string) bool { return !m.Filter.Group(id) })
	f.groupsAsked.Store(int64(len(names)))
	all, err = source.Read(ctx, names)
	maps.DeleteFunc(source.Failed, func(_ string, err error) bool { return errors.Is(err, kerr.InvalidRequest) }) // Kafka 3 has none
	return all, source.Failed, err
}

// copyGroupSettings sets and removes groups' settings as the source has.
func (f *Follower) copyGroupSettings(ctx context.Context, m *site.Mirror) (skipped leftOut, failure error) {
	atSource, failed, err := f.sourceGroupSettings(ctx, m)
	if err != nil {
		return leftOutIfRefused(loss.KindGroupSetting, fmt.Errorf("describe the settings of the source's groups: %w", err))
	}
	leaveOut := func(id, name, reason string) {
		skipped = append(skipped, loss.Entry{Kind: loss.KindGroupSetting, Name: name + " of " + id, Reason: reason})
	}
	for id, err := range failed {
		leaveOut(id, "all", "cannot read them from the source: "+err.Error())
		if !site.Refused(err) {
			failure = fmt.Errorf("describe the settings of group %q at the source: %w", id, err)
		}
	}
	common, room := maps.Collect(note.GroupSettings.All(m.Meta())), site.SpareNoteBytes(m.Meta())
	topicsByGroup := sync.OnceValues(func() (map[string][]string, error) { return m.Groups.TopicsByGroup(ctx) })
	var changes []controller.AlterResource
	ids := slices.DeleteFunc(keysOf(atSource, common), func(id string) bool {
		if common[id] == nil {
			room -= len(id) + len(note.GroupSettings.Set(id, atSource[id]).Value)
			if room < 0 {
				leaveOut(id, "all", "the mirror cannot remember more settings; split it into several")
			}
		}
		return failed[id] != nil || !m.Filter.Group(id) || common[id] == nil && room < 0
	})
	for _, id := range ids {
		wanted, reasons := mergeGroupSettings(m, id, atSource[id], common[id])
		if ops := diffSettings(m.Image().Configs.Of(groupResource(id)), wanted); len(ops) > 0 {
			topics, err := topicsByGroup()
			if err != nil {
				return nil, err
			}
			if runsHere(m, id, topics[id]) {
				for _, op := range ops {
					reasons[op.Name] = "the group runs in this cluster"
				}
			} else {
				changes = append(changes, controller.AlterResource{Resource: groupResource(id), Ops: ops})
			}
		}
		for name, reason := range reasons {
			leaveOut(id, name, reason)
		}
	}
	for some := range slices.Chunk(changes, changesPerCommand/len(settings.Group())) {
		result, err := m.Submit(ctx, controller.AlterConfigs{Resources: some})
		if err != nil {
			return nil, fmt.Errorf("change the groups' settings: %w", err)
		}
		for _, r := range result.(controller.AlterConfigsResult).Resources {
			if r.Err != nil {
				leaveOut(r.Resource.Name, "changes", r.Err.Message)
			}
		}
	}
	var notes []note.Change
	for _, id := range ids {
		if now := commonValues(m.Image().Configs.Of(groupResource(id)), atSource[id], common[id]); !maps.Equal(now, common[id]) {
			notes = append(notes, note.GroupSettings.Set(id, now))
		}
	}
	return skipped, cmp.Or(failure, noteAll(ctx, m, notes))
}

// mergeGroupSettings returns the settings that a group is to have here and, by name, why the source's others are left out.
func mergeGroupSettings(m *site.Mirror, id string, atSource, common map[string]string) (wanted, reasons map[string]string) {
	layers := m.Governing.OfGroup(m.Image(), id)
	local := layers.Group
	wanted, reasons = map[string]string{}, map[string]string{}
	maps.Copy(wanted, local)
	var changed []string
	for _, name := range keysOf(atSource, common) {
		switch value, isSet := atSource[name]; {
		case agree(local, atSource, name):
		case !agree(local, common, name):
			if isSet {
				reasons[name] = "this cluster has a value of its own"
			}
		case !isSet:
			delete(wanted, name)
		case name == settings.DeadLetterTopic && !takesDeadLetters(m, strings.TrimSpace(value)):
			reasons[name] = "it names a topic that is not the mirror's"
		default:
			changed = append(changed, name)
		}
	}
	// A value may be valid only together with another, so all are tried at once, and then one by one.
	try := func(names ...string) error {
		layers.Group = maps.Clone(wanted)
		for _, name := range names {
			layers.Group[name] = atSource[name]
		}
		change := controller.AlterResource{Resource: groupResource(id), Ops: diffSettings(local, layers.Group)}
		if _, err := (controller.AlterConfigs{}).After(&change, local); err != nil {
			return errors.New(err.Message)
		}
		err := layers.CheckGroupBounds(local)
		if err == nil {
			wanted = layers.Group
		}
		return err
	}
	if len(changed) > 0 && try(changed...) != nil {
		for _, name := range slices.Concat(changed, changed) {
			delete(reasons, name)
			if err := try(name); err != nil {
				reasons[name] = err.Error()
			}
		}
	}
	return wanted, reasons
}

// commonValues returns the values that both clusters have now or, where they differ, had before.
func commonValues(local, atSource, before map[string]string) map[string]string {
	now := map[string]string{}
	for _, name := range keysOf(atSource, before) {
		from := before
		if agree(local, atSource, name) {
			from = local
		}
		if value, isSet := from[name]; isSet {
			now[name] = value
		}
	}
	return now
}

// takesDeadLetters reports whether the source may name a topic for dead letters, which nodes write without anyone's rights.
func takesDeadLetters(m *site.Mirror, name string) bool {
	t := m.Image().Topics.ByName(name)
	return name == "" || m.Filter.Topic(site.Topic{Name: name}) && (t == nil || t.Mirror != nil && t.Mirror.Name == m.Name || m.Meta().WasPromoted(name))
}

// runsHere reports whether a group with offsets in these topics has moved to this cluster, or has always been here.
func runsHere(m *site.Mirror, id string, topics []string) bool {
	copied := func(name string) bool {
		t := m.Image().Topics.ByName(name)
		return (site.In(t, m.Name, model.MirrorFollowing) || site.In(t, m.Name, model.MirrorHeld)) && !site.HasMoved(m.Meta(), id, name)
	}
	return m.HasMovedEntirely(id) || len(topics) > 0 && !slices.ContainsFunc(topics, copied)
}

func groupResource(id string) meta.Resource { return meta.Resource{Type: meta.GroupResource, Name: id} }

// agree reports whether a setting has the same value in two maps, or is in neither.
func agree(a, b map[string]string, name string) bool {
	x, inA := a[name]
	y, inB := b[name]
	return x == y && inA == inB
}

// keysOf returns the keys of both maps, sorted.
func keysOf[V any](a, b map[string]V) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b)))))
}
