package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/jobs"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// restore runs or resumes a restore, in the steps that the package comment lists. If the cluster is already restored,
// only the last step and the repairs run.
func (s *Service) restore(ctx context.Context, j *job, r bucketjob.Restore) (result *bucketjob.Restored, _ error) {
	store, err := s.openRetrying(r.From)
	if err != nil {
		return nil, err
	}
	cluster, err := s.awaitNodes(ctx)
	if err != nil {
		return nil, err
	}
	var p *plan // stays nil if an earlier run has completed the restore
	var omitted skipped
	if bucket := &cluster.Bucket; len(bucket.Sources) > 0 && !bucket.Restoring() {
		result, omitted, err = s.describeCompleted(ctx, store, r, bucket)
	} else if r.DeleteOldPoints {
		err = errors.New("--delete-old-points is a step of its own: restore the cluster first")
	} else {
		p, result, err = s.prepare(ctx, &j.progress, store, r, cluster)
	}
	if err != nil {
		return nil, err
	}
	expiry, err := s.reviewRetention(ctx, r, cluster, result)
	if err != nil {
		return nil, err
	}
	pending, err := s.addAccount(ctx, store, r, p, expiry.account, result)
	if err != nil {
		return nil, err
	}
	if refusal := requireConsent(r, pending); refusal != nil && !r.DryRun {
		return nil, refusal
	} else if refusal != nil {
		result.Refusal = refusal.Error()
	}
	if r.TakeOver && result.Already && !result.TakenOver && len(omitted.Repairs) == 0 { // before the old cluster is locked out
		if err := s.readBack(ctx, &j.progress, r.ReadAll, false); err != nil {
			return nil, err
		}
	}
	result.DryRun = r.DryRun
	result.TakenOver = result.TakenOver || r.TakeOver
	result.Notes = append([]string{}, result.Notes...)
	if result.Already && !r.TakeOver {
		result.Notes = append(result.Notes, "This run has checked no objects; chronik cluster verify does.")
	}
	if !result.TakenOver {
		result.Notes = append(result.Notes, "Old records stay in the other cluster's folder. If that cluster still runs, it will delete "+
			"them. If it is gone for good, repeat this command with --take-over, so that retention applies there.")
	}
	if r.DryRun {
		return result, nil
	}
	j.changing.Store(true)
	if err := s.liftRetention(ctx, expiry.lift); err != nil {
		return nil, err
	}
	if p != nil {
		if err := s.run(ctx, j, store, r, p); err != nil {
			s.Logger.Warn("The restore has stopped; chronik cluster restore continues it", "point", p.point.Key, "error", err)
			return nil, err
		}
		omitted = p.skipped()
		p.aborted.addTo(result)
		for _, note := range result.Notes { // the client may have gone
			s.Logger.Info("A note on the restore", "note", note)
		}
		for _, l := range result.Lost {
			s.Logger.Warn("The restore has skipped records that cannot be read", "lost", l.String())
		}
	}
	j.changing.Store(r.TakeOver || len(omitted.Repairs) > 0)
	if err := s.awaitSync(ctx, &j.progress); err != nil {
		return nil, fmt.Errorf("the cluster is restored, but not all partitions are in sync: %s. Run this command again to wait for them",
			errorText(err))
	}
	if repairs := omitted.repairsIn(s.Relay.Image()); len(repairs) > 0 {
		if err := s.acceptLoss(ctx, &j.progress, repairs); err != nil {
			return nil, fmt.Errorf("the cluster is restored, but consumers may stop at the damage: %s. Run this command again; "+
				"if that fails too, chronik cluster verify says what to do", errorText(err))
		}
	}
	if r.TakeOver {
		if err := s.takeOver(ctx, &j.progress, store, r, result); err != nil {
			return nil, fmt.Errorf("the cluster is restored, but the take-over is not complete: %s", errorText(err))
		}
	}
	return result, nil
}

