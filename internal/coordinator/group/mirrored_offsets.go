package group

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// MirroredOffset is a group's committed offset that a mirror copies from its source. An Offset of model.NoOffset
// deletes the stored offset.
type MirroredOffset struct {
	model.TopicPartition
	Offset   model.Offset
	Metadata string
}

// MirrorWrite is a mirror's write of one group's offsets.
type MirrorWrite struct {
	Mirror *meta.Mirror
	Copies []MirroredOffset
	// Overwrite also replaces offsets that clients have committed here.
	Overwrite bool
}

// KeptTopics has the topics in which a MirrorWrite has left a group's offsets as they are.
type KeptTopics struct {
	// Committed has the topics in which a client has committed here.
	Committed []string
	// InUse has the topics that the group's members consume, or in which an open transaction has offsets.
	InUse []string
}

// MirrorOffsets returns the records that store copied offsets for the group id, omitting unchanged offsets. It decides
// for each topic separately, so a group that runs here on one topic still gets its offsets in the others. The previous
// offsets are not saved for undo.
//
// The offsets are stored without a leader epoch, because the source's epochs differ from this cluster's.
func (s *Groups) MirrorOffsets(now time.Time, id string, w MirrorWrite) (out outcome, kept KeptTopics, err error) {
	g := s.groups[id]
	switch {
	case len(id) > stringBytesMax:
		return out, kept, kerr.InvalidGroupID
	case g == nil:
		g = newGroup(id, now)
	case g.managed[Share] != nil:
		return out, kept, errorf(kerr.GroupIDNotFound, "Group %s is a share group in this cluster.", id)
	}
	out.Divisible = true
	writable := make(map[string]bool)
	for _, c := range w.Copies {
		if _, decided := writable[c.Topic]; !decided {
			writable[c.Topic] = false
			switch {
			case !w.Overwrite && s.hasCommittedTo(g, w.Mirror, c.Topic):
				kept.Committed = append(kept.Committed, c.Topic)
			case g.uses(c.Topic):
				kept.InUse = append(kept.InUse, c.Topic)
			default:
				writable[c.Topic] = true
			}
		}
		if writable[c.Topic] {
			out.Records = s.appendMirrored(out.Records, now, id, g.offsets, c)
		}
	}
	slices.Sort(kept.Committed)
	slices.Sort(kept.InUse)
	return out, kept, nil
}

// uses reports whether the group's members may be consuming a topic, or an open transaction has offsets in it. A member
// that is still joining does not count: it reads the offsets only after its subscription is known.
func (g *group) uses(topic string) bool {
	for p := range g.pending {
		if p.Topic == topic {
			return true
		}
	}
	if g.empty() {
		return false
	}
	return g.membership().subscribesTo(topic) || g.activeManaged() == nil && !g.classic.subscribedKnown
}

// Uses reports whether the members of the group id may be consuming a topic, or an open transaction has offsets in it.
func (s *Groups) Uses(id, topic string) bool { return s.groups[id] != nil && s.groups[id].uses(topic) }

// appendMirrored appends the record or tombstone for one copied offset, if one is needed. had is the group's stored
// offsets.
func (s *Groups) appendMirrored(
	records []coordinator.Record, now time.Time, id string, had offsets, c MirroredOffset,
) []coordinator.Record {
	t := s.image.Topics.ByName(c.Topic)
	old, exists := had[c.Topic][c.Partition]
	if len(c.Metadata) > stringBytesMax {
		c.Metadata = ""
	}
	// An unchanged offset is rewritten after half of the retention time, so that it does not expire.
	fresh := model.TimestampOf(now.Add(-s.config.OffsetsRetention / 2))
	nothingToDelete := c.Offset == model.NoOffset && !exists
	switch {
	case t == nil || nothingToDelete:
		return records
	case c.Offset == model.NoOffset:
		return append(records, offsetTombstone(id, c.Topic, c.Partition))
	case old.mirrored && old.topicID == t.ID && old.offset == c.Offset && old.metadata == c.Metadata && old.committed > fresh:
		return records
	}
	return append(records, offsetRecord(id, c.Topic, c.Partition, offset{
		offset: c.Offset, leaderEpoch: model.NoLeaderEpoch, mirrored: true, metadata: c.Metadata,
		committed: model.TimestampOf(now), expires: never, topicID: t.ID,
	}))
}

// hasCommittedTo reports whether a client has committed an offset of the group in a topic.
func (s *Groups) hasCommittedTo(g *group, mirror *meta.Mirror, topic string) bool {
	t := s.image.Topics.ByName(topic)
	for _, o := range g.offsets[topic] {
		if t != nil && o.isOf(t.ID) && o.committedHere(mirror) {
			return true
		}
	}
	return false
}

// committedHere reports whether a client has committed the offset. Commits from before the mirror's creation do not
// count: after a reversal, the former source still has its own old commits. If a topic joins an older mirror, its old
// commits have to be overwritten instead.
func (o *offset) committedHere(mirror *meta.Mirror) bool {
	return !o.mirrored && o.committed > mirror.Created
}

// StoredOffset is a group's offset in one partition of a mirror's topic.
type StoredOffset struct {
	MirroredOffset
	// Here is set if a client has committed the offset.
	Here bool
}

// MirrorState is what one group has in a mirror's topics.
type MirrorState struct {
	Group string
	// Share is set for a share group, whose offsets are in the share coordinator.
	Share   bool
	Offsets []StoredOffset
	// Topics has all topics, of the mirror or not, in which the group has offsets.
	Topics []string
	// Pending has the partitions, of any topic, in which an open transaction has an offset.
	Pending []model.TopicPartition
	// InUse has the topics for which Uses is true.
	InUse []string
}

// MirrorStates returns the state of every group in topics of a mirror. Without topics, mirror may be nil.
func (s *Groups) MirrorStates(mirror *meta.Mirror, topics map[string]*meta.Topic) (all []MirrorState) {
	for id, g := range s.groups {
		state := MirrorState{Group: id, Share: g.managed[Share] != nil, Pending: slices.Collect(maps.Keys(g.pending))}
		for name, partitions := range g.offsets {
			state.Topics = append(state.Topics, name)
			for p, o := range partitions {
				if t := topics[name]; t != nil && o.isOf(t.ID) && o.offset >= 0 {
					at := model.TopicPartition{Topic: name, Partition: p}
					state.Offsets = append(state.Offsets, StoredOffset{MirroredOffset{at, o.offset, o.metadata}, o.committedHere(mirror)})
				}
			}
		}
		if !g.empty() || len(g.pending) > 0 {
			state.InUse = slices.DeleteFunc(slices.Collect(maps.Keys(topics)), func(name string) bool { return !g.uses(name) })
		}
		all = append(all, state)
	}
	return all
}
