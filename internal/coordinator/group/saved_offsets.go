package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Offsets are saved for undo before anybody but a member changes them. If saving fails, so does the change.
//
// An admin tool and a consumer with manual assignment send the same commit request. So a connection's first few
// changes of an offset are saved. Its later ones are not, as long as they move forward and nobody else commits.

// changesSavedMax is the number of changes to an offset after which a connection counts as a consumer.
const changesSavedMax = 3

// manualCommitter is the connection that last committed an offset without being a member, and how often it has changed the
// offset. It is small, since every offset has one.
type manualCommitter struct{ connection, changes uint32 }

// saveForUndo saves the offsets in c for undo.
func (s *Groups) saveForUndo(id string, c undo.Change) outcome {
	return s.saved.Save(id, c, s.image.ACLs)
}

// saveThen saves the offsets in c, and then carries out change.
func (s *Groups) saveThen(id string, c undo.Change, change outcome) outcome {
	return s.saveForUndo(id, c).AndThen(func() outcome { return change })
}

// isOf reports whether an offset belongs to this topic, and not to an earlier one with the same name. Offsets in old
// formats have no topic id, and match any.
func (o *offset) isOf(id model.TopicID) bool { return o.topicID == id || o.topicID.IsZero() }

// addTo records a partition's current offset, or that it has none, in c. A nil topic adds nothing.
func (o offsets) addTo(c *undo.Change, t *meta.Topic, p model.Partition) {
	if t == nil {
		return
	}
	before := undo.Offset{Topic: t.Name, Offset: model.NoOffset, LeaderEpoch: model.NoLeaderEpoch}
	if one, ok := o[t.Name][p]; ok && one.isOf(t.ID) {
		before.Offset, before.LeaderEpoch, before.Metadata = one.offset, one.leaderEpoch, one.metadata
	}
	if c.Before == nil {
		c.Before = make(map[undo.PartitionID]undo.Offset)
	}
	c.Before[undo.PartitionID{Topic: t.ID, Partition: p}] = before
}

// commitWithoutMember wraps the commit of a client that is no member, so that the previous offsets are saved first.
func (s *Groups) commitWithoutMember(now time.Time, w *waiter, by undo.Author, r *kmsg.OffsetCommitRequest, commit outcome) outcome {
	var had offsets
	if g := s.groups[r.Group]; g != nil {
		had = g.offsets
	}
	change := undo.Change{At: now, Reason: undo.Set, By: by}
	type move struct {
		model.TopicPartition
		by manualCommitter
	}
	var moved []move
	for _, t := range r.Topics {
		moved = slices.Grow(moved, len(t.Partitions))
		for _, asked := range t.Partitions {
			if s.tooMuchMetadata(text(asked.Metadata)) {
				continue
			}
			p, to := model.Partition(asked.Partition), model.Offset(asked.Offset)
			old, ok := had[t.Topic][p]
			m := manualCommitter{connection: uint32(by.Connection)}
			if old.manual.connection == m.connection && to >= old.offset {
				m = old.manual
			}
			if (!ok || to != old.offset) && m.changes < changesSavedMax {
				m.changes++
				had.addTo(&change, s.image.Topics.ByName(t.Topic), p)
			}
			moved = append(moved, move{model.TopicPartition{Topic: t.Topic, Partition: p}, m})
		}
	}
	commit.Then = func() outcome {
		for _, at := range moved {
			partitions := s.groups[r.Group].offsets[at.Topic]
			o := partitions[at.Partition]
			o.manual = at.by
			partitions[at.Partition] = o
		}
		return outcome{}
	}
	if len(change.Before) == 0 {
		return commit
	}
	return s.saveThen(r.Group, change, commit).OrFail(w)
}

// SaveShareStarts saves the start offsets of a share group's partitions for undo.
func (s *Groups) SaveShareStarts(id string, c undo.Change, states []sharestate.Result) outcome {
	c.Share, c.Before = true, make(map[undo.PartitionID]undo.Offset)
	for _, state := range states {
		if t := s.image.Topics.ByID(state.Topic); t != nil {
			c.Before[undo.PartitionID(state.Key)] = undo.Offset{Topic: t.Name, Offset: state.Start, LeaderEpoch: model.NoLeaderEpoch}
		}
	}
	return s.saveForUndo(id, c)
}

// restore commits the saved offsets of topics that have been undeleted. Offsets that the group has committed since
// then stay.
func (s *Groups) restore(now time.Time, ids ...string) outcome {
	out := outcome{Divisible: true}
	for _, id := range ids {
		for _, c := range s.saved.Of(id) {
			if c.Reason == undo.TopicDeleted && s.anyUndeleted(c) {
				out.Records = s.appendRestored(out.Records, now, id, c)
			}
		}
	}
	return out
}

// anyUndeleted reports whether any topic of a change exists again.
func (s *Groups) anyUndeleted(c *undo.Change) bool {
	for p := range c.Before {
		if s.image.Topics.ByID(p.Topic) != nil {
			return true
		}
	}
	return false
}

// appendRestored appends the records that move a change's offsets of existing topics back into the group.
func (s *Groups) appendRestored(records []coordinator.Record, now time.Time, id string, c *undo.Change) []coordinator.Record {
	for _, p := range c.Partitions() {
		t, was := s.image.Topics.ByID(p.Topic), c.Before[p]
		if t == nil {
			continue
		}
		// A mirror creates a topic again with its former id. That is no undeletion: the log may have other records now.
		recreated := t.Mirror != nil && t.Undeleted == nil
		wanted := was.Offset != model.NoOffset && !recreated
		if g := s.groups[id]; g != nil {
			wanted = wanted && g.managed[Share] == nil && g.offsets[t.Name][p.Partition].topicID != t.ID
		}
		if wanted {
			records = append(records, offsetRecord(id, t.Name, p.Partition, offset{
				offset: was.Offset, leaderEpoch: was.LeaderEpoch, metadata: was.Metadata, committed: model.TimestampOf(now),
				expires: never, topicID: t.ID, mirrored: t.ReadOnly(), // or a mirror would take the group for one that has moved
			}))
		}
		records = append(records, c.Tombstone(id, p))
	}
	return records
}

// Past returns a copy of a group's history and saved offsets.
func (s *Groups) Past(id string) insight.Past {
	past := insight.Past{KeepsOffsets: true, OffsetChanges: []insight.OffsetChange{}, Changes: []insight.Change{}}
	if l := s.histories[id]; l != nil {
		for _, c := range slices.Backward(l.Changes()) {
			past.Changes = append(past.Changes, insight.ChangeOf(&c))
		}
	}
	for _, c := range slices.Backward(s.saved.Of(id)) {
		saved := insight.OffsetChange{Number: c.Number, Time: c.At.UTC(), Reason: c.Reason.String(), ClientID: c.By.ClientID, Share: c.Share}
		for _, p := range c.Partitions() {
			o := c.Before[p]
			saved.Before = append(saved.Before, insight.Offset{
				Topic: o.Topic, TopicID: p.Topic.String(), Partition: p.Partition, Offset: o.Offset,
				LeaderEpoch: o.LeaderEpoch, Metadata: []byte(o.Metadata),
			})
		}
		past.OffsetChanges = append(past.OffsetChanges, saved)
	}
	return past
}