// addAccount gives result its account, and returns the part that this run would cause and that needs --accept or
// --allow-loss. p is nil if the cluster is restored already.
func (s *Service) addAccount(
	ctx context.Context, store objstore.Store, r bucketjob.Restore, p *plan, ofRetention loss.Account, result *bucketjob.Restored,
) (pending loss.Account, err error) {
	bucket := s.Relay.Image().Bucket
	restore, sources := bucket.Restore, bucket.Sources
	if restore.Point.Key != result.Point.Key { // the restore is about to begin
		restore = meta.Restore{Point: meta.RestorePoint{Key: p.point.Key, Time: p.point.Time}, Began: model.TimestampOf(time.Now())}
	}
	var ofPlan, ofFolders loss.Account
	if p != nil {
		ofPlan, sources = append(p.account(r.WithoutUsers), p.leftBehind(s.Relay.Image())...), p.sources
	}
	ofPlan = slices.Concat(ofPlan, ofRetention)
	var q *sequel // of the restored point
	if r.TakeOver {
		t, err := s.planTakeOver(ctx, store, r, sources, restore)
		if err != nil {
			return nil, err
		}
		for _, f := range t.taken {
			result.Fenced = append(result.Fenced, f.id)
			if f.id == sources[0].ID {
				q = f.sequel
			}
		}
		result.Notes = append(result.Notes, t.notes...)
		ofFolders, pending = t.account, t.pending
		if r.DeleteOldPoints {
			ofPoints, err := s.accountOfDeletion(ctx, store, t)
			if err != nil {
				return nil, err
			}
			ofFolders, pending = slices.Concat(ofFolders, ofPoints), slices.Concat(pending, ofPoints)
		}
	} else {
		q, err = s.readSequel(ctx, store, restore)
		if err != nil {
			return nil, err
		}
		ofFolders = q.account(false)
		if p != nil {
			pending = ofFolders
		}
	}
	if q != nil && q.restored != nil && !sources[0].Owned {
		ofFolders = q.withSuccessors(ctx, store, bucket.ID, slices.Clip(ofFolders))
	}
	if r.WithoutUsers {
		ofFolders = slices.DeleteFunc(slices.Clone(ofFolders), func(e loss.Entry) bool { return e.Kind == loss.KindUser })
	}
	omitted := skippedAccount(result.Lost, result.WithoutTopics)
	if p != nil && r.TakeOver {
		pending = slices.Concat(omitted, pending)
	}
	result.Account = shortened(slices.Concat(loss.Account{tailAfter(restore.Point.Time)}, omitted, ofPlan, ofFolders))
	result.Lost = result.Lost[:min(len(result.Lost), lossesMax)]
	return slices.Concat(ofPlan, pending), nil
}

// describeCompleted returns the summary of a restore whose metadata an earlier run has committed, and what that has skipped.
func (s *Service) describeCompleted(
	ctx context.Context, store objstore.Store, r bucketjob.Restore, bucket *meta.Bucket,
) (*bucketjob.Restored, skipped, error) {
	name, _ := point.ParseKey(bucket.Restore.Point.Key)
	omitted, err := s.readSkipped(ctx, name.Key)
	result := &bucketjob.Restored{
		Point: describePoint(name), Already: true, TakenOver: bucket.Sources[0].Owned, Topics: []bucketjob.Topic{},
		Lost: append([]bucketjob.Loss{}, omitted.Lost...), WithoutTopics: omitted.Topics,
	}
	if err == nil && !takesOtherFolders(r, bucket.Sources[0]) {
		result.ClusterID, err = checkSamePoint(ctx, store, r, bucket)
	}
	return result, omitted, err
}

