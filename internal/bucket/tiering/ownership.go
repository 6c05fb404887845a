package tiering

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/printable"
)

const (
	// ownerNamesMax is how many names a check reads. They fit into one response, and begin with those that matter.
	ownerNamesMax = 64
	// trimRetryInterval is the pause after a failed deletion of stamps, which a bucket may lock for months.
	trimRetryInterval = time.Hour
	// fencedMarker begins the marker of a folder that was taken over. The new owner's folder follows.
	fencedMarker = "taken over by "
)

// ErrBehind says that the folder has another cluster's later state, which Reclaim was not allowed to discard.
var ErrBehind = errors.New("the folder has a later state than this cluster")

// OwnerPrefix returns the prefix of the objects that show who uses a folder; see tierpolicy.Examine.
func OwnerPrefix(folder string) string { return folder + "/owner/" }

func listOwner(ctx context.Context, store objstore.Store, folder string) (names []string, err error) {
	for entry, err := range store.List(ctx, OwnerPrefix(folder)) {
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", OwnerPrefix(folder), err)
		}
		if names = append(names, strings.TrimPrefix(entry.Key, OwnerPrefix(folder))); len(names) == ownerNamesMax {
			break
		}
	}
	return names, nil
}

// putName creates an object whose key is all that matters. It may exist already, in a bucket that refuses overwrites.
func putName(ctx context.Context, store objstore.Store, key string) error {
	if err := store.Put(ctx, key, []byte{'\n'}); err != nil && readName(ctx, store, key) != nil {
		return fmt.Errorf("write %s: %w", key, err)
	}
	return nil
}

func readName(ctx context.Context, store objstore.Store, key string) error {
	return store.Get(ctx, key, 0, make([]byte, 1))
}

// Confirm checks that the store has the cluster's marker now, that it is no older copy, that the folder is not taken
// over, and that no other cluster uses it. It also fails for as long as nodes are known to see different stores. It usually
// takes two requests, which concurrent callers share. A cluster without a folder has nothing to confirm.
func (f *Folder) Confirm(ctx context.Context) error {
	if err := f.confirmOwner(ctx); err != nil || f.found().nodes == nil {
		return err
	}
	return f.nodesCheck.do(ctx)
}

// ConfirmOwn implements tier.Owner. Unlike Confirm, it disregards a doubt about another node's store.
func (f *Folder) ConfirmOwn(ctx context.Context) error {
	if err := cmp.Or(f.confirmOwner(ctx), f.found().own()); err != nil {
		return err
	}
	_, err := f.newestImage(ctx)
	return err
}

// Folders returns the cluster's folder, followed by those that it was restored from.
func (f *Folder) Folders() []string { return f.options.Image().Bucket.Folders() }

func (f *Folder) confirmOwner(ctx context.Context) error {
	if f.options.Image().Bucket.ID == "" {
		return nil
	}
	return f.ownerCheck.do(ctx)
}

func (f *Folder) checkOwner(ctx context.Context) error {
	if found := f.found().owner; errors.Is(found, ErrTakenOver) {
		return found // a fence is never removed, but a stale listing may lack it
	}
	if err := f.CheckMarker(ctx); err != nil {
		return err
	}
	id := f.options.Image().Bucket.ID
	names, err := listOwner(ctx, f.options.Store, id)
	if err != nil {
		return err
	}
	bucket := f.options.Image().Bucket
	evidence, err := f.examine(ctx, append(names, f.conflict))
	var found error
	switch by := tierpolicy.Fences(names); {
	case len(by) > 0:
		found = f.takenOver(by[0])
	case err != nil:
		return err
	case evidence.Conflict > 0:
		found = f.shared(evidence.Later)
		f.conflict = tierpolicy.ConflictName(evidence.Conflict)
		if !slices.Contains(names, f.conflict) { // tells the other cluster, and outlasts a restart
			_ = putName(ctx, f.options.Store, OwnerPrefix(id)+f.conflict) // the next check tries again
		}
	default:
		absent, err := f.findOutdated(ctx, names)
		if err != nil {
			return err
		}
		if absent != "" {
			found = outdated(absent)
		} else {
			f.noteListing(bucket, names)
		}
	}
	f.examined.Store(true)
	f.crowded.Store(len(names) == ownerNamesMax)
	f.update(func() { f.mu.owner = found })
	return found
}

// noteListing records whether a listing has a bucket's stamp, so that Stamp writes a lost one again. The store must have
// passed its check, since a new stamp would make an older copy look current.
func (f *Folder) noteListing(bucket meta.Bucket, names []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.stamp = ""
	if name := tierpolicy.StampName(bucket.Generation, bucket.Newest.Key); slices.Contains(names, name) {
		f.mu.stamp, f.mu.listed = name, bucket
	}
}

