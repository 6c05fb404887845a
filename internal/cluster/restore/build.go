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

// downloadsMax is how many remote logs are read at a time. Each takes the memory of one object.
const downloadsMax = 4

// build is this node's work for one attempt.
type build struct {
	progress jobs.Tracker
	cancel   context.CancelFunc
	done     chan struct{} // closed once the fields below are set
	logs     []partition.NewLog
	err      error
}

var errAttemptEnded = errors.New("the restore has been cancelled or begun again, or the node has restarted")

// Apply is called with each image before the partitions get it. When an attempt ends, it stops the build and discards the
// logs whose topics have not come back, so that the partitions never meet a log that is being built.
func (s *Service) Apply(image *meta.Image) {
	s.builds.Lock()
	defer s.builds.Unlock()
	if image.Bucket.Restore.Attempt == s.builds.attempt {
		return
	}
	b := s.builds.current
	s.builds.attempt, s.builds.current = image.Bucket.Restore.Attempt, nil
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
		s.Logger.Warn("Logs of a restore that has ended may be left", "error", err)
	}
}

// awaitBuild starts a build if necessary, and reports on it once it has ended, or when ctx ends.
func (s *Service) awaitBuild(ctx context.Context, r request) (answer, error) {
	b, err := s.buildOf(r)
	if err != nil {
		return answer{}, err
	}
	a := answer{Begun: true}
	select {
	case <-ctx.Done():
	case <-b.done:
		a.Finished, err = true, b.err
	}
	if errors.Is(err, context.Canceled) {
		err = errAttemptEnded
	}
	now := b.progress.Get()
	a.Done, a.Total = now.Done, now.Total
	return a, err
}

func (s *Service) buildOf(r request) (*build, error) {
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

// buildLogs makes the logs of this node's replicas, and returns when they are durable.
func (s *Service) buildLogs(ctx context.Context, b *build, w *work) error {
	storeOf, err := s.route(w.Sources)
	if err != nil {
		return err
	}
	p, err := point.Read(ctx, storeOf(w.Point), w.Point)
	if err != nil {
		return err
	}
	f := filler{point: p, storeOf: storeOf, progress: &b.progress, replicas: make(map[partitionID]*replica)}
	var logs []partition.NewLog
	var offsets int64
	names, count := make(map[string]bool), 0
	for _, wanted := range w.Topics {
		t := p.Image.Topics.ByID(wanted.ID)
		if t == nil || slices.ContainsFunc(wanted.Partitions, func(n model.Partition) bool { return n < 0 || int(n) >= len(t.Partitions) }) {
			return fmt.Errorf("the restore point lacks partitions of topic %s", wanted.Name)
		}
		values, err := p.Image.TopicLayers(t, model.NoNode, s.Static).TopicValues()
		if err != nil {
			return fmt.Errorf("the settings of topic %s: %w", wanted.Name, err)
		}
		names[wanted.Name], count = true, count+len(wanted.Partitions)
		for _, n := range wanted.Partitions {
			l := planLog(p, t, n)
			if l.cut == 0 {
				continue // it begins as a new partition does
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
		return f.fill(ctx)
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
	epoch model.LeaderEpoch // the partition's in the point
	log   *storage.Log
}

// filler appends a point's records to logs.
type filler struct {
	point    *point.Point
	storeOf  func(key string) objstore.Store
	progress *jobs.Tracker
	replicas map[partitionID]*replica
}

func (f *filler) fill(ctx context.Context) error {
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
			// An empty batch, as compaction leaves them, keeps the missing offsets from being used again.
			empty := record.NewBuilder(record.BuildOptions{BaseOffset: r.cut - 1, LeaderEpoch: r.epoch})
			empty.SetLastOffset(r.cut - 1)
			if err := f.append(ctx, r, empty.Build()); err != nil {
				return err
			}
		}
		// Only open transactions are remembered. A producer that has connected early may have the id of an old one, and
		// its batches would be taken for duplicates.
		r.log.ExpireProducers(math.MaxInt64 / 2)
	}
	return nil
}

// copyRemoteLogs downloads the remote logs that replicas must have on disk.
func (f *filler) copyRemoteLogs(ctx context.Context) error {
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

func (f *filler) append(ctx context.Context, r *replica, batches []byte) error {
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
