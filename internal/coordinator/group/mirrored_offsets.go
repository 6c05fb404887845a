package group

import (
	"errors"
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

// ErrCommittedHere means that a group's consumers have committed in this cluster, so the group has moved here from the
// mirror's source.
var ErrCommittedHere = errors.New("it has committed offsets in this cluster")

// MirrorOffsets returns the records that store copied offsets for the group id, omitting unchanged offsets. It refuses
// a group that has members or pending transactional offsets, or that has committed to one of the mirror's topics since
// the mirror was created. The previous offsets are not saved for undo.
//
// The offsets are stored without a leader epoch, because the source's epochs differ from this cluster's.
func (s *Groups) MirrorOffsets(now time.Time, id string, mirror *meta.Mirror, copies []MirroredOffset) (outcome, error) {
	var had offsets
	switch g := s.groups[id]; {
	case len(id) > stringBytesMax:
		return outcome{}, kerr.InvalidGroupID
	case g == nil:
	case s.hasCommittedTo(g, mirror):
		return outcome{}, ErrCommittedHere
	case g.managed[Share] != nil:
		return outcome{}, errorf(kerr.GroupIDNotFound, "Group %s is a share group in this cluster.", id)
	case !g.empty() || len(g.pending) > 0:
		return outcome{}, nonEmptyError(id)
	default:
		had = g.offsets
	}
	out := outcome{Divisible: true}
	for _, c := range copies {
		out.Records = s.appendMirrored(out.Records, now, id, had, c)
	}
	return out, nil
}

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

// hasCommittedTo reports whether a client has committed an offset of the group for one of the mirror's topics. Commits
// from before the mirror's creation do not count: after a reversal, the former source still has its own old commits.
func (s *Groups) hasCommittedTo(g *group, mirror *meta.Mirror) bool {
	for name, partitions := range g.offsets {
		t := s.image.Topics.ByName(name)
		if t == nil || t.Mirror == nil || t.Mirror.Name != mirror.Name {
			continue
		}
		for _, o := range partitions {
			if !o.mirrored && o.isOf(t.ID) && o.committed > mirror.Created {
				return true
			}
		}
	}
	return false
}
