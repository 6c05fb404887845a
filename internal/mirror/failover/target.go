package failover

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/site"
)

// detail is the content of model.MirrorCheckpoint.Detail: the part of a checkpoint that only a failover reads. It is
// stored as JSON, compressed with DEFLATE. The encoding is deterministic, so details can be compared as bytes.
type detail struct {
	// Patterns has the mirror's topic and group patterns at the time of the checkpoint.
	Patterns model.MirrorSpec `json:"patterns"`
	// Absent lists the topics that were not being copied, of those that the mirror had here or selected at the source.
	// Deleted lists those of them that the source is known to have deleted.
	Absent  []string `json:"absent,omitempty"`
	Deleted []string `json:"deleted,omitempty"`
	// Topics has the covered topics, by name.
	Topics map[string]topicDetail `json:"topics"`
	// NoGroups is true if the source has refused the requests for group offsets.
	NoGroups bool `json:"no_groups,omitempty"`
	// Behind lists, sorted, the groups whose offsets may lack commits of transactions that the checkpoint includes.
	Behind []string `json:"behind,omitempty"`
	// Refused lists, sorted, the groups whose offsets the mirror's login may not read.
	Refused []string `json:"refused,omitempty"`
	// SchemasSynced is true if all of the source's schemas were copied after the cut had been found.
	SchemasSynced bool `json:"schemas_synced,omitempty"`
	// Unseen lists, sorted, the partitions whose transactions the source did not tell, while others went on.
	Unseen []string `json:"unseen,omitempty"`
	// Held has the states of the held topics, which do not change while the other topics get new checkpoints.
	Held []heldDetail `json:"held,omitempty"`
}

// heldDetail is the detail of an earlier checkpoint, for some topics.
type heldDetail struct {
	Names  []string        `json:"names"`
	Time   model.Timestamp `json:"time"`
	Detail *detail         `json:"detail"`
}

// topicDetail is one topic's part of a detail.
type topicDetail struct {
	// Epochs has each partition's leader epoch at the source when the checkpoint was taken; see divergedBelow.
	Epochs []model.LeaderEpoch `json:"epochs"`
	// Commit lists the producers whose transaction belongs to the checkpoint, although its commit marker is not below
	// the partition's end. A failover writes these markers itself.
	Commit map[model.Partition][]model.ProducerID `json:"commit,omitempty"`
	Groups map[string]groupDetail                 `json:"groups,omitempty"`
	// Queues has the start offsets of share groups. It is nil if the checkpoint does not cover them, as before release 0.7.
	Queues map[string]groupDetail `json:"queues,omitzero"`
	// Gaps is true if offsets near the ends have no record, and compaction may be the cause; see gaps.
	Gaps bool `json:"gaps,omitempty"`
	// HeldBack has the partitions that are at an earlier cut than the others, with the time since when they are at it.
	HeldBack map[model.Partition]model.Timestamp `json:"held_back,omitempty"`
}

// groupDetail has a group's offsets in a topic.
type groupDetail struct {
	Offsets  map[model.Partition]model.Offset `json:"offsets"`
	Metadata map[model.Partition][]byte       `json:"metadata,omitempty"`
	// Missing is set once the source no longer shows the offsets, to the time when that was first seen.
	Missing model.Timestamp `json:"missing,omitempty"`
}

// divergedBelow reports whether some of a checkpoint's records have since been replaced by others. end is the
// partition's end in the checkpoint, and epoch is the source's leader epoch at that time, so no record of the
// checkpoint has a higher epoch.
//
// Example: the checkpoint ends at 100 in epoch 4. After an unclean election the source continues from 90 in epoch 5,
// and the mirror copies that. The log reaches 100 again, but epoch 5 at offset 99 shows that the records are different
// ones.
func divergedBelow(log *model.MirroredLog, end model.Offset, epoch model.LeaderEpoch) bool {
	return epoch != model.NoLeaderEpoch && log.SourceEpochAt(end-1) > epoch
}

// missingKeptFor is how long checkpoints keep offsets that the source no longer shows. Their copies expire after that
// time too, by default.
const missingKeptFor = 7 * 24 * time.Hour

// target is a decoded state of the source that a failover restores.
type target struct {
	*detail
	checkpoint *model.MirrorCheckpoint
	time       model.Timestamp
	filter     *site.Filter // the mirror's patterns at that time
	// held has the earlier states of the topics that were held when the checkpoint was taken, by name.
	held map[string]*target
}

// targetOf decodes a checkpoint. It returns nil for none.
func targetOf(c *model.MirrorCheckpoint) (t *target, err error) {
	if c == nil {
		return nil, nil
	}
	d, held := new(detail), map[string]*target{}
	if err := json.NewDecoder(note.Unpack(c.Detail)).Decode(d); err != nil {
		return nil, fmt.Errorf("read the checkpoint: %w", err)
	}
	for _, part := range append(slices.Clone(d.Held), heldDetail{Time: c.Time, Detail: d}) {
		t = &target{detail: part.Detail, checkpoint: c, time: part.Time}
		if t.filter, err = site.NewFilter(t.Patterns); err != nil {
			return nil, err
		}
		for _, name := range part.Names {
			held[name] = t
		}
	}
	t.held = held
	return t, nil
}

// of returns the state that the checkpoint has for a topic. t may be nil.
func (t *target) of(topic string) *target {
	if t == nil {
		return nil
	}
	return cmp.Or(t.held[topic], t)
}