// prepare reads the restore point, checks the preconditions, and returns the plan and its summary. It changes nothing.
func (s *Service) prepare(
	ctx context.Context, progress *jobs.Tracker, store objstore.Store, r bucketjob.Restore, cluster *meta.Image,
) (*plan, *bucketjob.Restored, error) {
	p, notes, err := s.startPlan(ctx, progress, store, r, &cluster.Bucket)
	if err == nil {
		err = checkContent(p.point)
	}
	if err == nil {
		err = p.leaveOut(r, cluster)
	}
	if err != nil {
		return nil, nil, err
	}
	p.image = p.point.Image
	if !r.WithoutUsers {
		if p.image, err = p.point.WithSecrets(s.Secret); err != nil {
			return nil, nil, fmt.Errorf("%w; or restore --without-users", err)
		}
	}
	conflicting, err := s.checkEmpty(ctx, p.point)
	if err == nil {
		err = checkNotOwn(p.sources, cluster.Bucket.ID)
	}
	if err != nil {
		return nil, nil, err
	}
	if p.topics, err = s.place(p.point, cluster); err != nil {
		return nil, nil, err
	}
	static, err := s.staticDefaults(ctx, cluster)
	if err != nil {
		return nil, nil, err
	}
	p.defaults = newDefaults(p.point, cluster, static, time.Now())
	p.defaults.keepExpired = r.KeepExpired
	if err := p.checkPolicies(cluster); err != nil {
		return nil, nil, err
	}
	if err := s.checkObjects(ctx, progress, store, r, p); err != nil {
		return nil, nil, err
	}
	if err := p.amend(ctx); err != nil {
		return nil, nil, err
	}
	if err := s.lowerShares(ctx, p); err != nil {
		return nil, nil, fmt.Errorf("read the share groups' positions: %w", err)
	}
	if _, err := p.parts(); err != nil {
		return nil, nil, err
	}
	var replaced []string
	for _, t := range conflicting {
		replaced = append(replaced, t.Name)
	}
	described := p.describe(cluster)
	if described.ACLs > 0 && s.Static["authorizer.class.name"] == "" {
		return nil, nil, errors.New("the restore point has ACLs, and this cluster would let every client do everything: restart the nodes " +
			"with authorizer.class.name=" + settings.StandardAuthorizer + " and super.users")
	}
	described.Notes = appendNote(append(notes, described.Notes...), "These topics were created by clients before the restore, and are replaced",
		replaced)
	return p, described, nil
}

// startPlan returns a plan that has only the point and the sources. The notes name the folders that were passed over.
func (s *Service) startPlan(
	ctx context.Context, progress *jobs.Tracker, store objstore.Store, r bucketjob.Restore, bucket *meta.Bucket,
) (p *plan, notes []string, err error) {
	p = &plan{sources: bucket.Sources}
	if len(p.sources) > 0 { // an interrupted restore has committed metadata, and must be resumed with the same point
		if _, err = checkSamePoint(ctx, store, r, bucket); err == nil {
			p.point, err = point.Read(ctx, store, bucket.Restore.Point.Key)
		}
		return p, nil, err
	}
	name, notes, err := choosePoint(ctx, store, r, bucket.ID)
	if err != nil {
		return nil, nil, err
	}
	switch p.point, err = point.Read(ctx, store, name.Key); {
	case point.IsDamage(err):
		err = s.refuseUnreadable(ctx, progress, store, r, name, err)
	case err == nil:
		p.chain, err = s.chainOf(ctx, store, r.From, p.point)
	}
	return p, notes, err
}

// checkObjects sets the plan's survey, and returns an error if records are lost and the request does not allow that.
func (s *Service) checkObjects(ctx context.Context, progress *jobs.Tracker, store objstore.Store, r bucketjob.Restore, p *plan) (err error) {
	p.survey, err = surveyPoint(ctx, p.point, s.route(p.sources, outageMax), depthOf(r), progress)
	switch err = offerWithout(err, r, p.point.Name); {
	case err != nil && len(p.denied) > 0:
		return fmt.Errorf("%s\n%w", strings.Join(p.denied, "\n"), err)
	case err != nil || len(p.survey.lost) == 0:
		return err
	case len(p.denied) > 0: // the rebuild of a manifest passes over such a folder
		return fmt.Errorf("%s\n%s", p.survey.losses()[0], strings.Join(p.denied, "\n"))
	case !r.SkipDamaged && len(p.gone) > 0:
		return fmt.Errorf("%s\nSo %w", strings.Join(p.gone, "\n"), s.refuseDamaged(ctx, store, r, p.survey))
	case !r.SkipDamaged:
		return s.refuseDamaged(ctx, store, r, p.survey)
	}
	return nil
}

