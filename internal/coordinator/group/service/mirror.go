package service

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// MirrorOffsets stores offsets that a mirror has copied from its source for the group id, and returns once they are
// committed. It refuses a group that is in use in this cluster; group.Groups.MirrorOffsets has the rules.
func (c *Coordinator) MirrorOffsets(ctx context.Context, id string, mirror *meta.Mirror, copies []group.MirroredOffset) error {
	return c.try(ctx, id, func(s *group.Groups, now time.Time) (outcome, error) { return s.MirrorOffsets(now, id, mirror, copies) })
}
