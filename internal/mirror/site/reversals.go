package site

import (
	"context"
	"fmt"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

const (
	// ownNote lists the ids of the topics that this cluster had of its own at the mirror's first promotion. They have
	// not moved here, so a reversal leaves them alone.
	ownNote = "own-topics"
	// failedOverNote is the key prefix of the notes that mark a topic as failed over, by topic id. The value is the epoch of
	// the failover's truncation. A topic is truncated again before it follows again, which makes the note obsolete.
	failedOverNote = "failed-over/"
)

// Reversal says how far a topic is on its way back to the old side.
type Reversal string

// The states of a reversal.
const (
	NotReversed Reversal = ""
	// Reversing: the command has begun. The fence may be lifted, and the source may get the topic's records.
	Reversing Reversal = "begun"
	// Reversed: the source follows the promoted topic, or has got all records of the closed topic.
	Reversed Reversal = meta.ReversalDone
	// Receiving: this cluster is the old side, and holds the topic until it is truncated and follows.
	Receiving Reversal = "receiving"
)

// ReversalOf returns the state of a topic's reversal. Unless it is NotReversed, records that the source gets are no sign
// of a stray producer.
func ReversalOf(mirror *meta.Mirror, t *meta.Topic) Reversal {
	state := Reversal(mirror.Notes[meta.ReversalNote(t.ID)])
	switch {
	case In(t, mirror.Name, model.MirrorHeld) && state != NotReversed:
		return Receiving
	case In(t, mirror.Name, model.MirrorPromoted, model.MirrorClosed) && state != Receiving:
		return state
	}
	return NotReversed
}

// NoteReversal records the state of the topics' reversal.
func (m *Mirror) NoteReversal(ctx context.Context, state Reversal, topics []*meta.Topic) error {
	notes := make(map[string]string, len(topics))
	for _, t := range topics {
		notes[meta.ReversalNote(t.ID)] = string(state)
	}
	return m.Note(ctx, notes)
}

// NoteFailedOver records that the named topics, which a failover has truncated, are about to be promoted by it.
func (m *Mirror) NoteFailedOver(ctx context.Context, names []string) error {
	image := m.Image()
	notes := make(map[string]string, len(names))
	for _, name := range names {
		if t := image.Topics.ByName(name); t != nil {
			notes[failedOverNote+t.ID.String()] = fmt.Sprint(t.MirroredOf(0).Cut.Epoch)
		}
	}
	return m.Note(ctx, notes)
}

// HasFailedOver reports whether a promoted topic has become writable by a failover.
func HasFailedOver(mirror *meta.Mirror, t *meta.Topic) bool {
	return mirror.Notes[failedOverNote+t.ID.String()] == fmt.Sprint(t.MirroredOf(0).Cut.Epoch)
}

// CopyAgain lets the mirror create topics again that were promoted here, and deleted since.
func (m *Mirror) CopyAgain(ctx context.Context, names []string) error {
	notes := make(map[string]string, len(names))
	for _, name := range names {
		if m.Image().Topics.ByName(name) == nil {
			notes[promotedNote+name] = ""
		}
	}
	return m.Note(ctx, notes)
}

// NoteMoved records that groups' offsets in topics belong to this cluster, so that the mirror does not overwrite them.
func (m *Mirror) NoteMoved(ctx context.Context, keys []GroupTopic) error {
	notes := make(map[string]string, len(keys))
	for _, key := range keys {
		notes[key.note()] = noteMoved
	}
	return m.Groups.locked(ctx, func() error { return m.Note(ctx, notes) })
}

// ownTopicsNote returns the value of ownNote. It is never empty, since an empty note does not exist.
func ownTopicsNote(image *meta.Image, mirror string) string {
	var text strings.Builder
	text.WriteString("-")
	for t := range image.Topics.All() {
		if !t.Internal && !t.MirroredBy(mirror) {
			text.WriteString(" " + t.ID.String())
		}
	}
	return text.String()
}

// OwnTopics returns the existing topics that this cluster had of its own at the mirror's first promotion. known is false
// if the mirror has no record of them.
func OwnTopics(image *meta.Image, mirror *meta.Mirror) (names []string, known bool) {
	for text := range strings.FieldsSeq(mirror.Notes[ownNote]) {
		if id, err := model.ParseUUID(text); err == nil && image.Topics.ByID(id) != nil {
			names = append(names, image.Topics.ByID(id).Name)
		}
	}
	return names, mirror.Notes[ownNote] != ""
}
