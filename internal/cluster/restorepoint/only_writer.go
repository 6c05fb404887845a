package restorepoint

import (
	"context"
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// checkOnlyWriter returns an error if another cluster writes restore points to this cluster's folder, as happens when
// nodes are started on a copy of the disks. The evidence is a newest point with a generation that this cluster has not
// reached.
//
// This cluster then neither writes nor expires points. Its horizon stays in the history that both clusters share, so
// its sweep deletes nothing that the other cluster needs.
func (w *pointWriter) checkOnlyWriter(ctx context.Context) error {
	image := w.Relay.Image()
	folder := image.Bucket.ID
	newest, _, err := point.ReadNewest(ctx, w.Store(folder), folder)
	switch {
	case errors.Is(err, objstore.ErrNotFound), errors.Is(err, point.ErrCorrupt):
		return nil // the next point rewrites the object
	case err != nil:
		return fmt.Errorf("read %s: %w", point.NewestKey(folder), err)
	case newest.Generation <= image.Bucket.Generation:
		return nil
	}
	// The local image may merely be stale, so compare again with a confirmed image.
	if image, err = w.confirmedImage(ctx); err != nil || newest.Generation <= image.Bucket.Generation {
		return err
	}
	w.inventory = nil // so that no point expires
	return fmt.Errorf("another cluster has written %s, so one of the two runs on a copy of the other's disks, and must be stopped. "+
		"If the other is gone for good, delete %s and %s from the object store",
		newest.Key, point.NewestKey(folder), point.PointsPrefix(folder))
}
