package metadata

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/test/measure/table"
)

const (
	replicas = 3
	// commandPartitionsMax is how many partitions one command may create.
	commandPartitionsMax = 10_000
)

// cluster is the metadata quorum of a simulated cluster.
type cluster struct {
	o       Options
	results *table.Table
	dir     string
	quorum  *quorum.Quorum
	end     func() error // ends the quorum
}

// open starts the quorum, and waits until it has loaded its directory.
func (s *cluster) open(ctx context.Context) error {
	logger := slog.New(slog.DiscardHandler)
	disk := storage.NewDisk(storage.DiskOptions{FS: vfs.OS(), Dir: s.dir, Logger: logger, RecoveryPointInterval: time.Minute})
	q, err := quorum.New(quorum.Options{
		Node: 1, FS: vfs.OS(), Dir: s.dir, Disk: disk, Logger: logger,
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	var running errgroup.Group
	running.Go(func() error { return disk.Run(ctx) })
	running.Go(func() error { return q.Run(ctx) })
	s.quorum = q
	s.end = func() error {
		cancel()
		return errors.Join(running.Wait(), q.Close())
	}
	_, err = q.Await(ctx, func(i *meta.Image) bool { return i.ClusterID != "" })
	return err
}

func (s *cluster) close() error {
	if s.end == nil {
		return nil
	}
	end := s.end
	s.end = nil
	return end()
}

func (s *cluster) submit(ctx context.Context, command controller.Command) (any, error) {
	return s.quorum.Submit(ctx, command)
}

// fill registers the brokers and creates the partitions.
func (s *cluster) fill(ctx context.Context) error {
	for id := range s.o.Brokers {
		if err := s.register(ctx, model.NodeID(id+1)); err != nil {
			return err
		}
	}
	what := fmt.Sprintf("create %d partitions × %d, a command for each %d", s.o.Partitions, replicas, commandPartitionsMax)
	return s.timed(what, func() error { return s.createAll(ctx) })
}

func (s *cluster) register(ctx context.Context, id model.NodeID) error {
	result, err := s.submit(ctx, controller.RegisterBroker{
		Node: id, Incarnation: model.NewUUID(), Directory: model.NewUUID(), Fenced: true, Supports: meta.Supported,
		Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Host: "localhost", Port: 9092, Protocol: "PLAINTEXT"}},
	})
	if err != nil {
		return err
	}
	_, err = s.submit(ctx, controller.UnfenceBroker{Node: id, Epoch: result.(controller.RegisteredBroker).Epoch})
	return err
}

func (s *cluster) createAll(ctx context.Context) error {
	for made := 0; made < s.o.Partitions; {
		var topics []controller.CreateTopic
		for room := min(commandPartitionsMax, s.o.Partitions-made); room > 0; {
			count := min(s.o.PerTopic, room)
			topics = append(topics, controller.CreateTopic{Name: fmt.Sprint("topic-", made),
				Partitions: int32(count), ReplicationFactor: replicas})
			made = made + count
			room = room - count
		}
		if err := s.create(ctx, topics...); err != nil {
			return err
		}
	}
	return nil
}

func (s *cluster) create(ctx context.Context, topics ...controller.CreateTopic) error {
	result, err := s.submit(ctx, controller.CreateTopics{Topics: topics})
	if err != nil {
		return err
	}
	for _, t := range result.(controller.CreateTopicsResult).Topics {
		if t.Err != nil {
			return fmt.Errorf("topic %s: %w", t.Name, t.Err)
		}
	}
	return nil
}
