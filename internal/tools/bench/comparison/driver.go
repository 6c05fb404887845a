package comparison

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/result"
)

// A topic is replaced once its replicas hold more than this. Each partition adds to it, because it takes time to create.
const (
	topicBytesMax     = 1500e6
	partitionBytesMax = 15e6
)

// driver runs loads on one set of nodes. It keeps one topic at a time: old ones would fill the disk, and their idle partitions would
// slow Kafka's replication down.
type driver struct {
	*turn
	nodes Nodes
	warm  bool // the nodes have had the scenario's long warm-up

	topic      string // Shape.Topic of the present topic; empty if there is none
	generation int    // is part of the topic's name, because a name cannot be used again at once
	written    int64  // bytes in all its replicas
	replaced   bool   // the present shape has filled a topic before
}

func (d *driver) topicName() string { return fmt.Sprintf("%s-g%d", d.topic, d.generation) }

// turnTo deletes the present topic, unless the shape uses it too.
func (d *driver) turnTo(ctx context.Context, s Shape) error {
	d.replaced = false
	if s.Topic == d.topic {
		return nil
	}
	return d.deleteTopic(ctx)
}

func (d *driver) deleteTopic(ctx context.Context) error {
	if d.topic == "" {
		return nil
	}
	name := d.topicName()
	d.topic, d.generation, d.written = "", d.generation+1, 0
	return d.nodes.DeleteTopic(ctx, name)
}

// makeRoom deletes the topic if it is full, unless the shape reads what is in it.
func (d *driver) makeRoom(ctx context.Context, s Shape) error {
	if s.Reads || s.Backlog > 0 || d.written <= topicBytesMax+partitionBytesMax*int64(s.Partitions) {
		return nil
	}
	d.replaced = true
	return d.deleteTopic(ctx)
}

// load runs a shape. At a fixed rate it is no error if no record was acknowledged in time: the rate was not sustained.
func (d *driver) load(ctx context.Context, s Shape) (result.Result, error) {
	if s.Topic != "" {
		d.topic = s.Topic
		s.Topic = d.topicName()
	}
	bootstrap := d.nodes.Bootstrap()
	found, err := d.Load(ctx, bootstrap, s)
	if len(found.Sides) > 0 && s.Topic != "" && !s.Reads {
		d.written += found.Sides[0].Bytes * int64(len(bootstrap))
	}
	if s.Rate > 0 && errors.Is(err, result.ErrNoRecords) {
		return found, nil
	}
	return found, err
}

// prepare brings topic, disk and page cache into the state in which a shape is measured.
func (d *driver) prepare(ctx context.Context, s Shape) (err error) {
	switch {
	case s.Reads:
		return nil
	case s.Backlog > 0 || s.Cleaned: // their figures depend on what is in the topic
		err = d.deleteTopic(ctx)
	case d.replaced || !d.column.JIT: // a JVM must not meet its first deletion now, because new code paths make it compile again
		err = d.makeRoom(ctx, s)
	}
	if err != nil {
		return err
	}
	if err := d.fill(ctx, s); err != nil {
		return err
	}
	return d.nodes.DropCaches(ctx)
}

// fill writes what a shape needs in a new topic: its backlog, or a first record in each partition.
func (d *driver) fill(ctx context.Context, s Shape) error {
	switch {
	case d.topic != "":
		return nil
	case s.Backlog > 0:
		s.Records, s.Backlog, s.Rate, s.Length = s.Backlog, 0, 0, time.Hour
	case s.Primed && s.WarmUp > 0:
		s.Length = s.WarmUp
	default:
		return nil
	}
	s.WarmUp, s.Verify = 0, false
	if _, err := d.load(ctx, s); !errors.Is(err, result.ErrNoRecords) {
		return err
	}
	return nil
}
