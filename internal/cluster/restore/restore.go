package restore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/jobs"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// restore carries out the steps in the package's comment.
func (s *Service) restore(ctx context.Context, j *job, r bucketjob.Restore) (result *bucketjob.Restored, _ error) {
	store, err := s.Open(r.From)
	if err != nil {
		return nil, err
	}
	cluster, err := s.awaitNodes(ctx)
	if err != nil {
		return nil, err
	}
	var p *plan // nil if the restore is complete
	if bucket := &cluster.Bucket; len(bucket.Sources) > 0 && !bucket.Restoring() {
		name, _ := point.ParseKey(bucket.Restore.Point.Key)
		result = &bucketjob.Restored{Point: describePoint(name), Already: true, TakenOver: bucket.Sources[0].Owned, Topics: []bucketjob.Topic{}}
		result.ClusterID, err = checkSamePoint(ctx, store, r, bucket)
	} else {
		p, result, err = s.prepare(ctx, store, r, cluster)
	}
	if err == nil && r.TakeOver && !result.TakenOver {
		_, err = s.checkGone(ctx, store, result.Point.Folder)
	}
	if err != nil {
		return nil, err
	}
	result.DryRun, result.TakenOver = r.DryRun, result.TakenOver || r.TakeOver
	result.Notes = append([]string{}, result.Notes...)
	if !result.TakenOver {
		result.Notes = append(result.Notes, "Old records stay in the other cluster's folder. If that cluster still runs, it will delete "+
			"them. If it is gone for good, repeat this command with --take-over, so that retention applies there.")
	}
	if r.DryRun {
		return result, nil
	}
	j.changing.Store(true)
	if p != nil {
		if err := s.attempt(ctx, &j.progress, p); err != nil {
			s.Logger.Warn("The restore has stopped; chronik cluster restore continues it", "point", p.point.Key, "error", err)
			return nil, fmt.Errorf("%s. The restore has stopped: run this command again, or end it with --cancel", explain(err))
		}
	}
	if r.TakeOver {
		if err := s.takeOver(ctx, store); err != nil {
			return nil, fmt.Errorf("the cluster is restored, but has not taken the folder over: %s", explain(err))
		}
		s.Logger.Info("Took over the folder of the cluster that this one was restored from", "folder", result.Point.Folder)
	}
	j.changing.Store(false)
	if err := s.awaitSync(ctx, &j.progress); err != nil {
		return nil, fmt.Errorf("the cluster is restored, but not all partitions are in sync: %s. Run this command again to wait for them",
			explain(err))
	}
	return result, nil
}

// prepare plans a restore and describes it. It changes nothing.
func (s *Service) prepare(ctx context.Context, store objstore.Store, r bucketjob.Restore, cluster *meta.Image) (
	p *plan, _ *bucketjob.Restored, err error,
) {
	if !cluster.Version.HasRemoteLogs() {
		return nil, nil, &meta.VersionNeededError{Needed: meta.Version4, InForce: cluster.Version}
	}
	p = &plan{sources: cluster.Bucket.Sources}
	if len(p.sources) > 0 {
		if _, err = checkSamePoint(ctx, store, r, &cluster.Bucket); err == nil {
			p.point, err = point.Read(ctx, store, cluster.Bucket.Restore.Point.Key)
		}
	} else if p.point, err = choosePoint(ctx, store, r, cluster.Bucket.ID); err == nil {
		p.sources, err = sourcesOf(ctx, store, r.From, p.point)
	}
	if err == nil {
		err = checkContent(p.point)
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
	inTheWay, err := s.checkEmpty(ctx, p.point)
	if err == nil {
		err = checkNotOwn(p.sources, cluster.Bucket.ID)
	}
	if err != nil {
		return nil, nil, err
	}
	if p.topics, err = s.place(p.point, cluster); err != nil {
		return nil, nil, err
	}
	if _, err := p.parts(); err != nil {
		return nil, nil, err
	}
	var replaced []string
	for _, t := range inTheWay {
		replaced = append(replaced, t.Name)
	}
	described := p.describe(cluster)
	described.Notes = appendNote(described.Notes, "Clients have connected early. What they have created is replaced", replaced)
	return p, described, nil
}

// attempt builds the logs and commits the metadata.
func (s *Service) attempt(ctx context.Context, shown *jobs.Tracker, p *plan) error {
	began := time.Now()
	result, err := s.Submit(ctx, controller.BeginRestore{
		Point: meta.RestorePoint{Key: p.point.Key, Time: p.point.Time}, NextProducerID: p.image.NextProducerID,
	})
	if err != nil {
		return err
	}
	begun, _ := result.(controller.RestoreAdvanced)
	s.Logger.Info("Restoring the cluster", "from", p.sources[0].URL, "point", p.point.Key, "time", formatTime(p.point.Time))
	// Topics may have come since the plan was made, also from an attempt that this one has ended.
	if err := s.clearNames(ctx, p.point); err != nil {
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
	if err := s.buildEverywhere(ctx, shown, p, cluster, begun.Attempt); err != nil {
		return err
	}
	command := controller.ContinueRestore{Attempt: begun.Attempt, Sources: p.sources, Brokers: make(map[model.NodeID]model.BrokerEpoch)}
	for b := range cluster.Brokers.All() {
		command.Brokers[b.ID] = b.Epoch
	}
	for i, part := range parts {
		shown.Set("creating topics, in parts", int64(i), int64(len(parts)))
		command.Records, command.Last = part, i == len(parts)-1
		if _, err := s.Submit(ctx, command); err != nil {
			return err
		}
	}
	s.Logger.Info("Restored the cluster", "point", p.point.Key, "topics", len(p.topics), "took", time.Since(began).Round(time.Millisecond))
	return nil
}

// cancelRestore lets the cluster create topics again. The nodes then discard what they have built.
func (s *Service) cancelRestore(ctx context.Context) error {
	image, err := s.Relay.Newest(ctx)
	if err != nil {
		return err
	}
	if !image.Bucket.Restoring() {
		return errors.New("no restore is under way")
	}
	for ; len(image.Bucket.Sources) == 0; image = s.Relay.Image() {
		if !image.Bucket.Restoring() {
			return nil
		}
		next := image.Bucket
		next.Generation, next.Restore = next.Generation+1, meta.Restore{}
		if _, err := s.Submit(ctx, controller.UpdateBucket{Next: next}); err != nil {
			return err
		}
	}
	return errors.New("a part of the cluster has been restored: run chronik cluster restore to finish it, " +
		"or start the nodes with empty directories")
}

// lagMax returns remote.storage.lag.max.ms of a cluster, supposing that its nodes were started as this one.
func (s *Service) lagMax(image *meta.Image) time.Duration {
	return settings.Layers{BrokerDefault: image.Configs.Of(meta.Resource{Type: meta.BrokerResource}), Static: s.Static}.RemoteValues().LagMax
}
