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

// movedNote is the key prefix of the mirror's notes that mark groups as moved to this cluster.
const movedNote = "moved/"

// HasMoved reports whether a group has moved to this cluster, by committing here or by being promoted. A move is final:
// the mirror never writes the group's offsets again.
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
	// Phase restricts the write to topics in this phase. Offsets of other topics are ignored.
	Phase model.MirrorPhase
	// Offsets has the committed offsets of consumer groups, and ShareStarts the start offsets of share groups. No
	// offset may exceed the local log end. In Offsets, model.NoOffset deletes an offset.
	Offsets, ShareStarts GroupOffsets
	// Move marks each group that is written successfully as moved.
	Move bool
}

// Commit writes changed offsets to this cluster's group coordinators, without leader epochs. It ignores groups that
// have moved, and marks a group as moved if its consumers have committed here. skipped has the reason for every other
// group that was not written. After an error some groups may have been written, and the call can be repeated.
func (m *Mirror) Commit(ctx context.Context, c Commits) (skipped map[string]string, err error) {
	select {
	case m.Groups.lock <- struct{}{}:
		defer func() { <-m.Groups.lock }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	skipped = make(map[string]string)
	moves := make(map[string]string)
	mirror := m.Meta()
	for i, groups := range []GroupOffsets{c.Offsets, c.ShareStarts} {
		if len(groups) == 0 {
			continue
		}
		verdicts := m.Groups.send(ctx, commitRequest{Mirror: m.Name, Phase: c.Phase, Share: i == 1, Groups: groups})
		for id := range groups {
			v, refused := verdicts[id]
			movesNow := c.Move && !refused
			switch {
			case HasMoved(mirror, id):
			case v.Moved || movesNow:
				moves[movedNote+url.PathEscape(id)] = "1"
			case v.Retry:
				skipped[id] = v.Reason
				err = fmt.Errorf("commit the offsets of group %q: %s", id, v.Reason)
			case refused:
				skipped[id] = v.Reason
			}
		}
	}
	if failure := m.Note(ctx, moves); failure != nil {
		return skipped, failure
	}
	return skipped, err
}
