package schemas

import (
	"context"
	"fmt"

	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/schema/stored"
)

// againNote is the key of the mirror's note that lets the next lock go on with an exact copy, although the registry has
// taken writes in between. It is removed once the mirror holds the lock.
const againNote = "schemas/again"

// wasExactCopy reports whether the registry had only the source's schemas until the mirror's last topic was promoted.
func wasExactCopy(m *site.Mirror) bool {
	mirror := m.Meta()
	return mirror.Notes[ownNote] == no && !mirror.Spec.NoSchemas && !ShouldFollow(m.Image(), m.Name)
}

// FollowAgain prepares the registry for topics that are about to follow the source again, and that lose what was written
// here. If the registry was an exact copy, it becomes one again, and loses the versions that Surplus lists. Their ids are
// not given again. Any other registry keeps its versions.
func FollowAgain(ctx context.Context, m *site.Mirror) error {
	if !wasExactCopy(m) {
		return nil
	}
	return m.Note(ctx, map[string]string{againNote: yes})
}

// Surplus returns the schema versions that the registry loses after FollowAgain.
func Surplus(ctx context.Context, m *site.Mirror) (lost []mirrorjob.LeftOut, _ error) {
	if !wasExactCopy(m) {
		return nil, nil
	}
	atSource, err := schemacopy.Read(ctx, m.SourceRegistry())
	if err != nil {
		return nil, fmt.Errorf("read the source's schemas: %w", err)
	}
	local, err := schemacopy.Read(ctx, localRegistry(m))
	if err != nil {
		return nil, fmt.Errorf("read this cluster's schemas: %w", err)
	}
	ids := make(map[stored.Key]int32)
	for _, e := range atSource.Entries {
		if e.Schema != nil {
			ids[e.Key] = e.Schema.ID
		}
	}
	for _, e := range local.Entries {
		if e.Schema != nil && ids[e.Key] != e.Schema.ID {
			lost = append(lost, mirrorjob.LeftOut{
				Kind: "schema", Name: e.Key.String(), Reason: "the source does not have it, so it is deleted here",
			})
		}
	}
	return lost, nil
}