// examine looks for other clusters in the names below OwnerPrefix.
func (f *Folder) examine(ctx context.Context, names []string) (tierpolicy.Evidence, error) {
	image := f.options.Image()
	stamped := slices.Contains(names, tierpolicy.StampName(image.Bucket.Generation, image.Bucket.Newest.Key))
	// The newest point is the only evidence if the listing is stale, or the other cluster's release writes no stamps.
	var written int64
	if !stamped || !f.examined.Load() || f.found().owner != nil {
		var err error
		if written, err = f.options.NewestPoint(ctx, f.options.Store, image.Bucket.ID); err != nil {
			return tierpolicy.Evidence{}, err
		}
	}
	examine := func(b *meta.Bucket) tierpolicy.Evidence {
		return tierpolicy.Examine(names, written, b.Generation, b.Newest.Key)
	}
	if evidence := examine(&image.Bucket); evidence.Conflict == 0 {
		return evidence, nil
	}
	image, err := f.newestImage(ctx) // this node's image may merely be stale
	if err != nil {
		return tierpolicy.Evidence{}, err
	}
	return examine(&image.Bucket), nil
}

func (f *Folder) newestImage(ctx context.Context) (*meta.Image, error) {
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	image, err := f.options.Metadata.Newest(ctx)
	if err != nil {
		return nil, fmt.Errorf("confirm the metadata: %w", err)
	}
	return image, nil
}

// Stamp records the bucket's committed generation in the store, unless it is there. A copy of the disks from before that
// generation then stops at its next Confirm.
func (f *Folder) Stamp(ctx context.Context) error {
	bucket := f.options.Image().Bucket
	name := tierpolicy.StampName(bucket.Generation, bucket.Newest.Key)
	f.mu.Lock()
	known := f.mu.stamp == name
	f.mu.Unlock()
	if known {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sharedCallTimeout)
	defer cancel()
	if err := putName(ctx, f.options.Store, OwnerPrefix(bucket.ID)+name); err != nil {
		return err
	}
	f.update(func() { f.mu.stamp = name })
	return nil
}

// Advance raises the bucket's generation and stamps it, as a restore point would. It must follow a Confirm.
func (f *Folder) Advance(ctx context.Context) error {
	if err := f.Stamp(ctx); err != nil { // two missing stamps in a row would look like an older copy
		return err
	}
	next := f.options.Image().Bucket
	next.Generation++
	return f.raise(ctx, controller.UpdateBucket{Next: next}) // if another node was first, its generation serves as well
}

func (f *Folder) raise(ctx context.Context, command controller.Command) error {
	limited, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	if _, err := f.options.Metadata.Submit(limited, command); err != nil {
		return fmt.Errorf("raise the generation of the cluster's folder: %w", err)
	}
	return f.Stamp(ctx)
}

// trim deletes obsolete stamps and probes. Of very many it takes the oldest, whose locks end first.
func (f *Folder) trim(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	prefix, obsolete := OwnerPrefix(f.options.Image().Bucket.ID), tierpolicy.Obsolete()
	byKind := make(map[string][]string)
	for entry, err := range f.options.Store.List(ctx, prefix) {
		if err != nil {
			return err
		}
		if name := strings.TrimPrefix(entry.Key, prefix); obsolete(name) {
			kind, _, _ := strings.Cut(name, "-")
			keys := append(byKind[kind], entry.Key)
			byKind[kind] = keys[max(len(keys)-objstore.PageKeys, 0):]
		}
	}
	var all []string
	for _, keys := range byKind {
		all = append(all, keys...)
	}
	return f.options.Store.Delete(ctx, all)
}

// WriteFence marks a folder as taken over by the cluster whose own folder is by. The folder's cluster then fails every
// Confirm. It may be repeated.
func WriteFence(ctx context.Context, store objstore.Store, folder, by string) error {
	if err := putName(ctx, store, OwnerPrefix(folder)+tierpolicy.FenceName(by)); err != nil {
		return err
	}
	// The marker does not depend on a listing.
	err := store.Put(ctx, MarkerKey(folder), []byte(fencedMarker+by+"\n"))
	if _, refused := errors.AsType[*objstore.RefusedError](err); err != nil && !refused && !errors.Is(err, objstore.ErrImmutable) {
		return fmt.Errorf("write %s: %w", MarkerKey(folder), err)
	}
	return nil
}

// HasConflict reports whether two clusters have used a folder, and Reclaim had not ended that by a generation.
func HasConflict(ctx context.Context, store objstore.Store, folder string, generation int64) (bool, error) {
	names, err := listOwner(ctx, store, folder)
	return tierpolicy.HasConflict(names, generation), err
}

// Reclaimable returns why Reclaim would refuse, or nil.
func (f *Folder) Reclaimable(ctx context.Context, discardLater bool) error {
	_, err := f.planReclaim(ctx, discardLater)
	return err
}

