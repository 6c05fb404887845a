package site

import (
	"context"
	"encoding/json"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

const (
	// sumsNote is the key prefix of the notes that have the result of SumsAtPromotion, by topic name.
	sumsNote = "sums/"
	// sumsWaitMax is how long a promotion waits for the group coordinators to get the sums.
	sumsWaitMax = 2 * time.Second
	// sumsNotesBytesMax is the size of a mirror's notes at which it stores no more sums. The rest is for notes that it
	// cannot do without.
	sumsNotesBytesMax = controller.MirrorNotesBytesMax / 4
)

// SumsAtPromotion returns, by group, the sum of the offsets that the mirror had copied in a topic when it was promoted.
// The way back tells by it whether a group has gone on at the source. A sum is negative if the group had committed here
// before. The result is nil if the sums are not known.
func SumsAtPromotion(mirror *meta.Mirror, topic string) (sums map[string]int64) {
	_ = json.Unmarshal([]byte(mirror.Notes[sumsNote+topic]), &sums) // fails only if there is no note
	return sums
}

// addSumsNotes adds the notes for SumsAtPromotion for held topics. It never fails a promotion: if the coordinators do not
// answer, or the notes have no room, the sums are not known.
func (m *Mirror) addSumsNotes(ctx context.Context, topics []*meta.Topic, notes map[string]string) {
	sums := make(map[string]map[string]int64)
	for _, t := range topics {
		if In(m.Image().Topics.ByID(t.ID), m.Name, model.MirrorHeld) {
			sums[t.Name] = make(map[string]int64)
			notes[sumsNote+t.Name] = ""
		}
	}
	if len(sums) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, sumsWaitMax)
	defer cancel()
	stored, err := m.Groups.readAll(ctx, m.Name, model.MirrorHeld)
	if err != nil || !stored.Exact {
		return
	}
	for id, offsets := range stored.Offsets {
		for p, c := range offsets {
			switch groups := sums[p.Topic]; {
			case groups == nil:
			case c.Here || groups[id] < 0:
				groups[id] = -1
			default:
				groups[id] += int64(c.Offset)
			}
		}
	}
	size := 0
	for key, value := range m.Meta().Notes {
		size += len(key) + len(value)
	}
	for topic, groups := range sums {
		text, _ := json.Marshal(groups) // cannot fail
		size += len(sumsNote) + len(topic) + len(text)
		if size <= sumsNotesBytesMax {
			notes[sumsNote+topic] = string(text)
		}
	}
}
