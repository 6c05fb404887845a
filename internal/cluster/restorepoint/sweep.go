package restorepoint

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/cluster/restorepoint/rules"
	"github.com/chronik/chronik/internal/cluster/tiering"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// groupKeysMax is how many keys of a partition are compared with its manifest at a time. They take about 4 MB. The manifest
// of a partition with more objects is read several times.
const groupKeysMax = 16 << 10

// sweep is one garbage collection pass over the cluster's folders. It deletes the objects that neither the horizon nor
// any later metadata image can need (see package rules). Objects with unrecognized keys are kept.
type sweep struct {
	// store is the one at remote.storage.url. Nothing is deleted anywhere else.
	store   objstore.Store
	bucket  *tier.Bucket
	horizon *meta.Image
	// oldest is the oldest kept restore point, whose image is the horizon. It is nil if the cluster has no points.
	oldest *point.Point
	// confirm must succeed before each request that deletes in a folder.
	confirm func(ctx context.Context, folder string) error
	// fence, if not nil, must succeed before the first deletion; see sweeper.fence.
	fence func(context.Context) error
	// needed collects the digests of the groups of keys that contain no garbage, and neededBefore is the same set from
	// the previous sweep. If a group's digest is unchanged, its manifest is not read again.
	needed, neededBefore map[groupDigest]bool
	deleted              func(objects, bytes int64) // called after each deletion, for the statistics

	folder string // the folder that is being swept
	// toDelete collects the objects for the next delete request.
	toDelete []objstore.Entry
	// manifestErr is the first error in reading a manifest. The sweep skips that partition and continues.
	manifestErr error
	// incomplete is set if a partition was skipped because its manifest could only be rebuilt in part.
	incomplete error
	// refused counts the objects that the store has refused to delete, and refusal is the first such error.
	refused int
	refusal error
}

// errKept ends a sweep that has deleted all that it can. To repeat it before the next interval would not help.
var errKept = errors.New("objects stay in the store")

// groupDigest is a hash of a manifest's key and of a group of keys that were listed for the same partition.
type groupDigest [16]byte

// run sweeps each folder.
func (s *sweep) run(ctx context.Context, folders []string) error {
	var errs []error
	for _, s.folder = range folders {
		if err := s.sweepFolder(ctx); err != nil {
			errs = append(errs, fmt.Errorf("sweep %s: %w", s.folder, err))
		}
	}
	errs = append(errs, s.manifestErr, s.incomplete)
	if s.refused > 0 {
		errs = append(errs, fmt.Errorf("%d %w: %w", s.refused, errKept, s.refusal))
	}
	return cmp.Or(errs...)
}

// sweepFolder deletes points first, so that a restore cannot choose a point whose objects are being deleted. Tails name
// nothing, so the logs are swept even if deleting tails fails.
func (s *sweep) sweepFolder(ctx context.Context) error {
	s.toDelete = nil
	if err := s.sweepRounds(ctx, point.PointsPrefix(s.folder)); err != nil {
		return err
	}
	tailsErr := s.sweepRounds(ctx, point.TailsPrefix(s.folder))
	s.toDelete = nil
	if err := cmp.Or(tailsErr, s.sweepLogs(ctx)); err != nil {
		return err
	}
	return s.sweepNotes(ctx)
}

// sweepRounds deletes the points or tail objects under prefix that neither the oldest kept point nor a later point needs.
func (s *sweep) sweepRounds(ctx context.Context, prefix string) error {
	kept := make(map[string]bool)
	hasPoints := s.oldest != nil && s.oldest.Folder == s.folder
	if hasPoints {
		kept[s.oldest.Key] = true
		for _, t := range s.oldest.Tails {
			kept[t.Key] = true
		}
	}
	// If the folder keeps no points, the object that refers to its newest point is deleted with them.
	deleteNewest := !hasPoints && prefix == point.PointsPrefix(s.folder)
	for entry, err := range s.store.List(ctx, prefix) {
		if err != nil {
			return err
		}
		name, ok := point.ParseKey(entry.Key)
		if !ok || kept[entry.Key] || !rules.RoundSettled(s.horizon, name.Folder, name.Generation) {
			continue
		}
		if deleteNewest {
			s.toDelete = append(s.toDelete, objstore.Entry{Key: point.NewestKey(s.folder)})
			deleteNewest = false
		}
		if err := s.delete(ctx, entry); err != nil {
			return err
		}
	}
	return s.flush(ctx)
}

