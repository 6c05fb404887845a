package metadata

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/test/measure/harness"
)

// snapshot encodes, writes and reads a snapshot of the image, as the quorum does it.
func (s *cluster) snapshot(context.Context) error {
	image := s.quorum.Image()
	path := filepath.Join(s.dir, "figures.snapshot")
	if err := s.writeSnapshot(image, path); err != nil {
		return err
	}
	before := heap()
	var read *meta.Image
	if err := s.timed("… read and decode", func() (err error) {
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		read, err = meta.DecodeSnapshot(data)
		return err
	}); err != nil {
		return err
	}
	taken := heap() - before
	s.results.Append("… memory of the image").Add("MiB", taken/harness.MiB).Add("bytes per partition", taken/float64(s.o.Partitions))
	if read.Topics.Len() != image.Topics.Len() || read.Index != image.Index {
		return errors.New("the image that was read is another")
	}
	return os.Remove(path)
}

func (s *cluster) writeSnapshot(image *meta.Image, path string) error {
	var data []byte
	if err := s.timed("snapshot: encode", func() error { data = meta.EncodeSnapshot(image); return nil }); err != nil {
		return err
	}
	s.results.Append("… its size").Add("MiB", float64(len(data))/harness.MiB)
	return s.timed("… write and sync", func() error { return vfs.WriteFileAtomically(vfs.OS(), path, data) })
}

// reopen opens the quorum anew, from its own snapshot and log.
func (s *cluster) reopen(ctx context.Context) error {
	if err := s.close(); err != nil {
		return err
	}
	return s.timed("the quorum started again, to the image applied", func() error { return s.open(ctx) })
}

// commands measures creating a large and a small topic, and fencing a broker.
func (s *cluster) commands(ctx context.Context) error {
	if err := s.timed("create a topic of 10000 partitions among them", func() error {
		return s.create(ctx, controller.CreateTopic{Name: "large", Partitions: commandPartitionsMax, ReplicationFactor: replicas})
	}); err != nil {
		return err
	}
	if err := s.timed("create a topic of one partition", func() error {
		return s.create(ctx, controller.CreateTopic{Name: "small", Partitions: 1, ReplicationFactor: replicas})
	}); err != nil {
		return err
	}
	return s.fence(ctx)
}

// fence fences a broker and elects new leaders for its partitions, as the active controller does if all brokers answer at
// once.
func (s *cluster) fence(ctx context.Context) error {
	const victim = 2
	timing := controller.Timing{Session: time.Hour, Retry: time.Second}
	supervisor := controller.NewSupervisor(s.quorum.Image(), time.Now(), timing, controller.Local{})
	before := s.quorum.Image()
	led := leads(before, victim)
	if err := s.timed(fmt.Sprintf("fence a broker that leads %d: decide, sync, apply", led), func() error {
		_, err := s.submit(ctx, controller.FenceBroker{Node: victim, Epoch: before.Brokers.ByID(victim).Epoch})
		return err
	}); err != nil {
		return err
	}
	var effects controller.Effects
	if err := s.timed("… the controller finds whom to ask", func() error {
		image := s.quorum.Image()
		supervisor.Apply(meta.Diff(before, image), image, time.Now())
		effects = supervisor.Effects()
		return nil
	}); err != nil {
		return err
	}
	commands := 0
	if err := s.timed(fmt.Sprintf("… %d brokers answer, one after the other; all are elected", len(effects.Questions)), func() error {
		// elect submits the supervisor's commands until it has no more.
		elect := func() error {
			for {
				wanted := supervisor.Effects().Commands
				if len(wanted) == 0 {
					return nil
				}
				old := s.quorum.Image()
				for _, c := range wanted {
					commands++
					if _, err := s.submit(ctx, c); err != nil {
						return err
					}
				}
				supervisor.Apply(meta.Diff(old, s.quorum.Image()), s.quorum.Image(), time.Now())
			}
		}
		// All answers arrive while the first command is in flight.
		for _, q := range effects.Questions {
			supervisor.Answer(time.Now(), answerTo(q))
		}
		if err := elect(); err != nil {
			return err
		}
		supervisor.Tick(time.Now().Add(timing.Retry)) // in case it still waits for a broker that has not answered
		return elect()
	}); err != nil {
		return err
	}
	s.results.Notef("commands for the elections: %d", commands)
	if left := leads(s.quorum.Image(), model.NoNode); left > 0 {
		return fmt.Errorf("%d partitions are without a leader", left)
	}
	return nil
}

func leads(image *meta.Image, node model.NodeID) int {
	count := 0
	for t := range image.Topics.All() {
		for i := range t.Partitions {
			if t.Partitions[i].Leader == node {
				count++
			}
		}
	}
	return count
}

// answerTo is what a broker with empty logs answers.
func answerTo(q controller.Question) controller.Answer {
	a := controller.Answer{Node: q.Node, BrokerEpoch: q.BrokerEpoch}
	for _, item := range q.Items {
		a.Items = append(a.Items, controller.AnswerItem{Topic: item.Topic, Partition: item.Partition, LeaderEpoch: item.LeaderEpoch})
	}
	return a
}

// failover measures how long a new active controller takes to start with this image.
func (s *cluster) failover(context.Context) error {
	image := s.quorum.Image()
	before := heap()
	var next *controller.Supervisor
	if err := s.timed("another controller becomes active", func() error {
		timing := controller.Timing{Session: time.Minute, Retry: time.Minute, Prefer: time.Minute}
		next = controller.NewSupervisor(image, time.Now(), timing, controller.Local{})
		next.Effects()
		return nil
	}); err != nil {
		return err
	}
	s.results.Append("… memory of what it knows beyond the image").Add("MiB", (heap()-before)/harness.MiB)
	next.NextTick()
	return nil
}
