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

// fenceNote is the key prefix of the mirror's notes that record fences: the ACLs and settings that make the source
// reject writes to a topic. Invariant: a note is written before its fence is installed, and removed only after the
// fence is lifted. So a crash leaves no fence unrecorded.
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

// NoteFences records fences in the mirror's notes. A fence with neither an ACL nor a setting removes its topic's note.
func (m *Mirror) NoteFences(ctx context.Context, fences []mirrorjob.Fence) error {
	notes := make(map[string]string, len(fences))
	for _, f := range fences {
		var text []byte
		if f.ACL || f.Setting {
			text, _ = json.Marshal(f) // cannot fail: a fence has only strings and bools
		}
		notes[fenceNote+f.Topic] = string(text)
	}
	return m.Note(ctx, notes)
}