// sweepLogs deletes the data objects and manifests that can no longer be committed, and that the horizon's manifests do
// not refer to. A partition's keys are adjacent in the listing, so they are processed in groups.
func (s *sweep) sweepLogs(ctx context.Context) error {
	var group []objstore.Entry
	var first rules.LogObject
	for entry, err := range s.store.List(ctx, s.folder+"/logs/") {
		if err != nil {
			return err
		}
		name, ok := tier.ParseKey(entry.Key)
		o := rules.LogObject{
			Folder: name.Bucket, Topic: name.Topic, Partition: name.Partition,
			Generation: name.Generation, LeaderEpoch: name.LeaderEpoch, Index: name.Index,
		}
		if !ok || !rules.Settled(s.horizon, o) {
			continue
		}
		if o.Topic != first.Topic || o.Partition != first.Partition || len(group) == groupKeysMax {
			if err := s.sweepGroup(ctx, rules.RemoteLog(s.horizon, first), group); err != nil {
				return err
			}
			group = group[:0]
			first = o
		}
		group = append(group, entry)
	}
	if err := s.sweepGroup(ctx, rules.RemoteLog(s.horizon, first), group); err != nil {
		return err
	}
	return s.flush(ctx)
}

// sweepNotes deletes the notes of damage that no leader will look at again.
func (s *sweep) sweepNotes(ctx context.Context) error {
	for entry, err := range s.store.List(ctx, tiering.NotesPrefix(s.folder)) {
		if err != nil {
			return err
		}
		n, ok := tiering.ParseNote(entry.Key)
		if !ok || !rules.NoteObsolete(s.horizon, rules.LogObject{Folder: n.Folder, Topic: n.Topic, Partition: n.Partition, Index: n.Index}) {
			continue
		}
		if err := s.delete(ctx, entry); err != nil {
			return err
		}
	}
	return s.flush(ctx)
}

// sweepGroup deletes the objects in group that the remote log does not refer to. All objects in group must belong to
// the log's partition, and must satisfy rules.Settled.
func (s *sweep) sweepGroup(ctx context.Context, log *model.RemoteLog, group []objstore.Entry) error {
	if len(group) == 0 || !log.Exists() {
		return s.delete(ctx, group...)
	}
	if digest := digestGroup(log, group); s.neededBefore[digest] {
		s.needed[digest] = true
		return nil
	}
	unreferenced := make(map[string]bool, len(group))
	for _, entry := range group {
		unreferenced[entry.Key] = true
	}
	for key, err := range s.bucket.Keys(ctx, log) {
		if err != nil {
			if errors.Is(err, tier.ErrIncomplete) {
				s.incomplete = fmt.Errorf("a partition's %w until its loss is accepted; see `chronik cluster verify`: %w", errKept, err)
				return nil
			}
			s.manifestErr = cmp.Or(s.manifestErr, fmt.Errorf("read a manifest: %w", err))
			return ctx.Err()
		}
		delete(unreferenced, key)
		if len(unreferenced) == 0 {
			break
		}
	}
	for _, entry := range group {
		if !unreferenced[entry.Key] {
			continue
		}
		if err := s.delete(ctx, entry); err != nil {
			return err
		}
	}
	s.needed[digestGroup(log, slices.DeleteFunc(group, func(e objstore.Entry) bool { return unreferenced[e.Key] }))] = true
	return nil
}

func digestGroup(log *model.RemoteLog, group []objstore.Entry) groupDigest {
	h := sha256.New()
	h.Write([]byte(log.Manifest))
	for _, entry := range group {
		h.Write([]byte(entry.Key))
	}
	return groupDigest(h.Sum(nil))
}

// delete queues objects for deletion, and flushes the queue once it fills a request.
func (s *sweep) delete(ctx context.Context, entries ...objstore.Entry) error {
	s.toDelete = append(s.toDelete, entries...)
	if len(s.toDelete) < objstore.PageKeys {
		return nil
	}
	return s.flush(ctx)
}

// flush deletes the queued objects. Those that the store refuses to delete are left for the next sweep.
func (s *sweep) flush(ctx context.Context) error {
	if len(s.toDelete) == 0 {
		return nil
	}
	if err := s.confirm(ctx, s.folder); err != nil {
		return err
	}
	if s.fence != nil {
		if err := s.fence(ctx); err != nil {
			return err
		}
		s.fence = nil
	}
	keys := make([]string, len(s.toDelete))
	sizes := make(map[string]int64, len(keys))
	for i, entry := range s.toDelete {
		keys[i] = entry.Key
		sizes[entry.Key] = entry.Size
	}
	err := s.store.Delete(ctx, keys)
	if kept, ok := errors.AsType[*objstore.UndeletedError](err); ok {
		s.refused += len(kept.Keys)
		s.refusal = cmp.Or(s.refusal, fmt.Errorf("it does not delete %s: %w", kept.Keys[0], kept.Cause))
		for _, key := range kept.Keys {
			delete(sizes, key)
		}
	} else if err != nil {
		return err
	}
	bytes := int64(0)
	for _, size := range sizes {
		bytes += size
	}
	s.deleted(int64(len(sizes)), bytes)
	s.toDelete = s.toDelete[:0]
	return nil
}
