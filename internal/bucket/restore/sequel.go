package restore

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// partitionsMax is more than a restore can give a topic. A key with a higher partition is not believed.
const partitionsMax = 1 << 16

// sequel is what a folder shows of its cluster after a restore point. Copying does not wait for points, so the manifests
// may have records that no point has.
type sequel struct {
	restore meta.Restore
	// last is the result of lastPoint. isLater is set if it is later than the restored point.
	last    point.Name
	isLater bool
	// restored and later, which is last, are nil if they cannot be read. unread counts the later points that cannot.
	restored, later *point.Point
	unread          int
	// secret decrypts their users.
	secret string
	// heldBack has the HeldBack of restored.
	heldBack map[partitionID]point.HeldBack
	// lag is the cluster's remote.storage.lag.max.ms.
	lag time.Duration
	// beyond has the partitions of which the folder has records that the restored point lacks.
	beyond map[model.TopicID]map[model.Partition]extent
	// saved is what the later points have.
	saved map[model.TopicID]*savedTopic
	// keptUntil says when a take-over lets these records go. deletes is set if the request deletes the points.
	keptUntil string
	deletes   bool
}

// savedTopic is what several points have of a topic: the offsets [starts[n], ends[n]) of each partition with records.
type savedTopic struct {
	name         string
	starts, ends map[model.Partition]model.Offset
}

// readPoints sums up what some points have, and counts those that are lost. Each is needed: a topic may be in only one.
func readPoints(ctx context.Context, store objstore.Store, names []point.Name) (saved map[model.TopicID]*savedTopic, unread int, _ error) {
	saved = make(map[model.TopicID]*savedTopic)
	var mu sync.Mutex
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(downloadsMax)
	for _, name := range names {
		group.Go(func() error {
			p, err := point.Read(ctx, store, name.Key)
			mu.Lock()
			defer mu.Unlock()
			if point.IsDamage(err) || isRefusal(err) {
				unread++
				return nil
			} else if err != nil {
				return err
			}
			for id, t := range partitionsOf(p.Image.Topics.Sorted()) {
				if saved[t.ID] == nil {
					saved[t.ID] = &savedTopic{t.Name, map[model.Partition]model.Offset{}, map[model.Partition]model.Offset{}}
				}
				s, n := saved[t.ID], id.partition
				if start, end := savedIn(p, t.ID, n); end > start {
					if first, ok := s.starts[n]; !ok || start < first {
						s.starts[n] = start
					}
					s.ends[n] = max(s.ends[n], end)
				}
			}
			return nil
		})
	}
	err := group.Wait()
	return saved, unread, err
}

// extent is the end and the greatest timestamp of some records. The timestamp is 0 if it is unknown.
type extent struct {
	end    model.Offset
	newest model.Timestamp
}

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

// readSequel reads the folder of a restore's point. The points come last, so that the newest manifests of a cluster that
// still runs are not mistaken for a sign that it writes no points.
func (s *Service) readSequel(ctx context.Context, store objstore.Store, restore meta.Restore) (q *sequel, err error) {
	q = &sequel{restore: restore, heldBack: make(map[partitionID]point.HeldBack), beyond: make(map[model.TopicID]map[model.Partition]extent)}
	q.secret = s.Secret
	name, _ := point.ParseKey(restore.Point.Key)
	if q.restored, err = point.Read(ctx, store, name.Key); err == nil {
		q.lag = s.lagMax(q.restored.Image)
		for _, h := range q.restored.HeldBack {
			q.heldBack[partitionID{h.Topic, h.Partition}] = h
		}
		if err := q.readManifests(ctx, store); err != nil {
			return nil, fmt.Errorf("look for records after the restore point: %w", err)
		}
	} else if !point.IsDamage(err) {
		return nil, err
	}
	c, err := point.List(ctx, store, name.Folder)
	if err != nil && !point.IsDamage(err) {
		return nil, err
	}
	q.last = lastPoint(c)
	q.isLater = q.last.Generation > name.Generation // not by time: a clock may have gone back
	if !q.isLater || q.restored == nil {
		return q, nil
	}
	if q.later, err = point.Read(ctx, store, q.last.Key); err != nil && !point.IsDamage(err) {
		return nil, err
	}
	if c.Missing != nil {
		c.Points = append(c.Points, *c.Missing)
	}
	q.saved, q.unread, err = readPoints(ctx, store, slices.DeleteFunc(c.Points, func(n point.Name) bool { return n.Generation <= name.Generation }))
	for id, t := range q.saved {
		for n, end := range t.ends {
			if end > q.restoredEnd(id, n) {
				q.add(id, n, extent{end: end})
			}
		}
	}
	return q, err
}

// readManifests reads each partition's latest root, if that was written after the restored point.
func (q *sequel) readManifests(ctx context.Context, store objstore.Store) error {
	image, roots := q.restored.Image, make(map[partitionID]string)
	for entry, err := range store.List(ctx, q.restored.Folder+"/logs/") {
		if err != nil {
			return err
		}
		name, ok := tier.ParseKey(entry.Key)
		if !ok || !tier.IsRoot(entry.Key) || name.Partition >= partitionsMax {
			continue
		}
		later := name.Index > image.Index // otherwise the topic was deleted before the point
		if t := image.Topics.ByID(name.Topic); t != nil {
			later = name.Generation > t.RemoteOf(name.Partition).Generation
		}
		id := partitionID{name.Topic, name.Partition}
		if latest, _ := tier.ParseKey(roots[id]); later && name.Generation >= latest.Generation && name.LeaderEpoch >= latest.LeaderEpoch {
			roots[id] = entry.Key
		}
	}
	var mu sync.Mutex
	reader := tier.New(tier.Options{Store: store})
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(checksMax)
	for id, key := range roots {
		group.Go(func() error {
			from := q.restoredEnd(id.topic, id.partition)
			end, newest, err := reader.After(ctx, key, from)
			if unknown := point.IsDamage(err) || isRefusal(err); !unknown && end == from {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			q.add(id.topic, id.partition, extent{end, newest})
			return nil
		})
	}
	return group.Wait()
}

func (q *sequel) add(topic model.TopicID, n model.Partition, e extent) {
	if q.beyond[topic] == nil {
		q.beyond[topic] = make(map[model.Partition]extent)
	}
	known := q.beyond[topic][n]
	q.beyond[topic][n] = extent{max(known.end, e.end), max(known.newest, e.newest)}
}

// lastWrite returns the greatest timestamp beyond the restored point that is not in the future, or 0.
func (q *sequel) lastWrite(now time.Time) (last model.Timestamp) {
	for _, partitions := range q.beyond {
		for _, e := range partitions {
			if e.newest <= model.TimestampOf(now) {
				last = max(last, e.newest)
			}
		}
	}
	return last
}

func (q *sequel) restoredEnd(topic model.TopicID, n model.Partition) model.Offset {
	_, end := savedIn(q.restored, topic, n)
	return end
}

// savedIn returns the offsets whose records a point has of a partition. They begin at the log start offset.
func savedIn(p *point.Point, topic model.TopicID, n model.Partition) (start, end model.Offset) {
	t := p.Image.Topics.ByID(topic)
	if t == nil || int(n) >= len(t.Partitions) {
		return 0, 0
	}
	l := planLog(p, t, n)
	return t.StartOf(n), t.StartOf(n) + l.end - l.start
}