// run makes an attempt. If a node meets damage that sizes do not show, it finds all such damage, and says how to go on.
func (s *Service) run(ctx context.Context, j *job, store objstore.Store, r bucketjob.Restore, p *plan) error {
	err := s.attempt(ctx, &j.progress, p)
	if errors.Is(err, errDamaged) && p.survey.depth == readNone {
		switch p.survey, err = surveyPoint(ctx, p.point, p.survey.storeOf, readDownloads, &j.progress); {
		case err != nil:
		case len(p.survey.lost) > 0:
			return fmt.Errorf("%w\nUntil then, or until --cancel, no topic can be created", s.refuseDamaged(ctx, store, r, p.survey))
		default: // no record needs what is damaged
			err = s.attempt(ctx, &j.progress, p)
		}
	}
	if err != nil {
		return fmt.Errorf("%s. The restore has stopped: run this command again, or end it with --cancel. The nodes keep what they "+
			"have downloaded of this point (--folder=%s --at %s)", errorText(err), p.point.Folder, formatTime(p.point.Time))
	}
	return nil
}

// attempt begins a new restore attempt, builds the logs on all nodes, and commits the metadata.
func (s *Service) attempt(ctx context.Context, progress *jobs.Tracker, p *plan) error {
	began := time.Now()
	result, err := s.Submit(ctx, controller.BeginRestore{
		Point: meta.RestorePoint{Key: p.point.Key, Time: p.point.Time}, NextProducerID: p.image.NextProducerID,
	})
	if err != nil {
		return err
	}
	begun, _ := result.(controller.RestoreAdvanced)
	s.Logger.Info("Restoring the cluster", "from", p.sources[0].URL, "point", p.point.Key, "time", formatTime(p.point.Time))
	// Check and place again: since the plan was made, clients or the previous attempt may have created topics.
	if err := s.deleteConflictingTopics(ctx, p.point); err != nil {
		return err
	}
	cluster, err := s.awaitNodes(ctx)
	if err != nil {
		return err
	}
	if p.topics, err = s.place(p.point, cluster); err != nil {
		return err
	}
	parts, err := p.parts()
	if err != nil {
		return err
	}
	if p.aborted, err = s.buildOnAllNodes(ctx, progress, p, cluster, begun.Attempt); err != nil {
		return err
	}
	if err := s.writeSkipped(ctx, p); err != nil {
		return err
	}
	command := controller.ContinueRestore{
		Attempt: begun.Attempt, Sources: p.sources, Brokers: make(map[model.NodeID]model.BrokerEpoch),
	}
	for b := range cluster.Brokers.All() {
		command.Brokers[b.ID] = b.Epoch
	}
	for i, part := range parts {
		progress.Set("creating topics, in parts", int64(i), int64(len(parts)))
		command.Records = part
		command.Last = i == len(parts)-1
		if _, err := s.Submit(ctx, command); err != nil {
			return err
		}
	}
	s.Logger.Info("Restored the cluster", "point", p.point.Key, "topics", len(p.topics), "took",
		time.Since(began).Round(time.Millisecond))
	return nil
}

// cancelRestore cancels a restore that has not committed any restored metadata. Topics can then be created again, and
// the nodes delete the logs that they have built.
func (s *Service) cancelRestore(ctx context.Context) error {
	image, err := s.Relay.Newest(ctx)
	if err != nil {
		return err
	}
	if !image.Bucket.Restoring() {
		return errors.New("no restore is under way")
	}
	// UpdateBucket has no effect after a concurrent change of the Bucket, so repeat until the image shows the outcome.
	for ; len(image.Bucket.Sources) == 0; image = s.Relay.Image() {
		if !image.Bucket.Restoring() {
			return nil
		}
		next := image.Bucket
		next.Generation++
		next.Restore = meta.Restore{}
		if _, err := s.Submit(ctx, controller.UpdateBucket{Next: next}); err != nil {
			return err
		}
	}
	return errors.New("a part of the cluster has been restored: run chronik cluster restore to finish it, " +
		"or start the nodes with empty directories")
}

func (s *Service) lagMax(image *meta.Image) time.Duration { return s.remoteValues(image).LagMax }

// remoteValues returns the settings of the cluster that image describes, assuming that its nodes have this node's static settings.
func (s *Service) remoteValues(image *meta.Image) settings.RemoteValues {
	return s.Settings.In(image).RemoteValues()
}
