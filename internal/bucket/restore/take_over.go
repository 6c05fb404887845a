package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/jobs"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/printable"
)

// A take-over lets this cluster's sweep delete in the folders that it was restored from:
//
//  1. Replace the folders' owner files, the latest first. Their clusters then neither write nor delete there.
//  2. Wait until this cluster has a restore point of its own.
//  3. Read back all that the metadata and that point name.
//  4. Check the account again, give each folder a point.Hold, and mark the folders as Owned.
//
// After a crash before step 4 nobody deletes in the folders, and the command starts again at step 1. take_over_delete.go has
// what --delete-old-points adds.

const (
	// defaultQuietPeriod is how old a cluster's newest point must be before a take-over, if the cluster's
	// remote.storage.lag.max.ms is unknown or disabled. Otherwise the period is twice that setting, up to two days.
	defaultQuietPeriod = 2 * time.Minute
	// clockSkewMax is how far a point's time may be ahead. The age of a later one is unknown, and delays nothing.
	clockSkewMax = time.Minute
	// ownPointWait is added to remote.storage.lag.max.ms for step 2.
	ownPointWait = time.Minute
)

// takesOtherFolders reports whether a request to a restored cluster is for an earlier folder of its chain of restores,
// or for a folder at another URL than that of the restore.
func takesOtherFolders(r bucketjob.Restore, direct meta.BucketSource) bool {
	return r.TakeOver && (r.From != direct.URL || r.Folder != "" && r.Folder != direct.ID)
}

// planTakeOver returns what a take-over would do and lose, or why it is refused. It changes nothing.
func (s *Service) planTakeOver(
	ctx context.Context, store objstore.Store, r bucketjob.Restore, sources []meta.BucketSource, restore meta.Restore,
) (*takeOverPlan, error) {
	ids, err := store.Folders(ctx, "")
	if err != nil {
		return nil, fmt.Errorf("list the clusters: %w", err)
	}
	for _, source := range sources {
		if source.URL == r.From && !slices.Contains(ids, source.ID) { // the listing may be out of date
			ids = append(ids, source.ID)
		}
	}
	p := &takeOverPlan{request: r, own: s.Relay.Image().Bucket.ID, ownURL: s.URL, sources: sources, restore: restore, now: time.Now()}
	p.retention = s.remoteValues(s.Relay.Image()).RestoreRetention
	var refused []string
	for _, id := range slices.DeleteFunc(ids, func(id string) bool { return id == p.own || !isFolder(id) }) {
		f, err := s.readFolder(ctx, store, id)
		switch {
		case err == nil:
			p.folders = append(p.folders, f)
		case isRefusal(err) && sourceIn(sources, id).ID == "":
			refused = append(refused, id) // the bucket may have other people's data
		default:
			return nil, err
		}
	}
	p.notes = appendNote(p.notes, "These folders were passed over, since the store refuses to show them. If one is of a cluster that "+
		"was restored from the same records, that cluster will lose some", refused)
	if r.From != s.URL {
		if p.untakenHere, err = s.untakenHere(ctx, p.own, sources); err != nil {
			return nil, err
		}
	}
	if err := p.decide(); err != nil {
		return nil, err
	}
	for _, f := range p.taken {
		if p.isGivenUp(f) && f.newest != 0 {
			f.hold, err = point.ReadHold(ctx, store, f.id)
		}
		if err == nil && f.hold.Since == 0 {
			f.hold, err = point.NewHold(ctx, store, f.id)
		}
		if err != nil {
			return nil, err
		}
		if restore := p.restoreFrom(f); restore.Point.Key != "" {
			if f.sequel, err = s.readSequel(ctx, store, restore); err != nil {
				return nil, err
			}
		}
	}
	if p.leftOut, err = s.readLeftOut(ctx, p); err != nil {
		return nil, err
	}
	return p, p.addAccount()
}

func isRefusal(err error) bool {
	_, refused := errors.AsType[*objstore.RefusedError](err)
	return refused
}

// untakenHere returns the sources that exist in this cluster's own store, and whose only owner there is not this cluster.
func (s *Service) untakenHere(ctx context.Context, own string, sources []meta.BucketSource) (untaken []string, _ error) {
	store := s.ownStore()
	ids, err := store.Folders(ctx, "")
	if err != nil {
		return nil, fmt.Errorf("list the clusters at %s: %w", s.URL, err)
	}
	for _, source := range sources {
		if source.URL != s.URL && !slices.Contains(ids, source.ID) {
			continue
		}
		owners, _, err := tiering.Owners(ctx, store, source.ID)
		if err != nil {
			return nil, err
		}
		if !slices.Equal(owners, []string{own}) {
			untaken = append(untaken, source.ID)
		}
	}
	return untaken, nil
}

