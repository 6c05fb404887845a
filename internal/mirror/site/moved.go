package site

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// A group's offsets in one topic have one owner. They are the source's, and are copied, until they move here:
//
//	          a client commits here, or promote --groups
//	source ───────────────────────────────────────────────▶ moved
//	       ◀───────────────────────────────────────────────
//	                  GiveBack, as in resume --groups
//
// The mirror's notes record this. The offsets in a promoted topic belong to this cluster without a note.
const (
	// movedGroupNote, followed by an escaped group id, says that the group has moved in all topics.
	movedGroupNote = "moved/"
	// movedTopicNote, followed by an escaped group id, a slash and a topic, takes precedence over movedGroupNote. Its
	// value is noteMoved, noteGivenBack, or notePosition followed by the group's position at the source when it moved.
	movedTopicNote = "moved-in/"

	noteMoved     = "1"
	noteGivenBack = "0"
	notePosition  = "@"
)

// GroupTopic identifies a group's offsets in one topic.
type GroupTopic struct{ Group, Topic string }

// Compare orders by group, and then by topic.
func (a GroupTopic) Compare(b GroupTopic) int {
	return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic))
}

// note returns the key of the note. An empty topic stands for all topics.
func (a GroupTopic) note() string {
	if a.Topic == "" {
		return movedGroupNote + url.PathEscape(a.Group)
	}
	return movedTopicNote + url.PathEscape(a.Group) + "/" + a.Topic
}

// moveNotes returns the values of the notes about moves. An empty topic stands for all topics.
func moveNotes(mirror *meta.Mirror) map[GroupTopic]string {
	notes := make(map[GroupTopic]string)
	for key, value := range mirror.Notes {
		if prefix, rest, _ := strings.Cut(key, "/"); prefix+"/" == movedGroupNote || prefix+"/" == movedTopicNote {
			escaped, topic, _ := strings.Cut(rest, "/")
			id, _ := url.PathUnescape(escaped) // note has escaped it
			notes[GroupTopic{id, topic}] = value
		}
	}
	return notes
}

// HasMoved reports whether a group's offsets in a topic have moved to this cluster. The mirror does not write them
// then. For the topic "", it reports whether the group has moved as a whole.
func HasMoved(mirror *meta.Mirror, group, topic string) bool {
	value := cmp.Or(mirror.Notes[GroupTopic{group, topic}.note()], mirror.Notes[GroupTopic{Group: group}.note()])
	return value != "" && value != noteGivenBack
}

// HasMovedEntirely reports whether a group has moved in every topic that follows the source.
func (m *Mirror) HasMovedEntirely(group string) bool {
	mirror := m.Meta()
	return HasMoved(mirror, group, "") &&
		!slices.ContainsFunc(m.Topics(model.MirrorFollowing, model.MirrorHeld), func(t *meta.Topic) bool { return !HasMoved(mirror, group, t.Name) })
}

// Moves returns the groups that have moved to this cluster in any topic, sorted.
func Moves(mirror *meta.Mirror) (moves []mirrorjob.MovedGroup) {
	notes := moveNotes(mirror)
	for _, key := range slices.SortedFunc(maps.Keys(notes), GroupTopic.Compare) {
		if len(moves) == 0 || moves[len(moves)-1].Group != key.Group {
			moves = append(moves, mirrorjob.MovedGroup{Group: key.Group})
		}
		switch last := &moves[len(moves)-1]; {
		case key.Topic == "": // it sorts first
			last.AllTopics = true
		case notes[key] == noteGivenBack:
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
	for _, groups := range all {
		for id, offsets := range groups {
			for p, c := range offsets {
				sums[GroupTopic{id, p.Topic}] += int64(c.Offset)
			}
		}
	}
	return sums
}

func positionNote(position int64) string { return notePosition + strconv.FormatInt(position, 10) }

// RanAtSource reports whether a group's position at the source differs from the one that was noted when it moved.
func RanAtSource(mirror *meta.Mirror, key GroupTopic, position int64) bool {
	value := mirror.Notes[key.note()]
	return strings.HasPrefix(value, notePosition) && value != positionNote(position)
}

// NoteSums notes the source's positions for those moves that have none yet.
func (m *Mirror) NoteSums(ctx context.Context, positions OffsetSums) error {
	return m.Groups.locked(ctx, func() error {
		mirror := m.Meta()
		notes := make(map[string]string)
		for key, position := range positions {
			if HasMoved(mirror, key.Group, key.Topic) && !strings.HasPrefix(mirror.Notes[key.note()], notePosition) {
				notes[key.note()] = positionNote(position)
			}
		}
		return m.Note(ctx, notes)
	})
}
