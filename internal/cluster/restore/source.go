package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

func describePoint(n point.Name) bucketjob.Point {
	return bucketjob.Point{Folder: n.Folder, Key: n.Key, Time: n.Time.Time().UTC()}
}

func formatTime(t model.Timestamp) string { return t.Time().UTC().Format("2006-01-02T15:04:05.000Z") }

func (s *Service) listPoints(ctx context.Context, l bucketjob.List) (points []bucketjob.Point, _ error) {
	store, err := s.openRetrying(l.From)
	if err != nil {
		return nil, err
	}
	clusters, err := clustersIn(ctx, store, l.Folder)
	for _, c := range clusters {
		for _, name := range c.Points {
			points = append(points, describePoint(name))
		}
	}
	return points, err
}

// clustersIn lists the restore points of one folder, or of all folders if folder is "". Folders without points are omitted.
func clustersIn(ctx context.Context, store objstore.Store, folder string) ([]point.Cluster, error) {
	if folder == "" {
		return point.Clusters(ctx, store)
	}
	c, err := point.List(ctx, store, folder)
	if err != nil || len(c.Points) == 0 {
		return nil, err
	}
	return []point.Cluster{c}, nil
}

// timeLimit returns the time of --at, or model.NoTimestamp if the newest point is wanted.
func timeLimit(r bucketjob.Restore) model.Timestamp {
	if r.At.IsZero() {
		return model.NoTimestamp
	}
	return max(model.TimestampOf(r.At), 0)
}

// checkSamePoint returns an error unless the request matches the restore point from which this cluster is partly or
// fully restored. It returns the source's cluster id.
func checkSamePoint(
	ctx context.Context, store objstore.Store, r bucketjob.Restore, bucket *meta.Bucket,
) (clusterID string, _ error) {
	source := bucket.Sources[0]
	restored := bucket.Restore.Point
	sameFolder := r.Folder == "" || r.Folder == source.ID
	if r.From == source.URL && sameFolder {
		c, err := point.List(ctx, store, source.ID)
		if err != nil {
			return "", err
		}
		at := timeLimit(r)
		later := func(n point.Name) bool { return restored.Time < n.Time && n.Time <= at }
		selectsRestored := at >= restored.Time && !slices.ContainsFunc(c.Points, later)
		if at == model.NoTimestamp || selectsRestored {
			return c.ClusterID, nil
		}
	}
	return "", fmt.Errorf("this cluster has data from --from %s --folder=%s --at %s; "+
		"to restore another point, start its nodes with empty directories", source.URL, source.ID, formatTime(restored.Time))
}

// sourcesOf returns the folders that a cluster restored from p reads: p's folder, then the sources of p's cluster. If
// an older source also exists under url, that location is used, since the whole bucket may have been copied. It is also
// used for one whose URL is gone, so that its objects count as missing; gone says why.
func (s *Service) sourcesOf(
	ctx context.Context, store objstore.Store, url string, p *point.Point,
) (_ []meta.BucketSource, gone []string, _ error) {
	sources := []meta.BucketSource{{ID: p.Folder, URL: url}}
	if len(p.Image.Bucket.Sources) == 0 {
		return sources, nil, nil
	}
	here, err := store.Folders(ctx, "")
	for _, older := range p.Image.Bucket.Sources {
		if slices.Contains(here, older.ID) {
			older.URL = url
		} else if why := s.whyGone(ctx, older); why != "" {
			older.URL = url
			gone = append(gone, why+" It is looked for at "+url+" instead.")
		}
		sources = append(sources, meta.BucketSource{ID: older.ID, URL: older.URL})
	}
	return sources, gone, err
}
