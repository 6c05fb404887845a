package restorepoint

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/restorepoint/rules"
	"github.com/chronik/chronik/internal/bucket/tiering"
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
	// stall, if not nil, is a later state than that of the only kept point; see sweepStalled. claim is the fence for that.
	stall *stall
	claim func(context.Context) error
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

// groupDigest is a hash of manifests' keys, of a log start, and of a group of keys that were listed for the same partition.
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
	if err := cmp.Or(tailsErr, s.sweepLogs(ctx, s.horizon, nil)); err != nil {
		return err
	}
	if err := s.sweepNotes(ctx); err != nil || s.stall == nil {
		return err
	}
	return s.sweepStalled(ctx)
}

// sweepListed deletes the objects under prefix that are garbage.
func (s *sweep) sweepListed(ctx context.Context, prefix string, isGarbage func(key string) bool) error {
	for entry, err := range s.store.List(ctx, prefix) {
		if err == nil && isGarbage(entry.Key) {
			err = s.delete(ctx, entry)
		}
		if err != nil {
			return err
		}
	}
	return s.flush(ctx)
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
	return s.sweepListed(ctx, prefix, func(key string) bool {
		name, ok := point.ParseKey(key)
		garbage := ok && !kept[key] && rules.RoundSettled(s.horizon, name.Folder, name.Generation)
		if garbage && deleteNewest {
			s.toDelete = append(s.toDelete, objstore.Entry{Key: point.NewestKey(s.folder)})
			deleteNewest = false
		}
		return garbage
	})
}

// sweepLogs deletes the data objects and manifests that can no longer be committed after an image, and that its remote logs
// do not need. If an earlier image is given, all manifests stay, and so do its objects with records that are not deleted
// since. A partition's keys are adjacent in the listing, so they are processed in groups.
func (s *sweep) sweepLogs(ctx context.Context, image, earlier *meta.Image) error {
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
		if !ok || !rules.Settled(image, o) || earlier != nil && !strings.HasSuffix(entry.Key, ".data") {
			continue
		}
		if o.Topic != first.Topic || o.Partition != first.Partition || len(group) == groupKeysMax {
			if err := s.sweepGroup(ctx, image, earlier, first, group); err != nil {
				return err
			}
			group = group[:0]
			first = o
		}
		group = append(group, entry)
	}
	if err := s.sweepGroup(ctx, image, earlier, first, group); err != nil {
		return err
	}
	return s.flush(ctx)
}

// sweepNotes deletes the notes of damage that no leader will look at again.
func (s *sweep) sweepNotes(ctx context.Context) error {
	return s.sweepListed(ctx, tiering.NotesPrefix(s.folder), func(key string) bool {
		n, ok := tiering.ParseNote(key)
		return ok && rules.NoteObsolete(s.horizon, rules.LogObject{Folder: n.Folder, Topic: n.Topic, Partition: n.Partition, Index: n.Index})
	})
}

// sweepGroup is sweepLogs for some settled objects, which are all of the partition of first.
func (s *sweep) sweepGroup(ctx context.Context, image, earlier *meta.Image, first rules.LogObject, group []objstore.Entry) error {
	logs := []*model.RemoteLog{rules.RemoteLog(image, first)}
	topic := rules.TopicOf(image, first.Topic)
	if earlier != nil && topic != nil { // a remote log may have been dropped although its records are not deleted
		logs = append(logs, rules.RemoteLog(earlier, first))
	}
	if len(group) == 0 || !slices.ContainsFunc(logs, (*model.RemoteLog).Exists) {
		return s.delete(ctx, group...)
	}
	// A manifest still lists objects below the log start if the store is too full for a new one.
	start := topic.StartOf(first.Partition)
	if digest := digestGroup(logs, start, group); s.neededBefore[digest] {
		s.needed[digest] = true
		return nil
	}
	unreferenced := make(map[string]bool, len(group))
	for _, entry := range group {
		unreferenced[entry.Key] = true
	}
	for _, log := range logs {
		for key, err := range s.bucket.KeysFrom(ctx, log, start) {
			if errors.Is(err, tier.ErrIncomplete) {
				s.incomplete = fmt.Errorf("a partition's %w until its loss is accepted; see `chronik cluster verify`: %w", errKept, err)
				return nil
			}
			if err != nil {
				s.manifestErr = cmp.Or(s.manifestErr, fmt.Errorf("read a manifest: %w", err))
				return ctx.Err()
			}
			delete(unreferenced, key)
			if len(unreferenced) == 0 {
				break
			}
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
	s.needed[digestGroup(logs, start, slices.DeleteFunc(group, func(e objstore.Entry) bool { return unreferenced[e.Key] }))] = true
	return nil
}

func digestGroup(logs []*model.RemoteLog, start model.Offset, group []objstore.Entry) groupDigest {
	h := sha256.New()
	for _, log := range logs {
		h.Write(fmt.Append(nil, log.Manifest, start))
	}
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

// The newest point expires only when another follows, and a full store takes none. So once rounds have failed for a whole
// remote.restore.retention.ms, the sweep deletes the records that were deleted that long ago, although the point names
// them. The point stays, with its manifests and all other records.

// stall is the state after a failed round. Any later point has this image or a newer one, and no older tail objects than these.
type stall struct {
	at    time.Time
	image *meta.Image
	tails []point.Tail
}

// noteOutcome takes the result of a round that began at a time, and updates Service.stall.
func (w *pointWriter) noteOutcome(sched schedule, began time.Time, err error) {
	if err == nil {
		w.failingSince, w.stalls = time.Time{}, nil
		w.stall.Store(nil)
		return
	}
	if w.failingSince.IsZero() {
		w.failingSince = began
	}
	wait := max(sched.RestoreRetention, sched.LagMax, 2*sched.grace())
	if n := len(w.stalls); n == 0 || time.Since(w.stalls[n-1].at) >= wait/rules.ExpirySteps {
		next := &stall{at: time.Now(), image: w.Relay.Image()}
		if w.inventory != nil {
			next.tails = w.inventory.TailsOf(nil)
		}
		w.stalls = append(w.stalls, next)
	}
	for ; len(w.stalls) > 1 && time.Since(w.stalls[0].at) >= wait; w.stalls = w.stalls[1:] {
		if w.stall.Swap(w.stalls[0]) == nil {
			w.Logger.Warn("No restore point could be written for remote.restore.retention.ms, so the sweep also removes deleted records " +
				"that the newest one has; a restore of that point may need --skip-damaged")
		}
	}
}

// sweepStalled deletes the tail and data objects whose records were all deleted in the image of s.stall.
func (s *sweep) sweepStalled(ctx context.Context) error {
	image, kept := s.stall.image, make(map[string]bool)
	s.fence = s.claim
	defer func() { s.fence = nil }()
	for _, t := range append(s.oldest.TailsOf(func(id model.TopicID, n model.Partition) bool {
		t := rules.TopicOf(image, id)
		return t != nil && t.StartOf(n) < s.oldest.Partitions[id][n].Uploaded()
	}), s.stall.tails...) {
		kept[t.Key] = true
	}
	err := s.sweepListed(ctx, point.TailsPrefix(s.folder), func(key string) bool {
		name, ok := point.ParseKey(key)
		return ok && !kept[key] && name.Time < model.TimestampOf(s.stall.at)
	})
	if err != nil {
		return err
	}
	return s.sweepLogs(ctx, image, s.horizon)
}
