package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/restorepoint/rules"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/jobs"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// comparison finds out what the configured store lacks of the remote logs. It changes nothing.
type comparison struct {
	*Service
	store   objstore.Store
	storeOf func(key string) objstore.Store
	// here reads only the configured store. anywhere also reads at the sources' URLs, and is nil if there are no others.
	here, anywhere *tier.Bucket
	folders        []string
	// rebuilds is set if a manifest that can be rebuilt is no loss. It is not if later restore points would be discarded:
	// a missing manifest then suggests old disks, for which a restore gets more back.
	rebuilds bool
	// reachable lists the sources that can be read at another URL. unreachable describes those that are gone there, and
	// denied those that may still have their records.
	reachable           []meta.BucketSource
	unreachable, denied []string

	mu     sync.Mutex
	result bucketjob.Accepted
	// trims has the new log starts of the partitions whose first records are lost.
	trims map[partitionID]model.Offset
	// damaged has the offsets of each incomplete partition, from its first damage to its last.
	damaged map[partitionID]tier.Damage
	// elsewhere counts the partitions that need objects at a source's URL.
	elsewhere int
	// moved lists the sources whose URLs are no longer needed.
	moved []meta.BucketSource
}

func (s *Service) compareStore(ctx context.Context, progress *jobs.Tracker, image *meta.Image, rebuilds bool) (*comparison, error) {
	c := &comparison{
		Service: s, store: s.ownStore(), rebuilds: rebuilds, folders: image.Bucket.Folders(), trims: make(map[partitionID]model.Offset),
		damaged: make(map[partitionID]tier.Damage),
		result:  bucketjob.Accepted{URL: s.URL, Folder: image.Bucket.ID, Lost: []bucketjob.Loss{}, Notes: []string{}},
	}
	for _, source := range image.Bucket.Sources {
		if source.URL == s.URL {
			continue
		}
		if err := c.addSource(ctx, source); err != nil {
			return nil, err
		}
	}
	c.storeOf = s.route(c.reachable, outageMax)
	c.here = tier.New(tier.Options{Store: c.store})
	if len(c.reachable) > 0 {
		c.anywhere = logReader(c.storeOf)
	}
	if err := c.compareLogs(ctx, progress, image); err != nil {
		return nil, err
	}
	return c, c.describeSources(ctx)
}

// addSource finds out whether a source at another URL can be read there. Access to an old bucket is often withdrawn after
// a move, so a denial is no obstacle once the folder has been copied here.
func (c *comparison) addSource(ctx context.Context, source meta.BucketSource) error {
	gone, refusal := c.probeSource(ctx, source)
	if refusal == nil {
		c.reachable = append(c.reachable, source)
		return nil
	}
	if !gone {
		if err := readMarker(ctx, c.store, source.ID); point.IsDamage(err) {
			c.denied = append(c.denied, describeDenied(source, refusal, c.URL))
			return nil
		} else if err != nil {
			return err
		}
	}
	c.moved = append(c.moved, source)
	c.unreachable = append(c.unreachable, describeRefused(source, refusal))
	return nil
}

// hasOriginal reports whether an object is also at a source's URL. Its copy is read in full before that URL is given up.
func (c *comparison) hasOriginal(o tier.Object) bool {
	return slices.ContainsFunc(c.reachable, func(s meta.BucketSource) bool { return s.ID == folderOf(o.Key) })
}

func readMarker(ctx context.Context, store objstore.Store, folder string) error {
	return store.Get(ctx, tiering.MarkerKey(folder), 0, make([]byte, 1))
}

// describeSources adds the sources that have been copied here to moved, and notes which URLs are still needed.
func (c *comparison) describeSources(ctx context.Context) error {
	notes := &c.result.Notes
	*notes = append(*notes, c.denied...)
	for _, source := range c.reachable {
		switch err := readMarker(ctx, c.store, source.ID); {
		case err != nil && !point.IsDamage(err):
			return err
		case err == nil && c.elsewhere == 0:
			c.moved = append(c.moved, source)
		default:
			*notes = append(*notes, fmt.Sprintf("Keep folder %s at %s: this cluster still reads it there. To end that, copy all of it "+
				"to %s, and run this command again.", source.ID, source.URL, c.URL))
		}
	}
	for _, source := range c.moved {
		*notes = append(*notes, fmt.Sprintf("This cluster no longer needs folder %s at %s.", source.ID, source.URL))
	}
	return nil
}

func (c *comparison) compareLogs(ctx context.Context, progress *jobs.Tracker, image *meta.Image) error {
	topics := heldTopics(image)
	var objects int64
	for id, t := range partitionsOf(topics) {
		objects += t.RemoteOf(id.partition).Objects
	}
	progress.Set("checking objects", 0, objects)
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(logsAtOnce)
	for id := range partitionsOf(topics) {
		group.Go(func() error { return c.compareLog(ctx, progress, id.topic, id.partition) })
	}
	err := group.Wait()
	slices.SortFunc(c.result.Lost, compareLosses)
	return err
}

