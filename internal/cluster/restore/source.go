package restore

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// foldersNamedMax is how many candidates an error lists.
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

// clustersIn returns the folders with restore points: all, or the named one.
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

func timeLimit(r bucketjob.Restore) model.Timestamp {
	if r.At.IsZero() {
		return model.NoTimestamp
	}
	return max(model.TimestampOf(r.At), 0)
}

// choosePoint reads the point that a restore asks for. own is the folder of this cluster.
func choosePoint(ctx context.Context, store objstore.Store, r bucketjob.Restore, own string) (*point.Point, error) {
	clusters, err := clustersIn(ctx, store, r.Folder)
	if err != nil {
		return nil, err
	}
	none := fmt.Errorf("%s has no restore point of another cluster: give the lost cluster's remote.storage.url exactly, "+
		"and any folder with --folder", strings.TrimSuffix(r.From+"/"+r.Folder, "/"))
	var candidates, younger []candidate // younger: all their points are later than r.At
	var last *point.Point               // only one is kept, since they can be large
	for _, c := range clusters {
		if c.Folder == own {
			continue
		}
		name, tooYoung := c.At(timeLimit(r))
		if tooYoung != nil {
			none, name = tooYoung, c.Points[len(c.Points)-1]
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
	if i := slices.IndexFunc(younger, func(c candidate) bool { return c.topics > 0 && c.sourceIndex(&chosen) < 0 }); i >= 0 {
		return nil, fmt.Errorf("the cluster of folder %s has no restore point as early as that; if you mean cluster %.100s, add --folder=%s",
			younger[i].Folder, chosen.clusterID, chosen.Folder)
	}
	if chosen.Key == last.Key {
		return last, nil
	}
	return point.Read(ctx, store, chosen.Key)
}

// candidate is what choose needs to know of a folder's point.
type candidate struct {
	point.Name
	clusterID string
	topics    int // those of users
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

// sourceIndex returns the place of another cluster among c's sources, or -1.
func (c *candidate) sourceIndex(other *candidate) int {
	return slices.IndexFunc(c.bucket.Sources, func(s meta.BucketSource) bool { return s.ID == other.Folder })
}

// continues reports whether c descends from another cluster, and has taken it over or lacks nothing of it. A cluster that
// was restored to an earlier point may only have served to get at deleted records.
func (c *candidate) continues(other *candidate) bool {
	switch i := c.sourceIndex(other); {
	case i < 0:
		return false
	case c.bucket.Sources[i].Owned:
		return true
	case i == 0:
		return other.Time <= c.bucket.Restore.Point.Time
	}
	return other.Time < c.bucket.Restore.Began // whoever restored c has preferred the other's successor
}

// choose picks the one cluster that an operator can mean. It passes over those that a restored cluster continues, and
// those without topics. It does not guess between two that have both been in use.
func choose(all []candidate) (candidate, error) {
	left := slices.DeleteFunc(slices.Clone(all), func(old candidate) bool {
		return slices.ContainsFunc(all, func(c candidate) bool { return c.continues(&old) })
	})
	if used := slices.DeleteFunc(slices.Clone(left), func(c candidate) bool { return c.topics == 0 }); len(used) > 0 {
		left = used
	}
	if len(left) == 1 {
		return left[0], nil
	}
	var lines strings.Builder
	for _, c := range left[:min(len(left), foldersNamedMax)] {
		fmt.Fprintf(&lines, "\n  --folder=%s  cluster %.100s, %d topics, as of %s", c.Folder, c.clusterID, c.topics, formatTime(c.Time))
		if len(c.bucket.Sources) > 0 {
			fmt.Fprintf(&lines, ", restored from %s", c.bucket.Sources[0].ID)
		}
	}
	return candidate{}, fmt.Errorf("%d clusters have restore points there; choose one:%s", len(left), &lines)
}

// checkSamePoint refuses a restore that asks for another point than the one that the cluster has begun to restore.
func checkSamePoint(ctx context.Context, store objstore.Store, r bucketjob.Restore, bucket *meta.Bucket) (clusterID string, _ error) {
	source, restored := bucket.Sources[0], bucket.Restore.Point
	if r.From == source.URL && (r.Folder == "" || r.Folder == source.ID) {
		c, err := point.List(ctx, store, source.ID)
		if err != nil {
			return "", err
		}
		at := timeLimit(r)
		later := func(n point.Name) bool { return restored.Time < n.Time && n.Time <= at }
		if at == model.NoTimestamp || at >= restored.Time && !slices.ContainsFunc(c.Points, later) {
			return c.ClusterID, nil
		}
	}
	return "", fmt.Errorf("this cluster has data from --from %s --folder=%s --at %s; "+
		"to restore another point, start its nodes with empty directories", source.URL, source.ID, formatTime(restored.Time))
}

// sourcesOf returns the folders that a cluster restored from p refers to, p's own first. An older folder is looked for
// below the same URL first, since the bucket may have been copied.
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

// quietMin is how long a cluster must have written no point before it is taken over, if its settings do not tell.
const quietMin = 2 * time.Minute

// checkGone refuses to take a folder over while its cluster seems to run. It cannot see an idle cluster, which writes
// no points. It returns the older folders that the cluster owns.
func (s *Service) checkGone(ctx context.Context, store objstore.Store, folder string) (owned []meta.BucketSource, _ error) {
	c, err := point.List(ctx, store, folder)
	if err != nil {
		return nil, err
	}
	name, err := c.At(model.NoTimestamp)
	if err != nil {
		return nil, fmt.Errorf("%w: another cluster may have taken it over", err)
	}
	quiet := quietMin
	newest, err := point.Read(ctx, store, name.Key)
	if err == nil { // a damaged one must not stand in the way for good
		owned = slices.DeleteFunc(slices.Clone(newest.Image.Bucket.Sources), func(s meta.BucketSource) bool { return !s.Owned })
		if lag := s.lagMax(newest.Image); lag > 0 {
			quiet = 2 * min(lag, 24*time.Hour)
		}
	} else if !isDamage(err) {
		return nil, err
	}
	if until := name.Time.Time().Add(quiet); time.Now().Before(until) {
		return nil, fmt.Errorf("the cluster of folder %s has written a restore point at %s, and may still run: restore without "+
			"--take-over, and repeat the command with it once that cluster is gone, at %s or later",
			folder, formatTime(name.Time), formatTime(model.TimestampOf(until)))
	}
	return owned, nil
}

// takeOver lets this cluster delete in the folder that it was restored from, and in those that belonged to that cluster.
func (s *Service) takeOver(ctx context.Context, store objstore.Store) error {
	for {
		next := s.Relay.Image().Bucket
		if next.Sources[0].Owned {
			return nil
		}
		inherited, err := s.checkGone(ctx, store, next.Sources[0].ID)
		if err != nil {
			return err
		}
		next = s.Relay.Image().Bucket // restore points may have changed it meanwhile
		next.Generation, next.Sources = next.Generation+1, takenOver(next.Sources, inherited)
		if _, err := s.Submit(ctx, controller.UpdateBucket{Next: next}); err != nil {
			return err
		}
	}
}

// takenOver returns the sources after a take-over of the first. Those below another URL are not inherited: the first may be
// a copy of a bucket whose cluster still runs, and reads them.
func takenOver(sources, inherited []meta.BucketSource) []meta.BucketSource {
	next := slices.Clone(sources)
	for i, source := range next {
		next[i].Owned = i == 0 ||
			source.URL == next[0].URL && slices.ContainsFunc(inherited, func(o meta.BucketSource) bool { return o.ID == source.ID })
	}
	return next
}
