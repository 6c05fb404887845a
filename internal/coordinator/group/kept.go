package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/insight"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
)

// Offsets are kept before anybody but a member changes them. If that fails, so does the change.
//
// A tool and a consumer that assigns by hand send the same commit. So a connection's first moves of
// an offset are kept. Its further ones are not, as long as they go forward and nobody else commits.

// movesKept is after how many moves a connection is taken for a consumer.
const movesKept = 3

// mover is who has committed an offset without being a member. It is small, since each offset has one.
type mover struct{ connection, moves uint32 }

func (s *Groups) keep(id string, c undo.Change) outcome {
	if !s.image.Version.HasGroupProtocols() {
		return outcome{} // an older node would never delete the records
	}
	return s.kept.Keep(id, c)
}

// keepBefore keeps a change, and then has it made.
func (s *Groups) keepBefore(id string, c undo.Change, change outcome) outcome {
	return s.keep(id, c).AndThen(func() outcome { return change })
}

// isOf reports whether an offset is of this topic, and not of an earlier one with its name. Old
// formats do not say.
func (o *offset) isOf(id model.TopicID) bool { return o.topicID == id || o.topicID.IsZero() }

// addTo adds a partition's offset to a change, or that there is none. A nil topic adds nothing.
func (o offsets) addTo(c *undo.Change, t *meta.Topic, p model.Partition) {
	if t == nil {
		return
	}
	before := undo.Offset{Topic: t.Name, Offset: model.NoOffset, LeaderEpoch: model.NoLeaderEpoch}
	if one, ok := o[t.Name][p]; ok && one.isOf(t.ID) {
		before.Offset, before.LeaderEpoch, before.Metadata = one.offset, one.leaderEpoch, one.metadata
	}
	if c.Before == nil {
		c.Before = make(map[undo.Place]undo.Offset)
	}
	c.Before[undo.Place{Topic: t.ID, Partition: p}] = before
}

// commitByHand surrounds the commit of somebody who is no member.
func (s *Groups) commitByHand(now time.Time, w *waiter, by undo.Author, r *kmsg.OffsetCommitRequest, commit outcome) outcome {
	var had offsets
	if g := s.groups[r.Group]; g != nil {
		had = g.offsets
	}
	change := undo.Change{At: now, Reason: undo.Set, By: by}
	type move struct {
		model.TopicPartition
		by mover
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
			m := mover{connection: uint32(by.Connection)}
			if old.mover.connection == m.connection && to >= old.offset {
				m = old.mover
			}
			if (!ok || to != old.offset) && m.moves < movesKept {
				m.moves++
				had.addTo(&change, s.image.Topics.ByName(t.Topic), p)
			}
			moved = append(moved, move{model.TopicPartition{Topic: t.Topic, Partition: p}, m})
		}
	}
	commit.Then = func() outcome {
		for _, at := range moved {
			partitions := s.groups[r.Group].offsets[at.Topic]
			o := partitions[at.Partition]
			o.mover = at.by
			partitions[at.Partition] = o
		}
		return outcome{}
	}
	if len(change.Before) == 0 {
		return commit
	}
	return s.keepBefore(r.Group, change, commit).OrFail(w)
}

// keepShareStarts keeps where a share group starts.
func (s *Groups) keepShareStarts(id string, c undo.Change, states []sharestate.Result) outcome {
	c.Share, c.Before = true, make(map[undo.Place]undo.Offset)
	for _, state := range states {
		if t := s.image.Topics.ByID(state.Topic); t != nil {
			c.Before[undo.Place(state.Key)] = undo.Offset{Topic: t.Name, Offset: state.Start, LeaderEpoch: model.NoLeaderEpoch}
		}
	}
	return s.keep(id, c)
}

// restore commits the offsets of deleted topics that are back. What the group has committed since stays.
func (s *Groups) restore(now time.Time, ids ...string) outcome {
	out := outcome{Divisible: true}
	for _, id := range ids {
		for _, c := range s.kept.Of(id) {
			if c.Reason == undo.TopicDeleted && s.anyBack(c) {
				out.Records = s.appendRestored(out.Records, now, id, c)
			}
		}
	}
	return out
}

func (s *Groups) anyBack(c *undo.Change) bool {
	for p := range c.Before {
		if s.image.Topics.ByID(p.Topic) != nil {
			return true
		}
	}
	return false
}

func (s *Groups) appendRestored(records []coordinator.Record, now time.Time, id string, c *undo.Change) []coordinator.Record {
	for _, p := range c.Places() {
		t, was := s.image.Topics.ByID(p.Topic), c.Before[p]
		if t == nil {
			continue
		}
		wanted := was.Offset != model.NoOffset
		if g := s.groups[id]; g != nil {
			wanted = wanted && g.managed[Share] == nil && g.offsets[t.Name][p.Partition].topicID != t.ID
		}
		if wanted {
			records = append(records, offsetRecord(id, t.Name, p.Partition, offset{
				offset: was.Offset, leaderEpoch: was.LeaderEpoch, metadata: was.Metadata, committed: model.TimestampOf(now), expires: never, topicID: t.ID,
			}))
		}
		records = append(records, c.Tombstone(id, p))
	}
	return records
}

// past copies what is remembered of a group.
func (s *Groups) past(id string) insight.Past {
	past := insight.Past{Keeps: s.image.Version.HasGroupProtocols(), Kept: []insight.Kept{}, Changes: []insight.Change{}}
	if l := s.histories[id]; l != nil {
		for _, c := range slices.Backward(l.Changes()) {
			past.Changes = append(past.Changes, insight.ChangeOf(&c))
		}
	}
	for _, c := range slices.Backward(s.kept.Of(id)) {
		kept := insight.Kept{Number: c.Number, Time: c.At.UTC(), Reason: c.Reason.String(), ClientID: c.By.ClientID, Share: c.Share}
		for _, p := range c.Places() {
			o := c.Before[p]
			kept.Before = append(kept.Before, insight.Offset{
				Topic: o.Topic, TopicID: p.Topic.String(), Partition: p.Partition, Offset: o.Offset, LeaderEpoch: o.LeaderEpoch, Metadata: []byte(o.Metadata),
			})
		}
		past.Kept = append(past.Kept, kept)
	}
	return past
}
