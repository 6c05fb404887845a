package restore

import (
	"context"
	"fmt"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// lastPoint returns the last restore point that a folder's cluster has written, even if that is missing, or the zero value.
func lastPoint(c point.Cluster) point.Name {
	switch {
	case c.Missing != nil:
		return *c.Missing
	case len(c.Points) > 0:
		return c.Points[len(c.Points)-1]
	}
	return point.Name{}
}

// pointOf returns the restore point of a result.
func pointOf(result *bucketjob.Restored) meta.RestorePoint {
	return meta.RestorePoint{Key: result.Point.Key, Time: model.TimestampOf(result.Point.Time)}
}

// describeLater returns a clause with both times if last is later than the point that was restored from its folder, and
// otherwise "". It goes by generations, since a clock may have gone back.
func describeLater(last point.Name, restored meta.RestorePoint) string {
	if name, ok := point.ParseKey(restored.Key); !ok || last.Folder != name.Folder || last.Generation <= name.Generation {
		return ""
	}
	return fmt.Sprintf("folder %s has a later restore point, of %s, than the restored one of %s",
		last.Folder, formatTime(last.Time), formatTime(restored.Time))
}

// noteLaterPoint adds a note to result if its folder has a later restore point.
func noteLaterPoint(ctx context.Context, store objstore.Store, result *bucketjob.Restored) error {
	c, err := point.List(ctx, store, result.Point.Folder)
	if later := describeLater(lastPoint(c), pointOf(result)); later != "" {
		result.Notes = append(result.Notes, "The old cluster's "+later+". What was written in between is not restored.")
	}
	return err
}
