package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/retry"
)

// foldersNamedMax limits the number of folders that an error message lists.
const foldersNamedMax = 10

// sharedAdvice ends a sentence about a folder that two clusters have written to.
const sharedAdvice = "one of them on a copy or an old snapshot of the other's disks, so its latest restore points may be either's. " +
	"--list shows the points, and --at selects one from before the copy was started"

// candidate summarizes a cluster that could be restored, as of the restore point that a request selects.
type candidate struct {
	point.Name
	// tooYoung is set if all points are later than --at. Name is then the newest.
	tooYoung error
	// listedOnly is set if only the listing, which may be out of date, says that this point is the newest.
	listedOnly bool
	// shared is set if the folder records a conflict that has not been ended. Its points may then be a clone's.
	shared bool
	// unreadable is set if the point cannot be read. The remaining fields are then unknown.
	unreadable error
	clusterID  string
	topics     int // the number of user topics
	sources    []meta.BucketSource
}

// choosePoint selects the restore point that matches a request. The notes name what it has passed over. own is this
// cluster's folder, which is skipped.
func choosePoint(
	ctx context.Context, store objstore.Store, r bucketjob.Restore, own string,
) (_ point.Name, notes []string, err error) {
	clusters, err := clustersIn(ctx, store, r.Folder)
	if r.Folder == "" && isRefusal(err) {
		err = fmt.Errorf("%w. If only other data below the URL cannot be read, name the lost cluster's folder with --folder", err)
	}
	if err != nil {
		return point.Name{}, nil, err
	}
	var candidates []candidate
	var withoutPoints []string
	for _, c := range clusters {
		switch {
		case c.Folder == own:
		case len(c.Points) == 0 && c.Missing == nil:
			withoutPoints = append(withoutPoints, c.Folder)
		default:
			next := readCandidate(ctx, store, c, timeLimit(r))
			if next.unreadable != nil && !point.IsDamage(next.unreadable) {
				return point.Name{}, nil, fmt.Errorf("%w; try again, or choose another with --at or --folder", next.unreadable)
			}
			if next.shared, err = tiering.HasConflict(ctx, store, c.Folder, lastPoint(c).Generation); err != nil {
				return point.Name{}, nil, err
			}
			candidates = append(candidates, next)
		}
	}
	if len(candidates) == 0 {
		return point.Name{}, nil, fmt.Errorf("%s has no restore point of another cluster: give the lost cluster's remote.storage.url "+
			"exactly, and any folder with --folder", strings.TrimSuffix(r.From+"/"+r.Folder, "/"))
	}
	chosen, notes, err := choose(candidates)
	if err == nil && chosen.shared {
		if r.Folder == "" {
			return point.Name{}, nil, fmt.Errorf("two clusters have written to folder %s, %s. Confirm the choice with:\n  --folder=%[1]s  %[3]s",
				chosen.Folder, sharedAdvice, chosen.describe())
		}
		notes = append(notes, fmt.Sprintf("Folder %s was written by two clusters, %s.", chosen.Folder, sharedAdvice))
	}
	if chosen.listedOnly {
		notes = append(notes, fmt.Sprintf("%s is missing, damaged or outdated, so a later restore point may have been lost unnoticed.",
			point.NewestKey(chosen.Folder)))
	}
	return chosen.Name, appendNote(notes, "These folders were passed over, since they have no restore point", withoutPoints), err
}

func readCandidate(ctx context.Context, store objstore.Store, folder point.Cluster, at model.Timestamp) (c candidate) {
	if folder.Missing != nil {
		folder.Points = append(folder.Points, *folder.Missing)
	}
	newest := folder.Points[len(folder.Points)-1]
	c.Name, c.tooYoung = folder.At(at)
	if c.tooYoung != nil {
		c.Name = newest
	}
	c.listedOnly = c.Name == newest && folder.ClusterID == "" && folder.Missing == nil
	var p *point.Point
	p, c.unreadable = point.Read(ctx, store, c.Key)
	if c.unreadable != nil {
		return c
	}
	c.clusterID = p.Image.ClusterID
	c.sources = p.Image.Bucket.Sources
	for t := range p.Image.Topics.All() {
		if !t.Internal && t.Name != controller.AuditTopic {
			c.topics++
		}
	}
	return c
}

