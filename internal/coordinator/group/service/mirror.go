package service

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// MirrorOffsets is Groups.MirrorOffsets. It returns once the offsets are committed.
func (c *Coordinator) MirrorOffsets(ctx context.Context, id string, mirror *meta.Mirror, copies []group.MirroredOffset) error {
	return c.try(ctx, id, func(s *group.Groups, now time.Time) (outcome, error) { return s.MirrorOffsets(now, id, mirror, copies) })
}
