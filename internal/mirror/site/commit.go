package site

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// movedNote begins the key of the note that says that a group has moved to this cluster.
const movedNote = "moved/"

// HasMoved reports whether a group has moved to this cluster. That is final: the mirror never writes its offsets again.
func HasMoved(mirror *meta.Mirror, group string) bool {
	return mirror.Notes[movedNote+url.PathEscape(group)] != ""
}

// Moved returns the groups that have moved to this cluster, sorted.
func Moved(mirror *meta.Mirror) (groups []string) {
	for key := range mirror.Notes {
		if escaped, ok := strings.CutPrefix(key, movedNote); ok {
			id, _ := url.PathUnescape(escaped) // Commit has escaped it
			groups = append(groups, id)
		}
	}
	slices.Sort(groups)
	return groups
}

// Commits are offsets for this cluster's groups.
type Commits struct {
	// Phase selects the topics: offsets of those in another phase are ignored.
	Phase model.MirrorPhase
	// Offsets must not be beyond the ends of our logs. model.NoOffset deletes an offset.
	Offsets, ShareStarts GroupOffsets
	// Move records that the groups which were written have moved.
	Move bool
}

// Commit writes the offsets that differ, without leader epochs. It skips groups that have moved, and records the move of
// those that have committed here. left has the other groups that were not written, each with the reason. After an error
// some groups may be written, and it can be repeated.
func (m *Mirror) Commit(ctx context.Context, c Commits) (left map[string]string, err error) {
	select {
	case m.Groups.turn <- struct{}{}:
		defer func() { <-m.Groups.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	left, moves, mirror := make(map[string]string), make(map[string]string), m.Meta()
	for i, groups := range []GroupOffsets{c.Offsets, c.ShareStarts} {
		if len(groups) == 0 {
			continue
		}
		verdicts := m.Groups.send(ctx, commitRequest{Mirror: m.Name, Phase: c.Phase, Share: i == 1, Groups: groups})
		for id := range groups {
			switch v, refused := verdicts[id]; {
			case HasMoved(mirror, id):
			case v.Moved || c.Move && !refused:
				moves[movedNote+url.PathEscape(id)] = "1"
			case v.Retry:
				left[id], err = v.Reason, fmt.Errorf("commit the offsets of group %q: %s", id, v.Reason)
			case refused:
				left[id] = v.Reason
			}
		}
	}
	if failure := m.Note(ctx, moves); failure != nil {
		return left, failure
	}
	return left, err
}