// compareLog checks a partition's remote log. Damage counts only if the log has not been replaced and swept meanwhile.
func (c *comparison) compareLog(ctx context.Context, progress *jobs.Tracker, id model.TopicID, n model.Partition) error {
	var before []tier.Damage
	for range roundsMax {
		t := rules.TopicOf(c.Relay.Image(), id)
		if t == nil || !t.RemoteOf(n).Exists() {
			return nil
		}
		log := t.RemoteOf(n)
		lacking, err := c.here.Check(ctx, log, tier.Check{From: t.StartOf(n), To: log.End, Suspect: c.hasOriginal, Checked: func() { progress.Add(1) }})
		damage := lacking
		if err == nil && len(lacking) > 0 && c.anywhere != nil {
			damage, err = c.anywhere.Check(ctx, log, tier.Check{From: t.StartOf(n), To: log.End, Suspect: hasDamagedCopy(lacking)})
		}
		if err != nil {
			return err
		}
		if now := rules.TopicOf(c.Relay.Image(), id); slices.Equal(lacking, before) || now != nil && now.RemoteOf(n).Manifest == log.Manifest {
			return c.add(ctx, t, n, damage, lacking)
		}
		before = lacking
	}
	return errors.New("the nodes are repairing the store; run this command again")
}

// hasDamagedCopy selects the objects that are lacking although they exist.
func hasDamagedCopy(lacking []tier.Damage) func(tier.Object) bool {
	keys := make(map[string]bool)
	for _, d := range lacking {
		keys[d.Key] = d.Problem != tier.ProblemOf(objstore.ErrNotFound)
	}
	return func(o tier.Object) bool { return keys[o.Key] }
}

// add records a partition's damage. lacking is its damage without the sources' URLs.
func (c *comparison) add(ctx context.Context, t *meta.Topic, n model.Partition, damage, lacking []tier.Damage) error {
	lost, start, err := c.lostOf(ctx, t, n, damage)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Equal(lacking, damage) {
		if c.elsewhere < lossesNamedMax {
			c.result.Notes = append(c.result.Notes, fmt.Sprintf("At %s, %s.", c.URL, lacking[0]))
		}
		c.elsewhere++
	}
	if len(damage) == 0 {
		c.result.Intact++
		return err
	}
	c.result.Incomplete++
	c.damaged[partitionID{t.ID, n}] = tier.Damage{Start: damage[0].Start, End: damage[len(damage)-1].End}
	c.trims[partitionID{t.ID, n}] = start
	c.result.Lost = append(c.result.Lost, lost...)
	for _, loss := range lost {
		c.result.LostOffsets += loss.End - loss.From
	}
	return err
}

// afterRebuild returns the damage below the local start that is left once the leader has rebuilt the lost manifests.
func (c *comparison) afterRebuild(ctx context.Context, t *meta.Topic, n model.Partition, damage []tier.Damage) ([]tier.Damage, error) {
	log := t.RemoteOf(n)
	if !c.rebuilds || !slices.ContainsFunc(damage, func(d tier.Damage) bool { return d.Manifest && d.Start < log.LocalStart }) {
		return damage, nil
	}
	check := tier.Check{From: t.StartOf(n), To: log.LocalStart, Suspect: hasDamagedCopy(damage)}
	found, err := cmp.Or(c.anywhere, c.here).Examine(ctx, log, c.folders, check)
	return found.Lost, err
}

// lostOf returns the damage below the local start, and the first offset that may still be read. The records of a lost
// manifest may be, for as long as the partition has data objects: a listing may be out of date.
func (c *comparison) lostOf(
	ctx context.Context, t *meta.Topic, n model.Partition, damage []tier.Damage,
) (lost []bucketjob.Loss, start model.Offset, err error) {
	if damage, err = c.afterRebuild(ctx, t, n, damage); err != nil {
		return nil, 0, err
	}
	start = t.StartOf(n)
	for _, d := range damage {
		d.End = min(d.End, t.RemoteOf(n).LocalStart)
		if d.Start >= d.End {
			break
		}
		if last := len(lost) - 1; last >= 0 && lost[last].End == int64(d.Start) {
			lost[last].End = int64(d.End)
		} else {
			lost = append(lost, bucketjob.Loss{
				Topic: t.Name, Partition: int32(n), From: int64(d.Start), End: int64(d.End), Key: d.Key, Problem: d.Problem,
			})
		}
		keep := d.Start > start
		if !keep && (d.Manifest || d.Unlisted()) {
			if keep, err = c.hasData(ctx, t.ID, n); err != nil {
				return nil, 0, err
			}
		}
		if !keep {
			start = d.End
		}
	}
	return lost, start, nil
}

func (c *comparison) hasData(ctx context.Context, topic model.TopicID, n model.Partition) (bool, error) {
	for _, folder := range c.folders {
		for entry, err := range c.storeOf(folder).List(ctx, fmt.Sprintf("%s/logs/%s/%d/", folder, topic, n)) {
			if err != nil || strings.HasSuffix(entry.Key, ".data") {
				return true, err
			}
		}
	}
	return false, nil
}
