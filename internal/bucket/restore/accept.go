package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint"
	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/restorepoint/rules"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/printable"
)

// accept is `chronik cluster store accept`. It compares the configured store with the metadata, and then ends the
// folder's doubt, whereupon the nodes copy again what they have. Records are given up only after that, when all nodes
// are known to see this store. After a crash at any step it can be repeated.
func (s *Service) accept(ctx context.Context, j *job, q bucketjob.Accept) (*bucketjob.Accepted, error) {
	image, err := s.Relay.Newest(ctx)
	if err != nil {
		return nil, err
	}
	if image.Bucket.Restoring() {
		return nil, errors.New("the cluster is being restored: finish that first, or end it with chronik cluster restore --cancel")
	}
	if image.Bucket.ID == "" && len(image.Bucket.Sources) > 0 { // a restore has just ended, and the node is about to create its folder
		if _, err := s.Folder.ID(ctx); err != nil {
			return nil, err
		}
		image = s.Relay.Image()
	}
	behind := s.Folder.Reclaimable(ctx, false)
	if behind != nil && (!q.DiscardOtherPoints || !errors.Is(behind, tiering.ErrBehind)) {
		return nil, behind
	}
	var others []string
	if behind != nil {
		if others, err = s.laterPoints(ctx); err != nil {
			return nil, err
		}
	}
	c, err := s.compareStore(ctx, &j.progress, image, len(others) == 0)
	if err != nil {
		return nil, err
	}
	result := &c.result
	result.DryRun, result.Account = q.DryRun, shortened(bucketjob.AccountOf(result.Lost...))
	result.Lost = result.Lost[:min(len(result.Lost), findingsMax)]
	switch {
	case result.LostOffsets > 0 && len(c.denied) > 0:
		return nil, fmt.Errorf("%s\n%s", c.describeLost(), strings.Join(c.denied, "\n"))
	case result.LostOffsets > 0 && len(others) > 0:
		return nil, fmt.Errorf("%s\nThe later restore points may be the only way to them, so they cannot be discarded. On new nodes, run "+
			"`%s`; or give this cluster another store", c.describeLost(), printable.Command("chronik cluster restore --from %s --folder=%s", s.URL, result.Folder))
	case result.LostOffsets > 0 && !q.AllowLoss:
		return nil, fmt.Errorf("%s\nCopy the old store's objects here, or correct remote.storage.url. Only if they are gone for good, "+
			"add --allow-loss", c.describeLost())
	case behind != nil:
		result.Account.Add(kindFolder, result.Folder, "another cluster has left a later state there, which is deleted with its %d later "+
			"restore points and all records that only it has", len(others)).Uncounted()
	}
	if q.DryRun {
		return result, nil
	}
	j.changing.Store(true)
	j.progress.Set("accepting the store", 0, 0)
	err = s.Folder.Reclaim(ctx, behind != nil)
	if err == nil && len(others) > 0 { // so that no restore takes one for this cluster's
		if err := c.store.Delete(ctx, others); err != nil {
			result.Notes = append(result.Notes, fmt.Sprintf("Some of them stay until they expire: %s.", err))
		}
	}
	if err == nil && q.DiscardOtherPoints {
		if err := s.deleteOtherUploads(ctx, c); err != nil {
			result.Notes = append(result.Notes, fmt.Sprintf("Some of the other cluster's objects stay; run this command again: %s.", err))
		}
	}
	if err == nil {
		err = s.trimLost(ctx, c.trims)
	}
	if err == nil {
		err = s.recordMoves(ctx, c)
	}
	if err == nil {
		err = s.startRepairs(ctx, c.damaged)
	}
	if err != nil {
		return nil, err
	}
	for _, l := range result.Lost {
		s.Logger.Warn("The accepted store lacks records that no disk has", "lost", l.String())
	}
	s.Logger.Info("Accepted the object store", "url", s.URL, "incomplete_partitions", result.Incomplete)
	return result, nil
}

func (c *comparison) describeLost() string {
	lost := listed(c.result.Lost, "--allow-loss --dry-run", bucketjob.Loss.String)
	return fmt.Sprintf("%d offsets are on no disk, and cannot be read at %s:%s", c.result.LostOffsets, c.URL,
		strings.Join(append([]string{lost}, c.unreachable...), "\n"))
}

