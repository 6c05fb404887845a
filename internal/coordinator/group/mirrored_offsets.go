package group

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// MirroredOffset is an offset that a mirror copies from its source. model.NoOffset deletes the copy.
type MirroredOffset struct {
	model.TopicPartition
	Offset   model.Offset
	Metadata string
}

// ErrCommittedHere means that a group has left the mirror's source for this cluster.
var ErrCommittedHere = errors.New("it has committed offsets in this cluster")

// MirrorOffsets stores those of a mirror's offsets that differ from the group's. It never writes over a group that has
// members, or has committed to one of the mirror's topics since the mirror was created. Nothing is saved for undo.
//
// The offsets get no leader epoch, since the source's epochs are not those of this cluster.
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

func (s *Groups) appendMirrored(records []coordinator.Record, now time.Time, id string, had offsets, c MirroredOffset) []coordinator.Record {
	t := s.image.Topics.ByName(c.Topic)
	old, exists := had[c.Topic][c.Partition]
	if len(c.Metadata) > stringBytesMax {
		c.Metadata = ""
	}
	// An offset that does not change is written again before it expires.
	fresh := model.TimestampOf(now.Add(-s.config.OffsetsRetention / 2))
	switch {
	case t == nil || c.Offset == model.NoOffset && !exists:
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

// hasCommittedTo ignores what is older than the mirror: a cluster that follows its former mirror has its own old commits.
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
