package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/jobs"
)

// build is the background task that creates this node's replica logs for one restore attempt.
type build struct {
	restore  restoreID
	tails    map[partitionID]point.TailPosition
	progress jobs.Tracker
	cancel   context.CancelFunc
	done     chan struct{} // closed once aborted and err are set
	aborted  abortedLogs
	err      error
}

var errAttemptEnded = errors.New("the restore has been cancelled or begun again, or the node has restarted")

// Apply must be called with each image before the partitions apply it. When the image ends a restore attempt, Apply
// stops the build, so that the partitions never open a log that is still being written. When it ends the restore, Apply
// also deletes the built logs that the image does not assign to this node.
func (s *Service) Apply(image *meta.Image) {
	s.builds.Lock()
	defer s.builds.Unlock()
	if image.Bucket.Restore.Attempt == s.builds.attempt {
		return
	}
	s.builds.attempt = image.Bucket.Restore.Attempt
	if b := s.builds.current; b != nil {
		b.cancel()
		<-b.done
		s.builds.current = nil
	}
	if next := restoreIn(image); next != s.builds.restore {
		if s.builds.restore != (restoreID{}) {
			s.releaseLogs(s.builds.restore, image)
		}
		s.builds.restore = next
		s.builds.tails = make(map[partitionID]point.TailPosition)
	}
}

// awaitBuild starts the requested build if necessary, waits until the build or ctx ends, and returns the build's progress.
func (s *Service) awaitBuild(ctx context.Context, r request) (response, error) {
	b, err := s.ensureBuild(r)
	if err != nil {
		return response{}, err
	}
	resp := response{Begun: true}
	select {
	case <-ctx.Done():
	case <-b.done:
		resp.Finished = true
		resp.Aborted = b.aborted
		err = b.err
	}
	if errors.Is(err, context.Canceled) {
		err = errAttemptEnded
	}
	now := b.progress.Get()
	resp.Done = now.Done
	resp.Total = now.Total
	return resp, err
}

// ensureBuild returns the build of the request's attempt, and starts the build on the first request.
func (s *Service) ensureBuild(r request) (*build, error) {
	s.builds.Lock()
	defer s.builds.Unlock()
	switch {
	case r.Attempt != s.builds.attempt, s.builds.current == nil && r.Work == nil:
		return nil, errAttemptEnded
	case s.builds.current != nil:
		return s.builds.current, nil
	}
	ctx, cancel := context.WithCancel(s.ctx)
	b := &build{restore: s.builds.restore, tails: s.builds.tails, cancel: cancel, done: make(chan struct{})}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.spawnLocked(func() {
		defer close(b.done)
		defer cancel()
		b.err = s.buildLogs(ctx, b, r.Work)
	}); err != nil {
		return nil, err
	}
	s.builds.current = b
	return b, nil
}

// buildLogs creates this node's replica logs from the restore point, and returns when they are durable.
func (s *Service) buildLogs(ctx context.Context, b *build, w *work) error {
	if s.URL == "" {
		return errNoStore
	}
	storeOf := s.route(w.Sources, outageMax)
	p, err := point.Read(ctx, storeOf(w.Point), w.Point)
	if err != nil {
		return err
	}
	f := logLoader{point: p, storeOf: storeOf, progress: &b.progress, replicas: make(map[partitionID]*replica), lostTails: w.LostTails}
	var logs []partition.NewLog
	var claimed []builtLog
	var offsets int64
	names := make(map[string]bool)
	for _, wanted := range w.Topics {
		t := p.Image.Topics.ByID(wanted.ID)
		if t == nil || slices.ContainsFunc(wanted.Partitions, func(n model.Partition) bool { return n < 0 || int(n) >= len(t.Partitions) }) {
			return fmt.Errorf("the restore point lacks partitions of topic %s", wanted.Name)
		}
		values, err := p.Image.TopicLayers(t, model.NoNode, s.Static).TopicValues()
		if err != nil {
			return fmt.Errorf("the settings of topic %s: %w", wanted.Name, err)
		}
		names[wanted.Name] = true
		for _, n := range wanted.Partitions {
			amendment := wanted.Amendments[n]
			l := amendment.applyTo(planLog(p, t, n))
			if l.cut == 0 {
				continue // the partition never had records, so its log is created as for a new topic
			}
			name, gaps := model.TopicPartition{Topic: wanted.Name, Partition: n}, l.gapsWith(wanted.Gaps[n])
			logs = append(logs, partition.NewLog{Name: name, Topic: t.ID, Start: l.localStart, Values: &values})
			f.replicas[partitionID{t.ID, n}] = &replica{
				logPlan: l, name: name, epoch: t.Partitions[n].LeaderEpoch, gaps: gaps, manifestLost: slices.Contains(wanted.LostManifests, n),
				undecided: make(map[model.ProducerID][]gap), amendment: amendment,
			}
			claimed = append(claimed, builtLog{Name: name, Topic: t.ID, Gaps: len(gaps) > 0 || amendment != nil})
			offsets += int64(l.end - l.localStart)
		}
	}
	b.progress.Set("", 0, offsets)
	var loading error
	if err = s.claimLogs(b.restore, names, claimed); err == nil {
		err = s.Relay.Partitions.Dirs.BuildLogs(logs, func(opened []*storage.Log) error {
			for i, l := range logs {
				f.replicas[partitionID{l.Topic, l.Name.Partition}].log = opened[i]
			}
			loading = f.load(ctx, b.tails)
			b.aborted = f.aborted()
			return nil
		})
	}
	if err != nil { // a disk has failed, so the next attempt cannot trust these logs
		s.releaseLogs(b.restore, s.Relay.Image())
	}
	return errors.Join(loading, err)
}
