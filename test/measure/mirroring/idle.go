package mirroring

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

const (
	idleGroup = "idle"
	// changeTrials is how often each change is timed. changePause is no multiple of the mirror's interval, so that the trials
	// meet it in different phases.
	changeTrials = 7
	changePause  = 2300 * time.Millisecond
)

// Idle is the command line of the measurement of an idle mirror. Each partition has a record, and a group's offset.
type Idle struct {
	Kafka              bool
	Topics, Partitions int
	Length             time.Duration
}

// Check validates the options.
func (o Idle) Check() error {
	if o.Topics < 1 || o.Partitions < 1 || o.Length <= 0 {
		return errors.New("-topics, -partitions and -length must be greater than 0")
	}
	return nil
}

// Run counts the bytes between the mirror and its source, and then times commits and new topics.
func (o Idle) Run(ctx context.Context, env *harness.Env) error {
	s := &source{Nodes: 1, Promoted: o.Partitions, env: env, chronik: !o.Kafka}
	s.results = table.New("An idle mirror", mirror{}.String())
	defer s.results.Print(env.Out)
	return s.run(ctx, func() error {
		s.proxy.Count() // the mirror connects later
		offsets, err := o.fill(ctx, s)
		if err != nil {
			return err
		}
		return s.copying(ctx, mirror{s}, s.proxy.Addr(), nil, func(t *target) error {
			if err := errors.Join(awaitOffsets(ctx, t, offsets), retry.Sleep(ctx, o.Length/2)); err != nil {
				return err
			}
			before, began := s.proxy.Bytes(), time.Now()
			if err := retry.Sleep(ctx, o.Length); err != nil {
				return err
			}
			s.record(mirror{}, fmt.Sprintf("%d topics of %d partitions, both directions, kB/s", o.Topics, o.Partitions), "≤ 34",
				float64(s.proxy.Bytes()-before)/1000/time.Since(began).Seconds())
			return s.timeChanges(ctx, t, offsets.Sorted()[0])
		})
	})
}

// fill creates the topics, and returns the offsets that the group has committed.
func (o Idle) fill(ctx context.Context, s *source) (offsets kadm.Offsets, _ error) {
	for i := range o.Topics {
		topic := fmt.Sprint("idle-topic-", i)
		if err := s.create(ctx, o.Partitions, topic); err != nil {
			return nil, err
		}
		producer, err := newProducer(s.node, topic)
		if err != nil {
			return nil, err
		}
		err = s.writeToAll(ctx, producer)
		producer.Close()
		if err != nil {
			return nil, err
		}
		for p := range int32(o.Partitions) {
			offsets.AddOffset(topic, p, 1, -1)
		}
	}
	return offsets, poll(ctx, func() error { return s.node.Admin.CommitAllOffsets(ctx, idleGroup, offsets) })
}

// timeChanges measures how long a commit and a new topic take from the source to the target.
func (s *source) timeChanges(ctx context.Context, t *target, offset kadm.Offset) error {
	timed := func(what string, change, arrival func() error) error {
		if err := errors.Join(retry.Sleep(ctx, changePause), change()); err != nil {
			return err
		}
		began := time.Now()
		err := arrival()
		s.record(mirror{}, what+" arrives after, s", "", time.Since(began).Seconds())
		return err
	}
	for i := range changeTrials {
		offset.At = int64(i % 2)
		offsets := kadm.OffsetsList{offset}.Offsets()
		topic := fmt.Sprint("new-topic-", i)
		err := errors.Join(
			timed("a commit", func() error { return s.node.Admin.CommitAllOffsets(ctx, idleGroup, offsets) },
				func() error { return awaitOffsets(ctx, t, offsets) }),
			timed("a new topic", func() error { return s.create(ctx, 1, topic) },
				func() error { return awaitRecords(ctx, t.admin, topic, 1, 0) }))
		if err != nil {
			return err
		}
	}
	return nil
}

// awaitOffsets waits until the target has the group's offsets.
func awaitOffsets(ctx context.Context, t *target, want kadm.Offsets) error {
	return poll(ctx, func() error {
		copied, err := t.admin.FetchOffsets(ctx, idleGroup)
		want.Each(func(o kadm.Offset) {
			if got, ok := copied.Lookup(o.Topic, o.Partition); err == nil && (!ok || got.At != o.At) {
				err = fmt.Errorf("the offset of %s-%d is not copied", o.Topic, o.Partition)
			}
		})
		return err
	})
}

// poll repeats try until it succeeds, for at most stepMax.
func poll(ctx context.Context, try func() error) error {
	ctx, cancel := context.WithTimeout(ctx, stepMax)
	defer cancel()
	for {
		if err := try(); err == nil || retry.Sleep(ctx, 10*quickly) != nil {
			return err
		}
	}
}
