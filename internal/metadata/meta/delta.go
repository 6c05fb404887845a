package meta

import (
	"bytes"
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Delta is the difference between two images. A topic that was created and deleted between them is not in it. A topic
// that was deleted and created again is in Deleted with its old state and in Created with its new one. All lists are
// sorted. ACLs, credentials, quotas, tokens and the bucket are not covered: their users read the newest image.
type Delta struct {
	Created []*Topic // with all their partitions
	Deleted []*Topic // with their last state
	Changed []TopicChange
	// SoftDeleted lists the topics that became soft-deleted, including those that were undeleted and deleted again. Purged
	// lists the soft-deleted topics that are now gone for good. An undeleted topic is in Created.
	SoftDeleted []*SoftDeletedTopic
	Purged      []*Topic
	// Configs lists the resources whose settings differ, including created and deleted topics.
	Configs []Resource
	// Brokers lists the brokers that registered, changed or were unregistered.
	Brokers []model.NodeID
	// Cluster is set if the cluster id or the metadata version differs.
	Cluster bool
	// Mirrors is set if the mirrors may differ. Changes of their topics are in Changed.
	Mirrors bool
}

// TopicChange names the partitions of a topic that are new or differ.
type TopicChange struct {
	Topic      *Topic // the new state
	Partitions []model.Partition
}

// Empty reports whether the delta has no changes.
func (d *Delta) Empty() bool {
	return len(d.Created)+len(d.Deleted)+len(d.Changed)+len(d.SoftDeleted)+len(d.Purged)+len(d.Configs)+len(d.Brokers) == 0 &&
		!d.Cluster && !d.Mirrors
}

// Diff compares two images; nil stands for the empty image. If next was derived from old, the cost is proportional to
// the changes, not to the size of the images.
func Diff(old, next *Image) Delta {
	if old == nil {
		old = new(Image)
	}
	if next == nil {
		next = new(Image)
	}
	d := Delta{Cluster: old.ClusterID != next.ClusterID || old.Version != next.Version, Mirrors: old.Mirrors != next.Mirrors}
	d.diffTopics(old, next)
	d.diffSoftDeleted(old, next)
	old.Configs.byResource.compare(next.Configs.byResource, func(r Resource, was, is map[string]string, _, _ bool) {
		if !maps.Equal(was, is) {
			d.Configs = append(d.Configs, r)
		}
	})
	slices.SortFunc(d.Configs, compareResources)
	d.diffBrokers(old.Brokers.byID, next.Brokers.byID)
	return d
}

func compareResources(a, b Resource) int {
	return cmp.Or(cmp.Compare(a.Type, b.Type), strings.Compare(a.Name, b.Name))
}

func (d *Delta) diffTopics(old, next *Image) {
	old.Topics.byID.compare(next.Topics.byID, func(_ idKey, was, is *Topic, hadOld, hasNew bool) {
		switch {
		case !hadOld:
			d.Created = append(d.Created, is)
		case !hasNew:
			d.Deleted = append(d.Deleted, was)
		case was != is:
			if changed := changedPartitions(was, is); len(changed) > 0 {
				d.Changed = append(d.Changed, TopicChange{Topic: is, Partitions: changed})
			}
		}
	})
	byName := func(a, b *Topic) int { return strings.Compare(a.Name, b.Name) }
	slices.SortFunc(d.Created, byName)
	slices.SortFunc(d.Deleted, byName)
	slices.SortFunc(d.Changed, func(a, b TopicChange) int { return byName(a.Topic, b.Topic) })
}

func (d *Delta) diffSoftDeleted(old, next *Image) {
	old.SoftDeleted.byID.compare(next.SoftDeleted.byID, func(_ idKey, was, is *SoftDeletedTopic, hadOld, hasNew bool) {
		switch {
		case !hadOld, hasNew && was.Until != is.Until:
			d.SoftDeleted = append(d.SoftDeleted, is)
		case !next.Holds(was.ID):
			d.Purged = append(d.Purged, &was.Topic)
		}
	})
	slices.SortFunc(d.SoftDeleted, func(a, b *SoftDeletedTopic) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	slices.SortFunc(d.Purged, func(a, b *Topic) int { return bytes.Compare(a.ID[:], b.ID[:]) })
}

func changedPartitions(was, is *Topic) []model.Partition {
	var changed []model.Partition
	for i := range is.Partitions {
		number := model.Partition(i)
		if i >= len(was.Partitions) || !was.Partitions[i].Equal(&is.Partitions[i]) || was.StartOf(number) != is.StartOf(number) ||
			!sameRemoteLog(was.RemoteOf(number), is.RemoteOf(number)) || !sameMirroring(was, is, number) {
			changed = append(changed, number)
		}
	}
	return changed
}

func (d *Delta) diffBrokers(old, next map[model.NodeID]*Broker) {
	for id, is := range next {
		if was := old[id]; was == nil || was != is && !reflect.DeepEqual(was, is) {
			d.Brokers = append(d.Brokers, id)
		}
	}
	for id := range old {
		if next[id] == nil {
			d.Brokers = append(d.Brokers, id)
		}
	}
	slices.Sort(d.Brokers)
}
