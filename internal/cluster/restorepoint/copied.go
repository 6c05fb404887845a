package restorepoint

import (
	"context"
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// checkOnlyWriter fails if the folder's newest point is of a generation that this cluster has not reached. Then a cluster
// with a copy of the same disks has written it. Without points of its own this cluster's horizon stays in the past that
// both share, so its sweep deletes nothing that the other needs.
func (r *rounds) checkOnlyWriter(ctx context.Context) error {
	image := r.Relay.Image()
	folder := image.Bucket.ID
	newest, _, err := point.ReadNewest(ctx, r.Store(folder), folder)
	switch {
	case errors.Is(err, objstore.ErrNotFound), errors.Is(err, point.ErrCorrupt):
		return nil // the next point replaces it
	case err != nil:
		return fmt.Errorf("read %s: %w", point.NewestKey(folder), err)
	case newest.Generation <= image.Bucket.Generation:
		return nil
	}
	if image, err = r.confirmedImage(ctx); err != nil || newest.Generation <= image.Bucket.Generation {
		return err
	}
	r.ledger = nil // so that no point expires
	return fmt.Errorf("another cluster has written %s, so one of the two runs on a copy of the other's disks, and must be stopped. "+
		"If the other is gone for good, delete %s and %s from the object store", newest.Key, point.NewestKey(folder), point.PointsPrefix(folder))
}
