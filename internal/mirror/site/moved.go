package site

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/note"
)

// A group's offsets in one topic have one owner. They are the source's, and are copied, until they move here:
//
//	          a client commits here, or promote --groups
//	source ───────────────────────────────────────────────▶ moved
//	       ◀───────────────────────────────────────────────
//	  GiveBack, as in resume --groups, or the offsets are deleted here
//
// note.Moves records this. The offsets in a promoted topic belong to this cluster without a note.

// GroupTopic identifies a group's offsets in one topic.
type GroupTopic struct{ Group, Topic string }

// Compare orders by group, and then by topic.
func (a GroupTopic) Compare(b GroupTopic) int {
	return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic))
}

// HasMoved reports whether a group's offsets in a topic have moved to this cluster. The mirror does not write them
// then. For the topic "", it reports whether the group has moved as a whole.
func HasMoved(mirror *meta.Mirror, group, topic string) bool {
	move := cmp.Or(note.Moves.Of(mirror, GroupTopic{group, topic}), note.Moves.Of(mirror, GroupTopic{Group: group}))
	return move != "" && move != note.GivenBack
}

// MovedByCommand reports whether an operator has moved a group's offsets in a topic, and not only a client's commit. Release 0.5
// recorded that only for whole groups.
func MovedByCommand(mirror *meta.Mirror, key GroupTopic) bool {
	move := note.Moves.Of(mirror, key)
	return move.IsCommanded() || HasMoved(mirror, key.Group, "") && move != note.Moved && move != note.GivenBack
}

// ForgetDeletedGroups lets the mirror copy offsets again that have moved here, and were deleted here since.
func (m *Mirror) ForgetDeletedGroups(ctx context.Context) error {
	if !note.Moves.Any(m.Meta()) {
		return nil
	}
	return m.Groups.locked(ctx, func() error {
		local, err := m.Local(ctx)
		if err != nil {
			return err
		}
		exists := SumsOf(local.Offsets, local.ShareStarts)
		for key := range local.InUse {
			exists[key] = 0
		}
		for key := range exists {
			exists[GroupTopic{Group: key.Group}] = 0
		}
		var changes []note.Change
		for key := range note.Moves.All(local.mirror) {
			_, hasGroup := exists[GroupTopic{Group: key.Group}]
			_, hasTopic := exists[key]
			byCommit := !HasMoved(local.mirror, key.Group, "") && !MovedByCommand(local.mirror, key)
			if !hasGroup || !hasTopic && byCommit {
				changes = append(changes, note.Moves.Remove(key))
			}
		}
		return m.Note(ctx, changes...)
	})
}

// HasMovedEntirely reports whether a group has moved in every topic that follows the source.
func (m *Mirror) HasMovedEntirely(group string) bool {
	mirror := m.Meta()
	return HasMoved(mirror, group, "") &&
		!slices.ContainsFunc(m.Topics(model.MirrorFollowing, model.MirrorHeld), func(t *meta.Topic) bool { return !HasMoved(mirror, group, t.Name) })
}

// Moves returns the groups that have moved to this cluster in any topic, sorted.
func Moves(mirror *meta.Mirror) (moves []mirrorjob.MovedGroup) {
	notes := make(map[GroupTopic]note.Move)
	for key, move := range note.Moves.All(mirror) {
		notes[key] = move
	}
	for _, key := range slices.SortedFunc(maps.Keys(notes), GroupTopic.Compare) {
		if len(moves) == 0 || moves[len(moves)-1].Group != key.Group {
			moves = append(moves, mirrorjob.MovedGroup{Group: key.Group})
		}
		switch last := &moves[len(moves)-1]; {
		case key.Topic == "": // it sorts first
			last.AllTopics = true
		case notes[key] == note.GivenBack:
			last.Except = append(last.Except, key.Topic)
		case !last.AllTopics:
			last.Topics = append(last.Topics, key.Topic)
		}
	}
	return moves
}

// Moved returns the ids of the groups that Moves returns.
func Moved(mirror *meta.Mirror) (groups []string) {
	for _, move := range Moves(mirror) {
		groups = append(groups, move.Group)
	}
	return groups
}

// OffsetSums has each group's position in each topic, as the sum of its offsets. A sum is small enough for a note, and
// changes whenever the group consumes.
type OffsetSums map[GroupTopic]int64

// SumsOf adds up offsets.
func SumsOf(all ...GroupOffsets) OffsetSums {
	sums := make(OffsetSums)
	for at, c := range Each(all...) {
		sums[GroupTopic{at.Group, at.Topic}] += int64(c.Offset)
	}
	return sums
}

