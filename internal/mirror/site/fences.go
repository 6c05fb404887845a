package site

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// fenceNote begins the key of the note for a topic's fence. Invariant: it is written before the fence is put up, and
// removed after the fence is lifted.
const fenceNote = "fence/"

// Fences returns the fences that the mirror may have at its source, sorted by topic.
func Fences(mirror *meta.Mirror) (fences []mirrorjob.Fence) {
	for key, value := range mirror.Notes {
		var f mirrorjob.Fence
		if strings.HasPrefix(key, fenceNote) && json.Unmarshal([]byte(value), &f) == nil {
			fences = append(fences, f)
		}
	}
	slices.SortFunc(fences, func(a, b mirrorjob.Fence) int { return cmp.Compare(a.Topic, b.Topic) })
	return fences
}

// NoteFences records fences. One with neither an ACL nor a setting is forgotten.
func (m *Mirror) NoteFences(ctx context.Context, fences []mirrorjob.Fence) error {
	notes := make(map[string]string, len(fences))
	for _, f := range fences {
		var text []byte
		if f.ACL || f.Setting {
			text, _ = json.Marshal(f) // it has only texts and flags
		}
		notes[fenceNote+f.Topic] = string(text)
	}
	return m.Note(ctx, notes)
}
