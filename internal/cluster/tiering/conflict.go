package tiering

import (
	"context"

	"github.com/chronik/chronik/internal/cluster/tiering/policy"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// HasConflict reports whether two clusters have used a folder, and Reclaim had not ended that by a generation.
func HasConflict(ctx context.Context, store objstore.Store, folder string, generation int64) (bool, error) {
	names, err := listOwner(ctx, store, folder)
	return policy.HasConflict(names, generation), err
}