// readFolder tolerates a damaged point, which would otherwise block the take-over for ever.
func (s *Service) readFolder(ctx context.Context, store objstore.Store, id string) (f *folderState, err error) {
	f = &folderState{id: id, quiet: defaultQuietPeriod}
	if f.owners, _, err = tiering.Owners(ctx, store, id); err != nil {
		return nil, err
	}
	c, err := point.List(ctx, store, id)
	if err != nil && !point.IsDamage(err) {
		return nil, err
	}
	if len(c.Points) == 0 {
		return f, nil
	}
	name := c.Points[len(c.Points)-1]
	if newest, err := point.Read(ctx, store, name.Key); err == nil {
		f.bucket = newest.Image.Bucket
		if lag := s.lagMax(newest.Image); lag > 0 {
			f.quiet = 2 * min(lag, 24*time.Hour)
		}
	} else if !point.IsDamage(err) {
		return nil, err
	}
	f.newest = name.Time
	if name.Time <= model.TimestampOf(time.Now().Add(clockSkewMax)) {
		f.quietAt = name.Time.Time().Add(f.quiet)
	}
	return f, nil
}

// takeOver runs the steps above on a restored cluster. It takes only the folders that the result has announced.
func (s *Service) takeOver(ctx context.Context, progress *jobs.Tracker, store objstore.Store, r bucketjob.Restore, result *bucketjob.Restored) error {
	full := r.From == s.URL && s.isFull(ctx)
	var remedy error // for a full store
	if full && r.DeleteOldPoints {
		remedy = s.makeRoom(ctx, progress, store, r, result.Fenced)
	} else if full {
		remedy = fmt.Errorf("raise its quota. Or see what making room would delete, with %s",
			printable.Command("chronik cluster restore --from %s --delete-old-points --dry-run", r.From))
	}
	// A full store may have room for a take-over's small objects.
	err := s.takeFolders(ctx, progress, store, r, result.Fenced)
	if err != nil && full {
		return fmt.Errorf("%s. The store is full: %w", errorText(err), cmp.Or(remedy, errDeleteMore))
	} else if remedy != nil {
		result.Notes = append(result.Notes, fmt.Sprintf("The store is nearly full: %s.", remedy))
	}
	if err != nil || !r.DeleteOldPoints {
		return err
	}
	result.Notes = append(result.Notes, "The old restore points are deleted. The next sweep frees what only they needed.")
	return s.deletePoints(ctx, store, result.Fenced)
}

func (s *Service) takeFolders(ctx context.Context, progress *jobs.Tracker, store objstore.Store, r bucketjob.Restore, announced []string) error {
	progress.Set("replacing the owner file", 0, 0)
	own, err := s.Folder.ID(ctx)
	if err != nil {
		return err
	}
	p, err := s.planAnnounced(ctx, store, r, announced)
	if err != nil {
		return err
	}
	for _, f := range p.taken {
		if err := tiering.TakeOver(ctx, store, f.id, own, p.ownersOf(f)); err != nil {
			return err
		}
	}
	if slices.Equal(p.owned(p.sources), p.sources) && !r.DeleteOldPoints {
		return nil
	}
	if err = s.awaitOwnPoint(ctx, progress); err == nil {
		err = s.readBack(ctx, progress, true, true)
	}
	if err == nil { // the old cluster may have written until it noticed the owner file
		p, err = s.planAnnounced(ctx, store, r, announced)
	}
	for i := 0; err == nil && i < len(p.taken); i++ {
		err = p.taken[i].hold.Write(ctx, store, p.taken[i].id)
	}
	if err == nil {
		err = s.updateSources(ctx, p.owned)
	}
	if err != nil {
		return fmt.Errorf("%s. The old cluster is locked out of its folder, and its restore points stay until this command succeeds", errorText(err))
	}
	s.Logger.Info("Took over the folders that this cluster was restored from", "url", r.From, "folders", announced)
	return nil
}

// planAnnounced plans the take-over of exactly the announced folders, and checks the consent to it.
func (s *Service) planAnnounced(ctx context.Context, store objstore.Store, r bucketjob.Restore, announced []string) (*takeOverPlan, error) {
	if err := s.Folder.Confirm(ctx); err != nil { // a cluster that was taken over itself must not take over others
		return nil, err
	}
	bucket := s.Relay.Image().Bucket
	p, err := s.planTakeOver(ctx, store, r, bucket.Sources, bucket.Restore)
	if err != nil {
		return nil, err
	}
	p.taken = slices.DeleteFunc(p.taken, func(f *folderState) bool { return !slices.Contains(announced, f.id) })
	if len(p.taken) < len(announced) {
		return nil, errors.New("another cluster has used the folders meanwhile; run this command again")
	}
	return p, requireConsent(r, p.pending)
}

