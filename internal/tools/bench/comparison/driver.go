package comparison

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/internal/tools/bench/warmup"
)

// A topic is replaced once its replicas hold more than this. Each partition adds to it, because it takes time to create.
const (
	topicBytesMax     = 1500e6
	partitionBytesMax = 15e6
)

// Driver runs shapes on one set of nodes: for each, first WarmUp and then Measure. It keeps one topic at a time: old ones would fill
// the disk, and their idle partitions would slow Kafka's replication down.
type Driver struct {
	Nodes Nodes
	Load  Load
	// Rule is that of the long warm-up. Without a Min there is no warm-up at all, as for nodes that are no JVMs.
	Rule warmup.Rule
	// Warm says that the nodes have had the long warm-up. Later ones last until they have settled, or for Limit.
	Warm  bool
	Limit time.Duration

	topic      string // Shape.Topic of the present topic; empty if there is none
	generation int    // is part of the topic's name, because a name cannot be used again at once
	written    int64  // bytes in all its replicas
	replaced   bool   // the present shape has filled a topic before
}

func (d *Driver) topicName() string { return fmt.Sprintf("%s-g%d", d.topic, d.generation) }

// turnTo deletes the present topic, unless the shape uses it too.
func (d *Driver) turnTo(ctx context.Context, s Shape) error {
	d.replaced = false
	if s.Topic == d.topic {
		return nil
	}
	return d.DeleteTopic(ctx)
}

// DeleteTopic deletes the present topic, if there is one.
func (d *Driver) DeleteTopic(ctx context.Context) error {
	if d.topic == "" {
		return nil
	}
	name := d.topicName()
	d.topic, d.generation, d.written = "", d.generation+1, 0
	return d.Nodes.DeleteTopic(ctx, name)
}

// makeRoom deletes the topic if it is full, unless the shape reads what is in it.
func (d *Driver) makeRoom(ctx context.Context, s Shape) error {
	if s.Reads || s.Backlog > 0 || d.written <= topicBytesMax+partitionBytesMax*int64(s.Partitions) {
		return nil
	}
	d.replaced = true
	return d.DeleteTopic(ctx)
}

// load runs a shape. At a fixed rate it is no error if no record was acknowledged in time: the rate was not sustained.
func (d *Driver) load(ctx context.Context, s Shape) (result.Result, error) {
	if s.Topic != "" {
		d.topic = s.Topic
		s.Topic = d.topicName()
	}
	bootstrap := d.Nodes.Bootstrap()
	found, err := d.Load(ctx, bootstrap, s)
	if len(found.Sides) > 0 && s.Topic != "" && !s.Reads {
		d.written += found.Sides[0].Bytes * int64(len(bootstrap))
	}
	if s.Rate > 0 && errors.Is(err, result.ErrNoRecords) {
		return found, nil
	}
	return found, err
}

// Measure runs a shape's measured load, and watches the nodes meanwhile.
func (d *Driver) Measure(ctx context.Context, s Shape) (l Loaded, err error) {
	if err := d.prepare(ctx, s); err != nil {
		return l, err
	}
	if s.DiskWrites > 0 {
		if err := d.Nodes.LimitDisk(s.DiskWrites); err != nil {
			return l, err
		}
		defer func() { err = errors.Join(err, d.Nodes.LimitDisk(0)) }()
	}
	var failure error
	endProbe := d.startProbe(ctx, s)
	samples, err := sampleUsage(d.Nodes, func() { l.Result, failure = d.load(ctx, s) })
	syncs, probeErr := endProbe()
	ended := l.Started.Add(time.Duration(l.Seconds * float64(time.Second)))
	l.Used, l.syncs = usageBetween(samples, l.Started, ended), syncsBetween(syncs, l.Started, ended)
	return l, errors.Join(failure, err, probeErr)
}

// startProbe starts the probe of the disk, if the shape has one.
func (d *Driver) startProbe(ctx context.Context, s Shape) (end func() ([]DiskSync, error)) {
	ctx, cancel := context.WithCancel(ctx)
	var probe errgroup.Group
	var syncs []DiskSync
	if s.Probed {
		probe.Go(func() (err error) { syncs, err = d.Nodes.ProbeDisk(ctx); return err })
	}
	return func() ([]DiskSync, error) {
		cancel()
		err := probe.Wait()
		return syncs, err
	}
}

// prepare brings topic, disk and page cache into the state in which a shape is measured.
func (d *Driver) prepare(ctx context.Context, s Shape) (err error) {
	switch {
	case s.Reads:
		return nil
	case s.Backlog > 0 || s.Cleaned: // their figures depend on what is in the topic
		err = d.DeleteTopic(ctx)
	case d.replaced || !d.Warm: // a JVM must not meet its first deletion now, because new code paths make it compile again
		err = d.makeRoom(ctx, s)
	}
	if err != nil {
		return err
	}
	if err := d.fill(ctx, s); err != nil {
		return err
	}
	return d.Nodes.DropCaches(ctx)
}

// fill writes what a shape needs in a new topic: its backlog, or a first record in each partition.
func (d *Driver) fill(ctx context.Context, s Shape) error {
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