// RanAtSource reports whether a group's position at the source differs from the one that was noted when it moved.
func RanAtSource(mirror *meta.Mirror, key GroupTopic, position int64) bool {
	move := note.Moves.Of(mirror, key)
	return move.HasPosition() && move != note.MovedAt(position) && move != note.CommandedAt(position)
}

// NoteSums notes the source's positions for those moves that have none yet.
func (m *Mirror) NoteSums(ctx context.Context, positions OffsetSums) error {
	return m.Groups.locked(ctx, func() error {
		mirror := m.Meta()
		var changes []note.Change
		for key, position := range positions {
			switch {
			case !HasMoved(mirror, key.Group, key.Topic) || note.Moves.Of(mirror, key).HasPosition():
			case MovedByCommand(mirror, key):
				changes = append(changes, note.Moves.Set(key, note.CommandedAt(position)))
			case !HasMoved(mirror, key.Group, ""): // otherwise it would pass for a move by command
				changes = append(changes, note.Moves.Set(key, note.MovedAt(position)))
			}
		}
		return m.Note(ctx, changes...)
	})
}

// NoteMoved records that groups' offsets in topics belong to this cluster, so that the mirror does not overwrite them.
func (m *Mirror) NoteMoved(ctx context.Context, keys []GroupTopic, commanded func(GroupTopic) bool) error {
	var changes []note.Change
	for _, key := range keys {
		move := note.Moved
		if commanded(key) {
			move = note.Commanded
		}
		changes = append(changes, note.Moves.Set(key, move))
	}
	return m.Groups.locked(ctx, func() error { return m.Note(ctx, changes...) })
}

// ForgetMoves returns the changes after which the selected groups have not moved in topics. Unlike GiveBack, they leave
// the offsets as they are.
func ForgetMoves(mirror *meta.Mirror, topics []string, selects func(group string) bool) (changes []note.Change) {
	sorted := slices.Sorted(slices.Values(topics))
	for key := range note.Moves.All(mirror) {
		switch _, named := slices.BinarySearch(sorted, key.Topic); {
		case !selects(key.Group):
		case key.Topic == "":
			for _, topic := range topics {
				changes = append(changes, note.Moves.Set(GroupTopic{key.Group, topic}, note.GivenBack))
			}
		case named && !HasMoved(mirror, key.Group, ""):
			changes = append(changes, note.Moves.Remove(key))
		}
	}
	return changes
}

// Commits are offsets for this cluster's groups.
type Commits struct {
	// Phase restricts the write to topics in this phase. Offsets of other topics are ignored.
	Phase model.MirrorPhase
	// Offsets has the committed offsets of consumer groups, and ShareStarts the start offsets of share groups. No
	// offset may exceed the local log end. model.NoOffset deletes an offset.
	Offsets, ShareStarts GroupOffsets
	// Moves has offsets that move to this cluster unless their group is skipped, with their positions at the source. An
	// empty topic stands for all topics.
	Moves OffsetSums
}

// Map applies GroupOffsets.Map to the offsets of both kinds.
func (c Commits) Map(change func(GroupPartition, Committed) (Committed, bool)) Commits {
	c.Offsets, c.ShareStarts = c.Offsets.Map(change), c.ShareStarts.Map(change)
	return c
}

// Commit writes changed offsets to this cluster's group coordinators, without leader epochs. It ignores offsets that
// have moved, and records a move for each topic in which a group's clients have committed here. skipped has the reason
// for every group of which another offset was not written. After an error some groups may have been written, and the
// call can be repeated.
func (m *Mirror) Commit(ctx context.Context, c Commits) (skipped map[string]string, err error) {
	err = m.Groups.locked(ctx, func() error {
		var notes []note.Change
		var failure error
		skipped, notes, failure = m.write(ctx, c, false)
		moves := func(key GroupTopic) bool {
			_, ok := c.Moves[key]
			return ok && skipped[key.Group] == ""
		}
		for key, move := range note.Moves.All(m.Meta()) {
			if move == note.GivenBack && moves(GroupTopic{Group: key.Group}) {
				notes = append(notes, note.Moves.Remove(key))
			}
		}
		for key, position := range c.Moves {
			if moves(key) {
				notes = append(notes, note.Moves.Set(key, note.CommandedAt(position)))
			}
		}
		return cmp.Or(m.Note(ctx, notes...), failure)
	})
	return skipped, err
}