func (f *Folder) planReclaim(ctx context.Context, discardLater bool) (evidence tierpolicy.Evidence, err error) {
	id := f.options.Image().Bucket.ID
	if id == "" {
		return evidence, errors.New("the cluster has not used an object store yet")
	}
	err = f.confirmOwner(ctx)
	if err != nil && !errors.Is(err, ErrNoMarker) && !errors.Is(err, ErrShared) && !errors.Is(err, ErrOutdated) {
		return evidence, err
	}
	names, err := listOwner(ctx, f.options.Store, id)
	if err != nil {
		return evidence, err
	}
	if by := tierpolicy.Fences(names); len(by) > 0 {
		return evidence, f.takenOver(by[0])
	}
	if evidence, err = f.examine(ctx, names); err == nil && evidence.Later > 0 && !discardLater {
		err = fmt.Errorf("%w. If these disks are an old snapshot, get that state back on new nodes with `%s`. "+
			"Only if a copy of this cluster wrote it and nobody needs its records, or if it has no restore point, "+
			"add --discard-other-points",
			ErrBehind, printable.Command("chronik cluster restore --from %s --folder=%s", f.options.URL, id))
	}
	return evidence, err
}

// Reclaim ends a doubt on an operator's word that this node's store is the right one, and that no other cluster uses
// the folder any more. It writes a missing marker. It ends a conflict, or makes an older copy the current store,
// by skipping generations, which also stops the other cluster if that comes back. It deletes nothing, but the sweep later
// removes what the other cluster has written. After a crash it can be repeated.
func (f *Folder) Reclaim(ctx context.Context, discardLater bool) error {
	evidence, err := f.planReclaim(ctx, discardLater)
	if err != nil {
		return err
	}
	found, bucket := f.found(), f.options.Image().Bucket
	if errors.Is(found.marker, ErrNoMarker) {
		if err := f.options.Store.Put(ctx, MarkerKey(bucket.ID), f.marker()); err != nil {
			return fmt.Errorf("write %s: %w", MarkerKey(bucket.ID), err)
		}
		if err := f.confirmOwner(ctx); errors.Is(err, ErrOutdated) { // the check had ended at the marker
			found.owner = err
		}
	}
	if evidence.Conflict > 0 || found.owner != nil {
		to := max(bucket.Generation, evidence.Later, evidence.Conflict) + tierpolicy.ReclaimGap
		if err := f.raise(ctx, controller.SkipBucketGenerations{To: to}); err != nil {
			return err
		}
	}
	return f.ConfirmAll(ctx)
}

// A folder can be taken over several times, and fences are never removed. So a new owner also marks the earlier ones as
// former owners. A cluster deletes in a folder that it has taken over only while it is the only owner. If two take-overs
// race, neither cluster deletes.

func formerOwnerKey(folder, owner string) string { return folder + "/former-owners/" + owner }

// Owners returns the own folders of the clusters that have taken a folder over, without the former owners. fenced is
// false if there has been no take-over.
func Owners(ctx context.Context, store objstore.Store, folder string) (owners []string, fenced bool, _ error) {
	names, err := listOwner(ctx, store, folder)
	if err != nil {
		return nil, false, err
	}
	all := tierpolicy.Fences(names)
	// A stale listing may lack the last fence. The marker names it, unless that is damaged.
	marker, err := store.GetAll(ctx, MarkerKey(folder), markerBytesMax)
	if err != nil && !errors.Is(err, objstore.ErrNotFound) && !errors.Is(err, objstore.ErrTooLarge) {
		return nil, false, fmt.Errorf("read %s: %w", MarkerKey(folder), err)
	}
	last, named := strings.CutPrefix(strings.TrimSpace(string(marker)), fencedMarker)
	if fence := OwnerPrefix(folder) + tierpolicy.FenceName(last); named && !slices.Contains(all, last) && objstore.CheckKey(fence) == nil {
		exists, err := hasName(ctx, store, fence)
		if err != nil {
			return nil, false, err
		}
		if exists || len(all) == 0 {
			all = append(all, last)
		}
	}
	for _, owner := range all {
		former, err := hasName(ctx, store, formerOwnerKey(folder, owner))
		if err != nil {
			return nil, false, err
		}
		if !former {
			owners = append(owners, owner)
		}
	}
	return owners, len(all) > 0, nil
}

func hasName(ctx context.Context, store objstore.Store, key string) (bool, error) {
	err := readName(ctx, store, key)
	if err != nil && !errors.Is(err, objstore.ErrNotFound) {
		return false, fmt.Errorf("read %s: %w", key, err)
	}
	return err == nil, nil
}

// TakeOver fences a folder, and makes the cluster whose own folder is by its owner in place of those in from. After a
// crash it can be repeated.
func TakeOver(ctx context.Context, store objstore.Store, folder, by string, from []string) error {
	if former, err := hasName(ctx, store, formerOwnerKey(folder, by)); err != nil {
		return err
	} else if former {
		return fmt.Errorf("folder %s was taken from this cluster, which cannot get it back: restore this cluster into a new one", folder)
	}
	if err := WriteFence(ctx, store, folder, by); err != nil {
		return err
	}
	for _, owner := range from {
		if owner == by {
			continue
		}
		if err := putName(ctx, store, formerOwnerKey(folder, owner)); err != nil {
			return err
		}
	}
	return nil
}