// awaitOwnPoint waits for a restore point that has all restored records, unless the cluster writes none.
func (s *Service) awaitOwnPoint(ctx context.Context, progress *jobs.Tracker) error {
	lag := s.lagMax(s.Relay.Image())
	if lag < 0 {
		return nil
	}
	progress.Set("waiting for this cluster's first restore point", 0, 0)
	ctx, cancel := context.WithTimeout(ctx, min(lag, 24*time.Hour)+ownPointWait)
	defer cancel()
	for key := ""; ; {
		image, err := s.Relay.AwaitImage(ctx, func(i *meta.Image) bool { return i.Bucket.Newest.Key != key })
		if err != nil {
			return errors.New("this cluster has no complete restore point of its own yet; chronik doctor shows why")
		}
		key = image.Bucket.Newest.Key
		p, err := point.Read(ctx, s.ownStore(), key)
		if err != nil && !point.IsDamage(err) || err == nil && hasRestored(p) && !s.predatesRepair(ctx, p) {
			return err
		}
	}
}

// hasRestored reports whether a point is from after the restore, and has no partition that is in its first copy.
func hasRestored(p *point.Point) bool {
	for _, partitions := range p.Partitions {
		if slices.ContainsFunc(partitions, func(p point.Partition) bool { return p.Coverage == point.FirstCopy }) {
			return false
		}
	}
	return len(p.Image.Bucket.Sources) > 0
}

// predatesRepair reports whether a point names lost objects that the cluster no longer needs: manifests that it has replaced, or
// deleted records that have made room. A failing store is left to readBack.
func (s *Service) predatesRepair(ctx context.Context, p *point.Point) bool {
	image := s.Relay.Image()
	reader := logReader(s.route(image.Bucket.Sources, outageMax))
	for id, then := range partitionsOf(p.Image.Topics.Sorted()) {
		log, now := then.RemoteOf(id.partition), image.Topics.ByID(then.ID)
		if now != nil && now.RemoteOf(id.partition).Manifest == log.Manifest && now.StartOf(id.partition) == then.StartOf(id.partition) {
			continue
		}
		damage, err := reader.Check(ctx, log, tier.Check{From: then.StartOf(id.partition), To: log.End, Skip: func(o tier.Object) bool {
			return now != nil && o.End > now.StartOf(id.partition)
		}})
		if err != nil || len(damage) > 0 {
			return err == nil
		}
	}
	return false
}

// readBack returns an error if the cluster's records cannot be read or, withPoint, its newest point. No flag overrides that, since
// the old points may have the only intact copies.
func (s *Service) readBack(ctx context.Context, progress *jobs.Tracker, readAll, withPoint bool) error {
	v, err := s.verify(ctx, progress, bucketjob.Verify{ReadAll: readAll})
	if err != nil {
		return err
	}
	found := slices.DeleteFunc(v.Findings, func(f bucketjob.Finding) bool { return f.Topic == "" && !withPoint })
	if len(found) == 0 {
		return nil
	}
	return fmt.Errorf("some of what this cluster needs cannot be read:%s\nAn old restore point may have an intact copy, which a spare cluster "+
		"can restore. chronik cluster verify --read-all gives the remedies. Repeat this command once that passes",
		listed(found, "chronik cluster verify --read-all", func(f bucketjob.Finding) string {
			if f.Topic == "" {
				return f.Problem
			}
			return fmt.Sprintf("%s-%d: %s", f.Topic, f.Partition, f.Problem)
		}))
}

// updateSources commits a change of the Bucket's sources. It repeats that if a restore point comes between.
func (s *Service) updateSources(ctx context.Context, change func([]meta.BucketSource) []meta.BucketSource) error {
	for {
		next := s.Relay.Image().Bucket
		if slices.Equal(change(next.Sources), next.Sources) {
			return nil
		}
		if err := s.Folder.Confirm(ctx); err != nil {
			return err
		}
		next = s.Relay.Image().Bucket
		next.Generation++
		next.Sources = change(next.Sources)
		if _, err := s.Submit(ctx, controller.UpdateBucket{Next: next}); err != nil {
			return err
		}
	}
}
