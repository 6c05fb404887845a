package backup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

// This file restores the start offsets of share groups, and the settings of all groups. What the cluster does not take is only
// named, since the topics are usable without it.

// startsByQueue returns the start offsets to set, by share group. A group that has one in a topic gets 0 in its other partitions,
// where share.auto.offset.reset could skip jobs.
func (r *restorer) startsByQueue() map[string]kadm.Offsets {
	queues := map[string]kadm.Offsets{}
	for _, t := range r.targets {
		for i, p := range t.Partitions {
			for _, c := range p.Queues {
				starts := queues[c.Group]
				if starts[t.Name] == nil {
					for other := range t.Partitions {
						starts.AddOffset(t.Name, int32(other), 0, -1)
					}
				}
				starts.AddOffset(t.Name, int32(i), c.Offset, -1)
				queues[c.Group] = starts
			}
		}
	}
	return queues
}

// restoreQueues sets the share groups' start offsets, or only checks that it could. It returns the groups that stay as they are.
func (r *restorer) restoreQueues(ctx context.Context, checkOnly bool) (account loss.Account, failure error) {
	queues := r.startsByQueue()
	if len(queues) == 0 {
		return nil, nil
	}
	groups, err := listGroups(ctx, r.cluster, r.env.Timeout())
	if err != nil {
		return nil, fmt.Errorf("list groups: %w", err)
	}
	lacking := client.LacksAPI(ctx, r.cluster, kmsg.AlterShareGroupOffsets.Int16())
	for _, id := range slices.Sorted(maps.Keys(queues)) {
		var why string
		switch g, exists := groups[id]; {
		case lacking:
			why = "the cluster cannot set those of share groups"
		case exists && g.ProtocolType != "share":
			why = "its id belongs to a group of another type"
		case exists && g.State != "Empty":
			why = "it has members; stop them"
		case !checkOnly:
			err := withRetries(ctx, r.env.Timeout(), func(ctx context.Context) error { return client.SetShareStarts(ctx, r.cluster, id, queues[id]) })
			if err != nil {
				why = err.Error()
			}
			if err != nil && !isRefusal(err) {
				failure = cmp.Or(failure, fmt.Errorf("set the start offsets of share group %q: %w", id, err))
			}
		}
		if why == "" {
			continue
		}
		account.Expect(loss.KindQueue, id, "it gets no start offsets, and may skip the waiting jobs: %s", why).Notice = true
		if !checkOnly && !lacking {
			r.noteUncommitted(id, queues[id])
		}
	}
	return account, failure
}

// restoreGroupSettings gives the groups in r.from that have no settings theirs, or only validates that. It returns what the
// cluster then has, and why it has refused items. Another cluster may have other bounds, or lack a setting or a dead-letter topic.
func (r *restorer) restoreGroupSettings(ctx context.Context, checkOnly bool) (to loss.Holdings, refusals map[string]error) {
	refusals = map[string]error{}
	to = loss.Holdings{Items: maps.Clone(r.to.Items), Unknown: r.to.Unknown}
	if _, unknown := to.Unknown[loss.KindGroupSetting]; r.noGroups || unknown {
		return to, nil
	}
	existing := groupSettingsIn(r.to)
	delete(to.Items, loss.KindGroupSetting)
	addResources(&to, loss.KindGroupSetting, existing)
	cluster := client.ConfigResources{Node: r.cluster.Seed(), Type: kmsg.ConfigResourceTypeGroupConfig, ValidateOnly: checkOnly}
	for id, saved := range groupSettingsIn(r.from) {
		if existing[id] != nil {
			continue
		}
		values := map[string]*string{}
		for name, value := range saved {
			values[name] = &value
		}
		if i := slices.IndexFunc(r.targets, func(t *target) bool { return t.savedName == saved[settings.DeadLetterTopic] }); i >= 0 {
			values[settings.DeadLetterTopic] = &r.targets[i].Name
			if checkOnly { // the topic does not exist yet
				values[settings.DeadLetterTopic] = new("")
			}
		}
		for name, err := range cluster.AlterEach(ctx, id, values) {
			refusals[name+" of "+id] = err
			delete(saved, name)
		}
		to.AddSettings(loss.KindGroupSetting, id, saved)
	}
	return to, refusals
}

// addDeadLetterTopics adds those dead-letter topics of the groups in h that are left out.
func addDeadLetterTopics(h *loss.Holdings, leftOut func(topic string) bool) {
	for _, values := range groupSettingsIn(*h) {
		if topic := strings.TrimSpace(values[settings.DeadLetterTopic]); topic != "" && leftOut(topic) {
			h.Add(loss.KindTopic, topic, "")
		}
	}
}

// groupSettingsIn returns the items of loss.KindGroupSetting by group, or nil.
func groupSettingsIn(h loss.Holdings) (all archive.Resources) {
	for item, value := range h.Items[loss.KindGroupSetting] {
		name, id, _ := strings.Cut(item, " of ")
		if all == nil {
			all = archive.Resources{}
		}
		if all[id] == nil {
			all[id] = map[string]string{}
		}
		all[id][name] = value
	}
	return all
}