// end returns a partition's end, or model.NoOffset. t may be nil.
func (t *target) end(topic *meta.Topic, p model.Partition) model.Offset {
	if t == nil {
		return model.NoOffset
	}
	_, end, _ := t.checkpoint.Bounds(topic.ID, p)
	return end
}

// carry returns what the checkpoint says about held topics, for the next checkpoint. t may be nil.
func (t *target) carry(held []*meta.Topic) (parts []heldDetail) {
	index := map[*target]int{}
	for _, topic := range held {
		state := t.of(topic.Name)
		if state == nil {
			return nil
		}
		if _, ok := index[state]; !ok {
			index[state] = len(parts)
			part := *state.detail
			part.Held, part.Topics = nil, map[string]topicDetail{}
			parts = append(parts, heldDetail{Time: state.time, Detail: &part})
		}
		part := &parts[index[state]]
		part.Names = append(part.Names, topic.Name)
		if one, ok := state.Topics[topic.Name]; ok {
			part.Detail.Topics[topic.Name] = one
		}
	}
	return parts
}

// withMissingGroups returns t's detail with the offsets that a stored checkpoint has, and the source no longer shows. Otherwise a
// failover would take their copies for commits after the checkpoint, and delete them, although the source may only have
// lost them or hidden the group. stored may be nil.
func (t *target) withMissingGroups(stored *target) *detail {
	if stored == nil {
		return t.detail
	}
	keep := func(now, earlier map[string]groupDetail) map[string]groupDetail {
		now = maps.Clone(now)
		for id, group := range earlier {
			group.Missing = cmp.Or(group.Missing, t.time)
			if now != nil && now[id].Offsets == nil && t.time.Time().Sub(group.Missing.Time()) < missingKeptFor {
				now[id] = group
			}
		}
		return now
	}
	d := *t.detail
	d.Topics = map[string]topicDetail{}
	for name, topic := range t.Topics {
		topic.Groups, topic.Queues = keep(topic.Groups, stored.Topics[name].Groups), keep(topic.Queues, stored.Topics[name].Queues)
		d.Topics[name] = topic
	}
	return &d
}

// endOf returns the offset to which a failover truncates a partition: its end in the checkpoint, or 0 if the partition
// was created after the checkpoint. If the checkpoint cannot be applied, the partition keeps all its records, and
// inconsistent gives the reason. isNew says that the topic is proved to be newer than the checkpoint.
func (t *target) endOf(topic *meta.Topic, p model.Partition, state fetch.State, isNew bool) (end model.Offset, inconsistent string) {
	log := topic.MirroredOf(p)
	bounds, known := t.checkpoint.Topics[topic.ID]
	_, end, covered := t.checkpoint.Bounds(topic.ID, p)
	epochs := t.Topics[topic.Name].Epochs
	createdLater := isNew || known && int(p) >= len(bounds.Ends)
	switch {
	case t.deleted(topic):
		return state.End, "the source has deleted the topic"
	case !covered && createdLater && state.Start == 0 && log.Halt == "":
		end = 0
	case !covered:
		return state.End, "the checkpoint does not cover it, since it was new, behind, offline, halted or hidden then"
	case state.End > end && log.Halt != "":
		return state.End, "it is halted, so the source may no longer have the records after the checkpoint"
	case state.End < end || int(p) >= len(epochs) || divergedBelow(log, end, epochs[p]):
		return state.End, "the source has lost some of the checkpoint's records since"
	}
	// The copy to the object store does not wait for a partition's first checkpoint, since a long first copy would fill the disks.
	if end < topic.RemoteOf(p).End {
		return state.End, "later records were copied to the object store before a checkpoint covered it"
	}
	return end, ""
}

// deleted reports whether the source has deleted a topic, and was not seen to create another of its name. t may be nil.
func (t *target) deleted(topic *meta.Topic) bool {
	// The halts of release 0.5 do not tell a deleted topic from a hidden one.
	return topic.DeletedAtSource() || t != nil && slices.Contains(t.Deleted, topic.Name) && topic.HaltedBy(model.HaltHidden)
}

// isNew reports whether neither cluster showed a topic at the time of the checkpoint, although it would have been
// mirrored. That does not prove it newer: the mirror's login may have been allowed to see it only later.
func (t *target) isNew(topic *meta.Topic) bool {
	_, known := t.Topics[topic.Name] // by name, since the source may have had an earlier topic of that name
	return !known && t.filter.Topic(site.Topic{Name: topic.Name}) && !slices.Contains(t.Absent, topic.Name)
}

// schemasEnd returns the offset below which this cluster is known to have the schemas of a partition's records. t may be
// nil.
func (t *target) schemasEnd(topic *meta.Topic, p model.Partition) model.Offset {
	switch {
	case t == nil || !t.SchemasSynced:
		return 0
	case slices.Contains(t.Deleted, topic.Name) && t.deleted(topic):
		return math.MaxInt64
	}
	return t.end(topic, p)
}

// behindIn returns the groups that may be behind in a topic: those with offsets in it, and those whose first offsets
// the checkpoint lacks.
func (t *target) behindIn(topic string) []string {
	return slices.DeleteFunc(slices.Clone(t.Behind), func(id string) bool {
		hasGroup := func(d topicDetail) bool { return d.Groups[id].Offsets != nil }
		return !hasGroup(t.Topics[topic]) && slices.ContainsFunc(slices.Collect(maps.Values(t.Topics)), hasGroup)
	})
}
