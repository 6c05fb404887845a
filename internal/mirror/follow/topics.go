package follow

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/site"
)

const (
	// missingMax is how many answers in a row must lack a topic before it counts as deleted: a broker's metadata may lag.
	missingMax = 3
	// partitionsPerCommand keeps a command below the controller's limit.
	partitionsPerCommand = 2000
)

// The reasons for which this package halts partitions.
const (
	haltDeleted = "the topic is deleted at the source, or the mirror's login may no longer describe it; the copy is kept: " +
		"delete it, or make it writable with chronik mirror failover --keep-all"
	haltRecreated = "the source has deleted the topic and created another with its name; the copy is kept: delete it to copy the new one"
)

// topics returns the step that compares the topics. Unless always is set, it creates none while topics change sides, or
// once all have.
func (f *Follower) topics(always bool) func(context.Context, *site.Mirror) (leftOut, error) {
	return func(ctx context.Context, m *site.Mirror) (leftOut, error) {
		d, err := m.DescribeOwn(ctx)
		if err != nil {
			return nil, err
		}
		if err := m.AlterLogs(ctx, f.halts(m, d)); err != nil {
			return nil, fmt.Errorf("halt topics that the source has deleted: %w", err)
		}
		wanted, left := missingTopics(m, d)
		configure(ctx, m, wanted)
		for len(wanted) > 0 && (always || !finished(m) && len(m.Topics(model.MirrorHeld)) == 0) {
			n, partitions := 1, wanted[0].Partitions
			for ; n < len(wanted) && partitions+wanted[n].Partitions <= partitionsPerCommand; n++ {
				partitions += wanted[n].Partitions
			}
			result, err := m.Submit(ctx, controller.MirrorTopics{Mirror: m.Name, Topics: wanted[:n]})
			if err != nil {
				return nil, fmt.Errorf("create topics: %w", err)
			}
			for i, refused := range result.(controller.TopicsMirrored).Errors {
				if refused != nil {
					left = append(left, mirrorjob.LeftOut{Kind: "topic", Name: wanted[i].Name, Reason: refused.Message})
				}
			}
			wanted = wanted[n:]
		}
		return left, nil
	}
}

// halts halts the partitions of topics that the source no longer has, and lets them go on if the same topic is back.
func (f *Follower) halts(m *site.Mirror, d *site.Description) (changes []controller.MirroredLogChange) {
	missing := make(map[model.TopicID]int)
	for _, t := range m.Topics(model.MirrorFollowing) {
		theirs, exists := d.Topics[t.Name]
		halt, identified := "", !theirs.ID.IsZero() && !t.Mirror.SourceID.IsZero()
		switch {
		case !exists:
			missing[t.ID] = f.missing[t.ID] + 1
			if missing[t.ID] < missingMax {
				continue
			}
			halt = haltDeleted
		case !identified:
			continue
		case theirs.ID != t.Mirror.SourceID:
			halt = haltRecreated
		}
		before := len(changes)
		for p := range model.Partition(len(t.Partitions)) {
			if was := t.MirroredOf(p).Halt; was != halt && (was == "" || was == haltDeleted || was == haltRecreated) {
				changes = append(changes, controller.MirroredLogChange{Topic: t.ID, Partition: p, Halt: &halt})
			}
		}
		if halt != "" && len(changes) > before {
			m.Logger.Error("A topic is no longer mirrored", "topic", t.Name, "reason", halt)
		}
	}
	f.missing = missing
	return changes
}

// missingTopics returns the topics that are missing here, or lack partitions.
func missingTopics(m *site.Mirror, d *site.Description) (wanted []controller.MirrorTopic, left leftOut) {
	image, mirror := m.Image(), m.Meta()
	for _, name := range slices.Sorted(maps.Keys(d.Topics)) {
		theirs, ours := d.Topics[name], image.Topics.ByName(name)
		switch {
		case ours != nil && ours.MirroredBy(m.Name):
			if !copied(ours, m.Name) || theirs.Partitions <= len(ours.Partitions) || !ours.Mirror.SourceID.IsZero() && theirs.ID != ours.Mirror.SourceID {
				continue
			}
		case !m.Filter.Topic(theirs):
			continue
		case ours != nil:
			left = append(left, mirrorjob.LeftOut{Kind: "topic", Name: name,
				Reason: "this cluster has another topic with this name: delete it, or exclude it from the mirror"})
			continue
		case site.WasPromoted(mirror, name):
			left = append(left, mirrorjob.LeftOut{Kind: "topic", Name: name,
				Reason: "it was promoted, and then deleted here; only a new mirror copies it again"})
			continue
		case theirs.Err != nil:
			left = append(left, mirrorjob.LeftOut{Kind: "topic", Name: name, Reason: "the source cannot describe it: " + theirs.Err.Error()})
			continue
		}
		factor := cmp.Or(int(mirror.Spec.ReplicationFactor), min(theirs.Replicas, image.Brokers.Len()), -1)
		wanted = append(wanted, controller.MirrorTopic{
			Name: name, ID: theirs.ID, Partitions: int32(theirs.Partitions), ReplicationFactor: int16(factor), SourceEpoch: theirs.Epoch,
		})
	}
	return wanted, left
}

// copied reports whether a topic, which may be nil, follows its source in at least one partition. The source may have
// another topic under the name of one that does not.
func copied(t *meta.Topic, mirror string) bool {
	if !site.In(t, mirror, model.MirrorFollowing) {
		return false
	}
	for p := range model.Partition(len(t.Partitions)) {
		if t.MirroredOf(p).Halt == "" {
			return true
		}
	}
	return false
}
