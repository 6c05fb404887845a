package restore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// foldersNamedMax limits the number of folders that an error message lists.
const foldersNamedMax = 10

func describePoint(n point.Name) bucketjob.Point {
	return bucketjob.Point{Folder: n.Folder, Key: n.Key, Time: n.Time.Time().UTC()}
}

func formatTime(t model.Timestamp) string { return t.Time().UTC().Format("2006-01-02T15:04:05.000Z") }

func (s *Service) listPoints(ctx context.Context, l bucketjob.List) (points []bucketjob.Point, _ error) {
	store, err := s.Open(l.From)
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

// choosePoint selects and reads the restore point that matches a request. own is this cluster's folder, which is skipped.
func choosePoint(ctx context.Context, store objstore.Store, r bucketjob.Restore, own string) (*point.Point, error) {
	clusters, err := clustersIn(ctx, store, r.Folder)
	if err != nil {
		return nil, err
	}
	none := fmt.Errorf("%s has no restore point of another cluster: give the lost cluster's remote.storage.url exactly, "+
		"and any folder with --folder", strings.TrimSuffix(r.From+"/"+r.Folder, "/"))
	var candidates, younger []candidate // younger lists the clusters whose points are all later than r.At
	var last *point.Point               // the point read last; points can be large, so no others are kept
	for _, c := range clusters {
		if c.Folder == own {
			continue
		}
		name, tooYoung := c.At(timeLimit(r))
		if tooYoung != nil {
			none = tooYoung
			name = c.Points[len(c.Points)-1]
		}
		if last, err = point.Read(ctx, store, name.Key); err != nil {
			return nil, fmt.Errorf("%w; choose another with --at or --folder", err)
		}
		if tooYoung != nil {
			younger = append(younger, candidateOf(last))
		} else {
			candidates = append(candidates, candidateOf(last))
		}
	}
	if len(candidates) == 0 {
		return nil, none
	}
	chosen, err := choose(candidates)
	if err != nil {
		return nil, err
	}
	// The operator may have meant an unrelated cluster that has no point as early as r.At. Do not silently restore
	// another one.
	if i := slices.IndexFunc(younger, func(c candidate) bool { return c.topics > 0 && c.sourceIndex(&chosen) < 0 }); i >= 0 {
		return nil, fmt.Errorf("the cluster of folder %s has no restore point as early as that; if you mean cluster %.100s, add --folder=%s",
			younger[i].Folder, chosen.clusterID, chosen.Folder)
	}
	if chosen.Key == last.Key {
		return last, nil
	}
	return point.Read(ctx, store, chosen.Key)
}

// candidate summarizes a cluster that could be restored, as of one of its restore points.
type candidate struct {
	point.Name
	clusterID string
	topics    int // the number of user topics
	bucket    meta.Bucket
}

func candidateOf(p *point.Point) candidate {
	c := candidate{Name: p.Name, clusterID: p.Image.ClusterID, bucket: p.Image.Bucket}
	for t := range p.Image.Topics.All() {
		if !t.Internal && t.Name != controller.AuditTopic {
			c.topics++
		}
	}
	return c
}

// sourceIndex returns the index of other among the clusters that c was restored from, or -1. The direct source has index 0.
func (c *candidate) sourceIndex(other *candidate) int {
	return slices.IndexFunc(c.bucket.Sources, func(s meta.BucketSource) bool { return s.ID == other.Folder })
}

// supersedes reports whether c replaces other: c was restored from other, directly or not, and has either taken over
// its folder or includes its latest state.
//
// For example, other's newest point is from 12:00. A cluster that was restored from that point supersedes other. A
// cluster that was restored from the 09:00 point does not, since it may only have served to recover deleted records.
func (c *candidate) supersedes(other *candidate) bool {
	switch i := c.sourceIndex(other); {
	case i < 0:
		return false
	case c.bucket.Sources[i].Owned:
		return true
	case i == 0:
		return other.Time <= c.bucket.Restore.Point.Time
	}
	return other.Time < c.bucket.Restore.Began // an indirect source: the operator who restored c chose its successor instead
}

// choose selects the cluster to restore. It ignores superseded clusters, and prefers clusters with user topics. If
// several remain, it returns an error that lists them.
func choose(all []candidate) (candidate, error) {
	left := slices.DeleteFunc(slices.Clone(all), func(old candidate) bool {
		return slices.ContainsFunc(all, func(c candidate) bool { return c.supersedes(&old) })
	})
	if used := slices.DeleteFunc(slices.Clone(left), func(c candidate) bool { return c.topics == 0 }); len(used) > 0 {
		left = used
	}
	if len(left) == 1 {
		return left[0], nil
	}
	var lines strings.Builder
	for _, c := range left[:min(len(left), foldersNamedMax)] {
		fmt.Fprintf(&lines, "\n  --folder=%s  cluster %.100s, %d topics, as of %s",
			c.Folder, c.clusterID, c.topics, formatTime(c.Time))
		if len(c.bucket.Sources) > 0 {
			fmt.Fprintf(&lines, ", restored from %s", c.bucket.Sources[0].ID)
		}
	}
	return candidate{}, fmt.Errorf("%d clusters have restore points there; choose one:%s", len(left), &lines)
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
// an older source also exists under url, that location is used, since the whole bucket may have been copied.
func sourcesOf(ctx context.Context, store objstore.Store, url string, p *point.Point) ([]meta.BucketSource, error) {
	sources := []meta.BucketSource{{ID: p.Folder, URL: url}}
	if len(p.Image.Bucket.Sources) == 0 {
		return sources, nil
	}
	here, err := store.Folders(ctx, "")
	for _, older := range p.Image.Bucket.Sources {
		if slices.Contains(here, older.ID) {
			older.URL = url
		}
		sources = append(sources, meta.BucketSource{ID: older.ID, URL: older.URL})
	}
	return sources, err
}
