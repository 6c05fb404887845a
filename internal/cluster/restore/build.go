package restore

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/jobs"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// downloadsMax is the number of remote logs that are downloaded concurrently. Each download holds one object in memory.
const downloadsMax = 4

// build is the background task that creates this node's replica logs for one restore attempt.
type build struct {
	progress jobs.Tracker
	cancel   context.CancelFunc
	done     chan struct{} // closed once the fields below are set
	logs     []partition.NewLog
	err      error
}

var errAttemptEnded = errors.New("the restore has been cancelled or begun again, or the node has restarted")

// Apply must be called with each image before the partitions apply it. When the image ends a restore attempt, Apply
// stops the build, so that the partitions never open a log that is still being written. It then deletes the built logs
// that the image does not assign to this node.
func (s *Service) Apply(image *meta.Image) {
	s.builds.Lock()
	defer s.builds.Unlock()
	if image.Bucket.Restore.Attempt == s.builds.attempt {
		return
	}
	b := s.builds.current
	s.builds.attempt = image.Bucket.Restore.Attempt
	s.builds.current = nil
	if b == nil {
		return
	}
	b.cancel()
	<-b.done
	unused := slices.DeleteFunc(b.logs, func(l partition.NewLog) bool {
		t := image.Topics.ByID(l.Topic)
		return t != nil && slices.Contains(t.Partitions[l.Name.Partition].Replicas, s.Relay.Node)
	})
	if err := s.Relay.Partitions.DiscardLogs(unused); err != nil {
		s.Logger.Warn("Deleting the unused logs of a restore failed; they may remain on disk", "error", err)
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
	b := &build{cancel: cancel, done: make(chan struct{})}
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
	storeOf, err := s.route(w.Sources)
	if err != nil {
		return err
	}
	p, err := point.Read(ctx, storeOf(w.Point), w.Point)
	if err != nil {
		return err
	}
	f := logLoader{point: p, storeOf: storeOf, progress: &b.progress, replicas: make(map[partitionID]*replica)}
	var logs []partition.NewLog
	var offsets int64
	names := make(map[string]bool)
	count := 0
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
		count += len(wanted.Partitions)
		for _, n := range wanted.Partitions {
			l := planLog(p, t, n)
			if l.cut == 0 {
				continue // the partition never had records, so its log is created as for a new topic
			}
			name := model.TopicPartition{Topic: wanted.Name, Partition: n}
			logs = append(logs, partition.NewLog{Name: name, Topic: t.ID, Start: l.localStart, Values: &values})
			f.replicas[partitionID{t.ID, n}] = &replica{logPlan: l, name: name, epoch: t.Partitions[n].LeaderEpoch}
			offsets += int64(l.end - l.localStart)
		}
	}
	b.progress.Set("", 0, offsets)
	if err := s.Relay.Partitions.CheckRoom(count); err != nil {
		return err
	}
	if err := s.Relay.Partitions.SetLeftoversAside(names); err != nil {
		return err
	}
	b.logs = logs
	return s.Relay.Partitions.BuildLogs(logs, func(opened []*storage.Log) error {
		for i, l := range logs {
			f.replicas[partitionID{l.Topic, l.Name.Partition}].log = opened[i]
		}
		return f.load(ctx)
	})
}

type partitionID struct {
	topic     model.TopicID
	partition model.Partition
}

// replica is a log that is being built.
type replica struct {
	logPlan
	name  model.TopicPartition
	epoch model.LeaderEpoch // the partition's leader epoch in the restore point
	log   *storage.Log
}

// logLoader downloads a restore point's records into the new logs.
type logLoader struct {
	point    *point.Point
	storeOf  func(key string) objstore.Store
	progress *jobs.Tracker
	replicas map[partitionID]*replica
}

// load appends the required remote logs and then the tails, and makes each log end at its offset in the consistent cut.
func (f *logLoader) load(ctx context.Context) error {
	if err := f.copyRemoteLogs(ctx); err != nil {
		return err
	}
	want := func(topic model.TopicID, n model.Partition) bool { return f.replicas[partitionID{topic, n}] != nil }
	if err := f.point.ReadTails(ctx, f.storeOf(f.point.Key), want, func(piece point.Piece) error {
		return f.append(ctx, f.replicas[partitionID{piece.Topic, piece.Partition}], piece.Batches)
	}); err != nil {
		return err
	}
	for _, r := range f.replicas {
		if r.log.EndOffset() < r.cut {
			// The last records were compacted away or never uploaded. An empty batch at cut-1 moves the log end to the
			// cut, so that their offsets are not assigned again.
			empty := record.NewBuilder(record.BuildOptions{BaseOffset: r.cut - 1, LeaderEpoch: r.epoch})
			empty.SetLastOffset(r.cut - 1)
			if err := f.append(ctx, r, empty.Build()); err != nil {
				return err
			}
		}
		// Drop the state of all producers without an open transaction. A producer that connected to this cluster before
		// the restore may have the id of an old producer, and its batches would be mistaken for duplicates.
		r.log.ExpireProducers(math.MaxInt64 / 2)
	}
	return nil
}

// copyRemoteLogs downloads the remote logs that replicas must have on disk, which are the compacted ones.
func (f *logLoader) copyRemoteLogs(ctx context.Context) error {
	reader := logReader(f.storeOf)
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(downloadsMax)
	for _, r := range f.replicas {
		if r.remote == nil || r.localStart >= r.remote.End {
			continue
		}
		group.Go(func() error {
			for batches, err := range reader.Batches(ctx, r.remote, r.localStart) {
				if err == nil {
					err = f.append(ctx, r, batches)
				}
				if err != nil {
					return fmt.Errorf("%s: %w", r.name, err)
				}
			}
			return nil
		})
	}
	return group.Wait()
}

func (f *logLoader) append(ctx context.Context, r *replica, batches []byte) error {
	if err := ctx.Err(); err != nil || len(batches) == 0 {
		return err
	}
	if err := r.log.Full(); err != nil {
		return err
	}
	before := r.log.EndOffset()
	end, err := r.log.AppendFollower(batches)
	if err == nil {
		f.progress.Add(int64(min(end, r.end) - min(before, r.end)))
	}
	return err
}