// trimLost raises log start offsets, so that consumers go on with what is left. No leader has to agree, since the new
// starts are not above the local starts.
func (s *Service) trimLost(ctx context.Context, starts map[partitionID]model.Offset) error {
	ctx, cancel := context.WithTimeout(ctx, startupWait)
	defer cancel()
	for {
		image := s.Relay.Image()
		byLeader := make(map[model.NodeID][]controller.LogStartChange)
		for id, start := range starts {
			if t := image.Topics.ByID(id.topic); t != nil && t.StartOf(id.partition) < start {
				p := &t.Partitions[id.partition]
				byLeader[p.Leader] = append(byLeader[p.Leader], controller.LogStartChange{
					Topic: t.ID, Partition: id.partition, LeaderEpoch: p.LeaderEpoch, Start: start,
				})
			}
		}
		if len(byLeader) == 0 {
			return nil
		}
		for leader, changes := range byLeader {
			if _, err := s.Submit(ctx, controller.AdvanceLogStarts{Node: leader, Changes: changes}); err != nil {
				return fmt.Errorf("delete the lost offsets: %w; run this command again", err)
			}
		}
	}
}

// startRepairs alerts the nodes, since some may not have noticed that the store has changed. A new generation makes the
// controller read its newest point again.
func (s *Service) startRepairs(ctx context.Context, damaged map[partitionID]tier.Damage) error {
	if err := s.Folder.Advance(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute) // the rest is left to the scrub
	defer cancel()
	for id, d := range damaged {
		s.tellLeader(ctx, id.topic, id.partition, []tier.Damage{d})
	}
	return nil
}

// recordMoves stops reading the moved folders at their old URLs.
func (s *Service) recordMoves(ctx context.Context, c *comparison) error {
	for _, source := range c.moved {
		if source.Owned { // at the new URL, the sweep could no longer tell that the take-over was elsewhere
			if err := restorepoint.ConfirmSource(ctx, c.store, s.URL, c.result.Folder, source); err != nil {
				return err
			}
		}
	}
	return s.updateSources(ctx, func(sources []meta.BucketSource) []meta.BucketSource { return movedTo(s.URL, sources, c.moved) })
}

func movedTo(url string, sources, moved []meta.BucketSource) []meta.BucketSource {
	next := slices.Clone(sources)
	for i := range next {
		if slices.Contains(moved, next[i]) {
			next[i].URL = url
		}
	}
	return next
}

// laterPoints returns the keys of the points that a copy of this cluster has written after this one's newest.
func (s *Service) laterPoints(ctx context.Context) (keys []string, _ error) {
	bucket := &s.Relay.Image().Bucket
	c, err := point.List(ctx, s.ownStore(), bucket.ID)
	for _, name := range c.Points {
		// A quorum recovery has skipped the generations of the points that it lacks.
		if own, ok := point.ParseKey(bucket.Newest.Key); name.Generation >= bucket.Generation || ok && name.Generation > own.Generation {
			keys = append(keys, name.Key)
		}
	}
	return keys, err
}

// deleteOtherUploads deletes the data objects and manifests that only a copy of this cluster can have written to its
// folder. The sweep would take them for uploads under way until their partitions have got as far, which may be never.
func (s *Service) deleteOtherUploads(ctx context.Context, c *comparison) error {
	suspects := make(map[string]rules.LogObject)
	flush := func() error {
		image, err := s.Relay.Newest(ctx) // after the listing, so no own uploader of these has had a newer image
		if err != nil {
			return err
		}
		var keys []string
		for key, o := range suspects {
			if rules.Ahead(image, o) {
				keys = append(keys, key)
			}
		}
		clear(suspects)
		if len(keys) == 0 {
			return nil
		}
		if err := s.Folder.Confirm(ctx); err != nil {
			return err
		}
		return c.store.Delete(ctx, keys)
	}
	for entry, err := range c.store.List(ctx, c.result.Folder+"/logs/") {
		if err != nil {
			return err
		}
		name, ok := tier.ParseKey(entry.Key)
		o := rules.LogObject{
			Topic: name.Topic, Partition: name.Partition, Generation: name.Generation, LeaderEpoch: name.LeaderEpoch, Index: name.Index,
		}
		_, damaged := c.damaged[partitionID{name.Topic, name.Partition}] // its repair may need them
		if ok && !damaged && rules.Ahead(s.Relay.Image(), o) {
			suspects[entry.Key] = o
		}
		if len(suspects) == objstore.PageKeys {
			if err := flush(); err != nil {
				return err
			}
		}
	}
	return flush()
}
