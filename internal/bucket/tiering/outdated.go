package tiering

import (
	"context"
	"slices"

	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// An older copy of the bucket, such as one below a mount point, has the marker, and all nodes may see the same one. It
// has earlier stamps or points, and lacks all that the cluster has written last. Objects that are merely lost do not fit
// that, and are written again.

// findOutdated returns the key of an object whose absence shows that the store is an older copy, or "". names are those
// below OwnerPrefix. It makes no request if they have the stamps that it expects.
func (f *Folder) findOutdated(ctx context.Context, names []string) (string, error) {
	image := f.options.Image()
	_, reached := tierpolicy.Stamped(names)
	if reached == 0 && image.Bucket.Newest.Key != "" { // a folder that release 0.4 has filled has no stamps
		var err error
		if reached, err = f.options.NewestPoint(ctx, f.options.Store, image.Bucket.ID); err != nil {
			return "", err
		}
	}
	if reached == 0 {
		return "", nil
	}
	key, err := f.firstAbsent(ctx, f.witnesses(image, names, reached))
	if key == "" {
		return "", err
	}
	if image, err = f.newestImage(ctx); err != nil { // what a stale image names may have been deleted
		return "", err
	}
	return f.firstAbsent(ctx, f.witnesses(image, names, reached))
}

// witnesses returns sets of keys. The cluster's store has at least one object of each set. reached is the generation
// that the store is known to have reached.
func (f *Folder) witnesses(image *meta.Image, names []string, reached int64) (sets [][]string) {
	f.mu.Lock()
	now, listed := image.Bucket, f.mu.listed
	f.mu.Unlock()
	stamp := func(generation int64, newest string) string {
		return OwnerPrefix(now.ID) + tierpolicy.StampName(generation, newest)
	}
	first, _ := tierpolicy.Stamped(names)
	listedName := tierpolicy.StampName(listed.Generation, listed.Newest.Key)
	listedStamp := OwnerPrefix(now.ID) + listedName
	vanished := first > 0 && first < listed.Generation && tierpolicy.KeepsStamp(listed.Generation, now.Generation) &&
		!slices.Contains(names, listedName)

	if now.Newest.Key == "" {
		if reached >= now.Generation-1 {
			return nil
		}
		// A restore raises the generation without stamps, so each set needs an object that is known to have been written.
		stamps := []string{stamp(now.Generation, ""), stamp(now.Generation-1, "")}
		if vanished {
			sets = append(sets, append([]string{listedStamp}, stamps...))
		}
		if root := newestRoot(image); root != "" {
			sets = append(sets, append([]string{root}, stamps...))
		}
		return sets
	}
	if point, written := now.Newest.Key, f.options.PointGeneration(now.Newest.Key); reached <= written {
		sets = append(sets, []string{point, stamp(written+1, point), stamp(now.Generation, point)})
	}
	// A point or stamp that was under way when the mount went is in the older copy.
	if vanished && listed.Newest.Key != "" && listed.Newest.Key >= now.Oldest.Key {
		sets = append(sets, []string{listed.Newest.Key, listedStamp})
	}
	return sets
}

// newestRoot returns the key of the last manifest that was committed in the cluster's own folder, or "".
func newestRoot(image *meta.Image) (key string) {
	var index uint64
	for t := range image.Topics.All() {
		for n := range model.Partition(len(t.Partitions)) {
			root := t.RemoteOf(n).Manifest
			if name, ok := tier.ParseKey(root); ok && name.Bucket == image.Bucket.ID && name.Index >= index {
				key, index = root, name.Index
			}
		}
	}
	return key
}

// firstAbsent returns the first key of a set of which the store has nothing, or "". It reads the objects, since a listing
// may be stale.
func (f *Folder) firstAbsent(ctx context.Context, sets [][]string) (string, error) {
nextSet:
	for _, keys := range sets {
		for _, key := range slices.Compact(keys) {
			switch exists, err := hasName(ctx, f.options.Store, key); {
			case exists, tier.ProblemOf(err) != "": // an older copy has no damaged version either
				continue nextSet
			case err != nil:
				return "", err
			}
		}
		return keys[0], nil
	}
	return "", nil
}
