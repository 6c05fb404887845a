package restorepoint

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/cluster/restorepoint/rules"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// groupKeysMax is how many keys of a partition are compared with its manifest at a time. They take about 4 MB. The manifest
// of a partition with more objects is read several times.
const groupKeysMax = 16 << 10

// sweep is one pass over the folders. It deletes what the rules allow for one horizon, and leaves all that it does not
// understand.
type sweep struct {
	store   func(folder string) objstore.Store
	bucket  *tier.Bucket
	horizon *meta.Image
	// oldest is the point that the horizon is of, or nil. fence, if not nil, has to succeed before anything is deleted.
	oldest *point.Point
	fence  func(context.Context) error
	// needed collects the groups of keys that their manifests name whole, and earlier has those of the last sweep. A partition
	// in which nothing has changed is recognized by that, and costs no request but its share of the listing.
	needed, earlier map[groupDigest]bool
	deleted         func(objects, bytes int64)

	folder string
	// doomed has the objects of folder that are to be deleted.
	doomed []objstore.Entry
	// unread is why a manifest could not be read. The sweep goes on with the other partitions.
	unread error
}

type groupDigest [16]byte

// run sweeps each folder. Points go first, so that no restore chooses one whose objects are going.
func (s *sweep) run(ctx context.Context) error {
	var errs []error
	for _, s.folder = range rules.Folders(s.horizon) {
		s.doomed = nil
		err := s.sweepRounds(ctx, point.PointsPrefix(s.folder))
		if err == nil {
			err = s.sweepRounds(ctx, point.TailsPrefix(s.folder))
		}
		if err == nil {
			err = s.sweepLogs(ctx)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("sweep %s: %w", s.folder, err))
		}
	}
	return cmp.Or(cmp.Or(errs...), s.unread)
}

// sweepRounds deletes the points or the tail objects that are not the oldest point's, and no later one's.
func (s *sweep) sweepRounds(ctx context.Context, prefix string) error {
	kept := make(map[string]bool)
	hasPoints := s.oldest != nil && s.oldest.Folder == s.folder
	if hasPoints {
		kept[s.oldest.Key] = true
		for _, t := range s.oldest.Tails {
			kept[t.Key] = true
		}
	}
	newestGoes := !hasPoints && prefix == point.PointsPrefix(s.folder)
	for entry, err := range s.store(s.folder).List(ctx, prefix) {
		if err != nil {
			return err
		}
		name, ok := point.ParseKey(entry.Key)
		if !ok || kept[entry.Key] || !rules.RoundSettled(s.horizon, name.Folder, name.Generation) {
			continue
		}
		if newestGoes {
			s.doomed, newestGoes = append(s.doomed, objstore.Entry{Key: point.NewestKey(s.folder)}), false
		}
		if err := s.delete(ctx, entry); err != nil {
			return err
		}
	}
	return s.flush(ctx)
}

// sweepLogs deletes the settled objects of remote logs that the horizon's manifests do not name. A listing has the keys of
// a partition together.
func (s *sweep) sweepLogs(ctx context.Context) error {
	var group []objstore.Entry
	var of rules.LogObject
	for entry, err := range s.store(s.folder).List(ctx, s.folder+"/logs/") {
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
		if o.Topic != of.Topic || o.Partition != of.Partition || len(group) == groupKeysMax {
			if err := s.sweepGroup(ctx, rules.RemoteLog(s.horizon, of), group); err != nil {
				return err
			}
			group, of = group[:0], o
		}
		group = append(group, entry)
	}
	if err := s.sweepGroup(ctx, rules.RemoteLog(s.horizon, of), group); err != nil {
		return err
	}
	return s.flush(ctx)
}

// sweepGroup deletes those of a partition's settled objects that its remote log does not need.
func (s *sweep) sweepGroup(ctx context.Context, log *model.RemoteLog, group []objstore.Entry) error {
	if len(group) == 0 || !log.Exists() {
		return s.delete(ctx, group...)
	}
	if digest := digestGroup(log, group); s.earlier[digest] {
		s.needed[digest] = true
		return nil
	}
	unnamed := make(map[string]bool, len(group))
	for _, entry := range group {
		unnamed[entry.Key] = true
	}
	for key, err := range s.bucket.Keys(ctx, log) {
		if err != nil {
			s.unread = cmp.Or(s.unread, fmt.Errorf("read a manifest: %w", err))
			return ctx.Err()
		}
		delete(unnamed, key)
		if len(unnamed) == 0 {
			break
		}
	}
	for _, entry := range group {
		if !unnamed[entry.Key] {
			continue
		}
		if err := s.delete(ctx, entry); err != nil {
			return err
		}
	}
	s.needed[digestGroup(log, slices.DeleteFunc(group, func(e objstore.Entry) bool { return unnamed[e.Key] }))] = true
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

// delete deletes objects as soon as there are enough for a request.
func (s *sweep) delete(ctx context.Context, entries ...objstore.Entry) error {
	s.doomed = append(s.doomed, entries...)
	if len(s.doomed) < objstore.PageKeys {
		return nil
	}
	return s.flush(ctx)
}

func (s *sweep) flush(ctx context.Context) error {
	if len(s.doomed) == 0 {
		return nil
	}
	if s.fence != nil {
		if err := s.fence(ctx); err != nil {
			return err
		}
		s.fence = nil
	}
	keys, bytes := make([]string, len(s.doomed)), int64(0)
	for i, entry := range s.doomed {
		keys[i], bytes = entry.Key, bytes+entry.Size
	}
	if err := s.store(s.folder).Delete(ctx, keys); err != nil {
		return err
	}
	s.deleted(int64(len(keys)), bytes)
	s.doomed = s.doomed[:0]
	return nil
}