// choose selects the only cluster that the operator can mean, and names the others in notes. If there are several, it
// returns an error that lists them.
//
// A cluster that was restored from another does not hide it: it may be a rehearsal, or an attempt that went wrong. Only
// a take-over says that the other one is gone.
func choose(all []candidate) (_ candidate, notes []string, _ error) {
	left := all
	passOver := func(reason string, applies func(candidate) bool) {
		var rest []candidate
		var folders []string
		for _, c := range left {
			if applies(c) {
				folders = append(folders, c.Folder)
			} else {
				rest = append(rest, c)
			}
		}
		if len(rest) > 0 {
			left = rest
			notes = appendNote(notes, "These folders were passed over, since "+reason, folders)
		}
	}
	passOver("another cluster has taken them over", func(old candidate) bool {
		return slices.ContainsFunc(all, func(c candidate) bool { return c.tooYoung == nil && sourceIn(c.sources, old.Folder).Owned })
	})
	passOver("their clusters have no topics", func(c candidate) bool { return c.unreadable == nil && c.topics == 0 && !c.shared })
	passOver("their clusters were restored from this one, and have no point as early as --at", func(c candidate) bool {
		return c.tooYoung != nil &&
			slices.ContainsFunc(left, func(old candidate) bool { return old.tooYoung == nil && sourceIn(c.sources, old.Folder).ID != "" })
	})
	if len(left) == 1 {
		return left[0], notes, left[0].tooYoung
	}
	left = slices.SortedFunc(slices.Values(left), func(a, b candidate) int { return cmp.Compare(b.Time, a.Time) })
	var lines strings.Builder
	for _, c := range left[:min(len(left), foldersNamedMax)] {
		fmt.Fprintf(&lines, "\n  --folder=%s  %s", c.Folder, c.describe())
		if c.shared {
			lines.WriteString("; written by two clusters, " + sharedAdvice)
		}
	}
	if len(left) > foldersNamedMax {
		lines.WriteString("\n  --list shows the older ones")
	}
	return candidate{}, nil, fmt.Errorf("%d clusters have restore points there; choose one:%s", len(left), &lines)
}

// sourceIn returns a folder's entry among those that a cluster was restored from, or the zero value.
func sourceIn(sources []meta.BucketSource, folder string) meta.BucketSource {
	if i := slices.IndexFunc(sources, func(s meta.BucketSource) bool { return s.ID == folder }); i >= 0 {
		return sources[i]
	}
	return meta.BucketSource{}
}

func (c *candidate) describe() string {
	if c.unreadable != nil {
		return fmt.Sprintf("its restore point of %s %s", formatTime(c.Time), point.ProblemOf(c.unreadable))
	}
	text := fmt.Sprintf("cluster %.100s, %d topics, as of %s", c.clusterID, c.topics, formatTime(c.Time))
	if len(c.sources) > 0 {
		text += fmt.Sprintf(", restored from %.100s", c.sources[0].ID)
	}
	if c.tooYoung != nil {
		text += ", has no restore point as early as --at"
	}
	return text
}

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

// clustersIn lists the restore points of one folder, or of all folders if folder is "".
func clustersIn(ctx context.Context, store objstore.Store, folder string) ([]point.Cluster, error) {
	if folder == "" {
		return point.ListAll(ctx, store)
	}
	c, err := point.List(ctx, store, folder)
	return []point.Cluster{c}, err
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

// chain has the folders that a cluster restored from a point reads.
type chain struct {
	// sources has the point's folder, then the sources of the point's cluster.
	sources []meta.BucketSource
	// gone describes the sources whose URLs no longer exist, and denied those whose URLs refuse to be read.
	gone, denied []string
}

// chainOf locates the folders of p. If an older source also exists under url, that location is used, since the whole bucket
// may have been copied. It is also used for one whose URL is gone, so that its objects count as missing.
func (s *Service) chainOf(ctx context.Context, store objstore.Store, url string, p *point.Point) (chain, error) {
	c := chain{sources: []meta.BucketSource{{ID: p.Folder, URL: url}}}
	if len(p.Image.Bucket.Sources) == 0 {
		return c, nil
	}
	here, err := store.Folders(ctx, "")
	for _, older := range p.Image.Bucket.Sources {
		if slices.Contains(here, older.ID) {
			older.URL = url
		} else if gone, refusal := s.probeSource(ctx, older); gone {
			c.gone = append(c.gone, describeRefused(older, refusal)+" It is looked for at "+url+" instead.")
			older.URL = url
		} else if refusal != nil {
			c.denied = append(c.denied, describeDenied(older, refusal, url))
		}
		c.sources = append(c.sources, meta.BucketSource{ID: older.ID, URL: older.URL})
	}
	return c, err
}

// refusalPause is the time between the reads that confirm a refusal.
const refusalPause = 500 * time.Millisecond

// probeSource returns the error with which a source's URL keeps refusing to be read, or nil. gone is set only if the URL cannot
// be opened, or its bucket or directory does not exist. Any other refusal, such as denied access, says nothing about the records.
func (s *Service) probeSource(ctx context.Context, source meta.BucketSource) (gone bool, refusal error) {
	origin, err := s.Open(source.URL)
	if err != nil {
		return true, err
	}
	for reads := 1; ; reads++ {
		refused, ok := errors.AsType[*objstore.RefusedError](readMarker(ctx, origin, source.ID))
		if !ok {
			return false, nil
		}
		if reads == point.BadReadsMin || retry.Sleep(ctx, refusalPause) != nil {
			return refused.NoBucket || refused.NoDirectory, refused
		}
	}
}

func describeRefused(source meta.BucketSource, refusal error) string {
	return fmt.Sprintf("Folder %s of an earlier cluster cannot be read at %s: %s.", source.ID, source.URL, refusal)
}

// describeDenied adds the remedies. A folder that exists at url is not looked for elsewhere.
func describeDenied(source meta.BucketSource, refusal error, url string) string {
	return fmt.Sprintf("%s Its records may still be there, so none are given up. Get access, or copy the folder to %s. Only if it is "+
		"gone for good, put a file with any text at %s there.", describeRefused(source, refusal), url, tiering.MarkerKey(source.ID))
}