// write sends offsets to the coordinators, and returns the notes for the moves that they have found. The caller holds the lock.
func (m *Mirror) write(ctx context.Context, c Commits, overwrite bool) (skipped map[string]string, notes []note.Change, err error) {
	skipped = make(map[string]string)
	mirror := m.Meta()
	for i, all := range []GroupOffsets{c.Offsets, c.ShareStarts} {
		// The coordinators check this too. Here it spares them the groups that have moved in all topics.
		groups := all.Select(func(key GroupTopic) bool { return overwrite || !HasMoved(mirror, key.Group, key.Topic) })
		if len(groups) == 0 {
			continue
		}
		r := commitRequest{Mirror: m.Name, Phase: c.Phase, Share: i == 1, Groups: groups, Overwrite: overwrite}
		for id, v := range m.Groups.send(ctx, r) {
			for _, topic := range v.Kept.Committed {
				notes = append(notes, note.Moves.Set(GroupTopic{id, topic}, note.Moved))
			}
			switch {
			case v.Reason != "":
				skipped[id] = v.Reason
			case len(v.Kept.InUse) > 0:
				skipped[id] = fmt.Sprintf("it has members in this cluster that consume %.250s, or an open transaction",
					strings.Join(v.Kept.InUse, ", "))
			}
			if v.Retry {
				err = fmt.Errorf("commit the offsets of group %q: %s", id, v.Reason)
			}
		}
	}
	return skipped, notes, err
}

// Select returns a copy that has only the offsets that keep selects, and no group without offsets.
func (o GroupOffsets) Select(keep func(GroupTopic) bool) GroupOffsets {
	kept := make(map[GroupTopic]bool)
	return o.Map(func(at GroupPartition, c Committed) (Committed, bool) {
		key := GroupTopic{at.Group, at.Topic}
		if _, decided := kept[key]; !decided {
			kept[key] = keep(key)
		}
		return c, kept[key]
	})
}

// Return selects offsets that GiveBack returns to the source.
type Return struct {
	// Phase is the phase of the topics.
	Phase model.MirrorPhase
	// Topics and Groups name the topics and groups. No groups means all groups.
	Topics, Groups []string
	// Replace returns what a stored offset becomes. model.NoOffset deletes it. The mirror overwrites only the offsets
	// that the source has, so this is the caller's chance to remove the others.
	Replace func(group string, p model.TopicPartition, stored Committed) Committed
	// Cuts, if set, has the offsets at which the topics' logs are cut. A share group then gets its FirstStart instead of none.
	Cuts map[string][]model.Offset
}

// GiveBack makes the source the owner of groups' offsets in topics again: whatever clients have committed here so far
// counts as a copy, and is overwritten. skipped has the reason for each group that stays as it is in at least one of the
// topics, such as members that consume it.
//
// The offsets are written before the notes change. So an interrupted call leaves them moved, and can be repeated.
func (m *Mirror) GiveBack(ctx context.Context, r Return) (skipped map[string]string, err error) {
	topics := make(map[string]bool, len(r.Topics))
	for _, name := range r.Topics {
		if In(m.Image().Topics.ByName(name), m.Name, r.Phase) {
			topics[name] = true
		}
	}
	selects := func(id string) bool { return len(r.Groups) == 0 || slices.Contains(r.Groups, id) }
	replace := func(at GroupPartition, c Committed) (Committed, bool) {
		if !topics[at.Topic] || !selects(at.Group) {
			return c, false
		}
		return r.Replace(at.Group, at.TopicPartition, c), true
	}
	err = m.Groups.locked(ctx, func() error {
		stored, err := m.Groups.readAll(ctx, m.Name, r.Phase)
		if err != nil {
			return err
		}
		var notes []note.Change
		replaced := Commits{Phase: r.Phase, Offsets: stored.Offsets, ShareStarts: stored.ShareStarts}.Map(replace)
		for at, c := range Each(replaced.ShareStarts) {
			if cuts := r.Cuts[at.Topic]; c.Offset == model.NoOffset && int(at.Partition) < len(cuts) {
				c.Offset = m.FirstStart(at.Group, stored.ShareStarts[at.Group][at.TopicPartition].Offset, cuts[at.Partition])
				replaced.ShareStarts.Set(at.Group, at.TopicPartition, c)
			}
		}
		skipped, notes, err = m.write(ctx, replaced, true)
		given := func(id string) bool { return selects(id) && skipped[id] == "" }
		notes = append(notes, ForgetMoves(m.Meta(), slices.Collect(maps.Keys(topics)), given)...)
		return cmp.Or(m.Note(ctx, notes...), err)
	})
	return skipped, err
}
