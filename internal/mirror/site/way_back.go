package site

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// wayBackNote is the key prefix of the notes that have a WayBack, by topic name.
const wayBackNote = "way-back/"

// WayBack is the record of a topic's latest reversal to Kafka.
type WayBack struct {
	mirrorjob.WayBack
	// Promotion identifies the promotion that is reversed. The record is void once the topic has had another.
	Promotion string `json:"promotion"`
	// Accept is the consent with which the command was run. Only the first of its topics has it.
	Accept mirrorjob.Consent `json:"accept,omitempty"`
}

// promotionOf identifies a topic's promotion. A topic that is mirrored anew has another id, and one that follows again
// has been truncated in a higher leader epoch.
func promotionOf(t *meta.Topic) string {
	var ends, epochs int64
	for p := range model.Partition(len(t.Partitions)) {
		ends += max(int64(t.MirroredOf(p).End), 0)
		epochs += int64(t.MirroredOf(p).Cut.Epoch)
	}
	return fmt.Sprintf("%s/%d/%d", t.ID, ends, epochs)
}

func storedWayBack(mirror *meta.Mirror, topic string) *WayBack {
	text := mirror.Notes[wayBackNote+topic]
	if text == "" {
		return nil
	}
	w := new(WayBack)
	_ = json.Unmarshal([]byte(text), w) // NoteWayBacks has encoded it
	return w
}

// WayBackOf returns the record of a promoted or closed topic's reversal to Kafka, or nil if it has had none since its
// promotion.
func WayBackOf(mirror *meta.Mirror, t *meta.Topic) *WayBack {
	w := storedWayBack(mirror, t.Name)
	if w == nil || !In(t, mirror.Name, model.MirrorPromoted, model.MirrorClosed) || w.Promotion != promotionOf(t) {
		return nil
	}
	w.Copying = ReversalOf(mirror, t) == Reversing
	return w
}

// MovedAgain reports whether a topic's latest reversal to Kafka belongs to an earlier promotion.
func MovedAgain(mirror *meta.Mirror, t *meta.Topic) bool {
	return storedWayBack(mirror, t.Name) != nil && WayBackOf(mirror, t) == nil
}

// NoteWayBacks stores the records of existing topics. If returned is set, the same command makes the source their
// owner. A returned topic no longer counts for WasPromoted, so that it is mirrored anew if it is deleted here.
func (m *Mirror) NoteWayBacks(ctx context.Context, records []*WayBack, returned bool) error {
	notes := make(map[string]string, 2*len(records))
	for _, w := range records {
		t := m.Image().Topics.ByName(w.Topic)
		if t == nil {
			return fmt.Errorf("topic %s was deleted during its reversal", w.Topic)
		}
		w.Promotion = promotionOf(t)
		text, _ := json.Marshal(w) // cannot fail: it has only strings, numbers and bools
		notes[wayBackNote+w.Topic] = string(text)
		notes[promotedNote+w.Topic] = "1"
		if returned {
			notes[promotedNote+w.Topic] = ""
			notes[meta.ReversalNote(t.ID)] = string(Reversed)
		}
	}
	return m.Note(ctx, notes)
}

// Returned reports whether a topic's way back to Kafka is complete. It stays closed here, and the source owns it.
func Returned(mirror *meta.Mirror, t *meta.Topic) bool {
	return In(t, mirror.Name, model.MirrorClosed) && ReversalOf(mirror, t) == Reversed
}

// WasReturned reports whether a topic with this name has gone back to Kafka, and has not been promoted since.
func WasReturned(mirror *meta.Mirror, topic string) bool {
	return mirror.Notes[wayBackNote+topic] != "" && !WasPromoted(mirror, topic)
}

// AwaitsReturned reports whether a returned topic has been deleted here, and so is to be mirrored anew.
func AwaitsReturned(image *meta.Image, mirror *meta.Mirror) bool {
	for key := range mirror.Notes {
		if topic, ok := strings.CutPrefix(key, wayBackNote); ok && WasReturned(mirror, topic) && image.Topics.ByName(topic) == nil {
			return true
		}
	}
	return false
}

// ForgetMoves removes the notes that groups have moved in topics, so that their offsets are copied if the topics are
// mirrored anew. Unlike GiveBack, it leaves the offsets as they are.
func (m *Mirror) ForgetMoves(ctx context.Context, topics []string) error {
	notes := make(map[string]string)
	had := moveNotes(m.Meta())
	for key := range had {
		_, whole := had[GroupTopic{Group: key.Group}]
		for _, topic := range topics {
			if whole {
				notes[GroupTopic{key.Group, topic}.note()] = noteGivenBack
			} else if key.Topic == topic {
				notes[key.note()] = ""
			}
		}
	}
	return m.Note(ctx, notes)
}

// SourceEnds returns, for each partition of a promoted or closed topic, the offset at the source beyond which the records
// are neither from before the promotion, nor copies that a reversal has made.
func SourceEnds(mirror *meta.Mirror, t *meta.Topic) []model.Offset {
	ends := make([]model.Offset, len(t.Partitions))
	for p := range ends {
		ends[p] = t.MirroredOf(model.Partition(p)).End
	}
	if w := WayBackOf(mirror, t); w != nil {
		copy(ends, w.Ends)
	}
	return ends
}
