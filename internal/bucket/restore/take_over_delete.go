package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint"
	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/platform/jobs"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// With --delete-old-points, a take-over ends by deleting the old points, and the next sweep frees what only they needed.
//
// A take-over has to write, and a full store takes nothing before the old folder is freed. So there it begins without a write. It
// reads all records back, locks the old clusters out by deleting their owner files, and deletes the records that this cluster has
// deleted or has not restored. The restored point stays until the end, with its manifests and all other records.

// fullAfter is for how long a store has to say that it is full. The cluster's own sweep may just be freeing it.
const fullAfter = 5 * time.Second

// errDeleteMore is the remedy once all deleted records have left the old folders.
var errDeleteMore = errors.New("delete topics or records, and run this command again; a deleted topic stays for delete.topic.grace.ms")

// accountOfDeletion returns what --delete-old-points adds to the account of a take-over.
func (s *Service) accountOfDeletion(ctx context.Context, store objstore.Store, p *takeOverPlan) (account loss.Account, _ error) {
	for _, f := range p.taken {
		c, err := point.List(ctx, store, f.id)
		if err != nil {
			return nil, err
		}
		if len(c.Points) == 0 {
			continue
		}
		saved, unread, err := readPoints(ctx, store, c.Points)
		if err != nil {
			return nil, err
		}
		e := account.Expect(kindFolder, f.id, "its %d restore points from %s to %s are deleted, with their offsets, settings and earlier values of "+
			"compacted keys", len(c.Points), formatTime(c.Points[0].Time), formatTime(f.newest))
		if unread > 0 {
			e.Reason += fmt.Sprintf("; %d cannot be read, so what they have is unknown", unread)
		}
		q := f.sequel
		if f.id != p.sources[0].ID && q != nil && len(q.account(true).Exceptions()) == 0 {
			q = nil // the plan's account lacks it
		}
		account = append(account, deletedSince(saved, s.Relay.Image(), q)...)
	}
	if !s.isFull(ctx) {
		return account, nil
	}
	ofRoom, _, err := s.accountOfRoom(ctx, store, p)
	return append(account, ofRoom...), err
}

// accountOfRoom returns what makeRoom risks besides the old points, and the owner files that it deletes.
func (s *Service) accountOfRoom(ctx context.Context, store objstore.Store, p *takeOverPlan) (account loss.Account, ownerFiles []string, _ error) {
	if s.Relay.Image().Bucket.Newest.Key != "" {
		account.Add(kindPoint, "own", "the store is full, so this cluster's own restore points lose the records that it has deleted since").Uncounted()
	}
	for _, f := range p.taken {
		if len(p.ownersOf(f)) > 0 {
			continue
		}
		key := tiering.MarkerKey(f.id)
		if err := store.Get(ctx, key, 0, make([]byte, 1)); point.IsDamage(err) {
			account.Add(kindFolder, f.id, "its owner file is missing, so another cluster may have begun a take-over, and would lose records").Uncounted()
		} else if err != nil {
			return nil, nil, fmt.Errorf("read %s: %w", key, err)
		}
		ownerFiles = append(ownerFiles, key)
	}
	return account, ownerFiles, nil
}

// deletePoints deletes the points of some folders that this cluster owns. The earliest folder, which is the last, comes first: the
// account of a repeated run needs its successor's points.
func (s *Service) deletePoints(ctx context.Context, store objstore.Store, folders []string) error {
	bucket := s.Relay.Image().Bucket
	for _, id := range slices.Backward(folders) {
		err := cmp.Or(s.Folder.Confirm(ctx), restorepoint.ConfirmSource(ctx, store, s.URL, bucket.ID, sourceIn(bucket.Sources, id)))
		if err == nil {
			err = point.DeleteAll(ctx, store, id)
		}
		if err != nil {
			return err
		}
		s.Logger.Warn("Deleted the restore points of a folder that was taken over", "folder", id)
	}
	return nil
}

// makeRoom does the above in a full store. Its error says what the operator can do.
func (s *Service) makeRoom(ctx context.Context, progress *jobs.Tracker, store objstore.Store, r bucketjob.Restore, announced []string) error {
	if err := s.readBack(ctx, progress, true, false); err != nil { // an earlier run may have taken deleted records from the point
		return err
	}
	if !s.isFull(ctx) { // reading back can take hours
		return nil
	}
	progress.Set("making room in the store", 0, 0)
	return s.sweepSources(ctx, store, r, announced)
}

// isFull reports whether the store says that it has no room for an object of the usual size. Any other failure is no reason to
// delete. The object's key is that of a note, which the sweep deletes if it stays.
func (s *Service) isFull(ctx context.Context) bool {
	store, err := s.Open(s.URL)
	if err != nil {
		return false
	}
	store, image := objstore.Retrying(store, fullAfter), s.Relay.Image()
	key := tiering.Note{Folder: image.Bucket.Sources[0].ID}.Key()
	if err = store.Put(ctx, key, make([]byte, s.remoteValues(image).ObjectBytes)); err == nil {
		_ = store.Delete(ctx, []string{key})
	}
	return errors.Is(err, objstore.ErrFull)
}

// sweepSources deletes in the announced folders, and locks their clusters out before the first deletion.
func (s *Service) sweepSources(ctx context.Context, store objstore.Store, r bucketjob.Restore, announced []string) error {
	image, err := s.Relay.Newest(ctx)
	if err != nil {
		return err
	}
	storeOf, key := s.route(image.Bucket.Sources, outageMax), image.Bucket.Restore.Point.Key
	restored, err := point.Read(ctx, storeOf(key), key)
	if err != nil {
		return fmt.Errorf("raise its quota, since the restored point cannot be read: %w", err)
	}
	p, err := s.planAnnounced(ctx, store, r, announced)
	if err != nil {
		return err
	}
	lockedOut := false
	return restorepoint.SweepSources(ctx, store, logReader(storeOf), announced, restored, image, func(ctx context.Context, folder string) error {
		if !lockedOut {
			lockedOut = true // an error ends the sweep
			return s.deleteOwnerFiles(ctx, store, p)
		}
		owners, _, err := tiering.Owners(ctx, store, folder) // another take-over may have used the room
		return cmp.Or(err, p.checkOwners(folder, owners), s.Folder.Confirm(ctx))
	})
}

// checkOwners returns an error if a folder has an owner that this cluster has not taken over, and is not about to.
func (p *takeOverPlan) checkOwners(folder string, owners []string) error {
	if slices.ContainsFunc(owners, func(owner string) bool { return !p.isOurs(owner) }) {
		return fmt.Errorf("raise its quota, since only a write locks out the cluster that has taken folder %s over", folder)
	}
	return nil
}

// deleteOwnerFiles stops the clusters of the taken folders, which then neither write, nor delete, nor evict.
func (s *Service) deleteOwnerFiles(ctx context.Context, store objstore.Store, p *takeOverPlan) error {
	account, keys, err := s.accountOfRoom(ctx, store, p)
	for _, f := range p.taken {
		err = cmp.Or(err, p.checkOwners(f.id, p.ownersOf(f)))
	}
	if err := cmp.Or(err, requireConsent(p.request, account)); err != nil {
		return err
	}
	s.Logger.Warn("The object store is full, so the take-over first removes deleted records from the old folders, and locks "+
		"their clusters out by deleting the owner files", "owner_files", keys)
	return store.Delete(ctx, keys)
}
