package service

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/group/trend"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Options configure a Coordinator.
type Options struct {
	Node        model.NodeID
	Partitions  *partition.Set
	Image       func() *meta.Image
	Config      group.Config
	ShareStates ShareStates
	Leaders     Leaders
	Budget      *coordinator.Budget
	Logger      *slog.Logger
}

// Coordinator serves the groups whose partition of the offsets topic this node leads. All methods may
// be called concurrently. Those that answer a request may block until their ctx ends.
type Coordinator struct {
	node        model.NodeID
	config      group.Config
	image       func() *meta.Image
	logger      *slog.Logger
	runtime     *coordinator.Runtime[*machine]
	shareStates ShareStates
	leaders     Leaders
	trends      trend.Store
	sampler     trend.Sampler

	counters struct {
		sync.Mutex
		group.Stats
	}
}

type (
	outcome = coordinator.Outcome
	waiter  = coordinator.Waiter
	// event is what a request does to the state machine. It answers the waiter, now or later.
	event = func(*group.Groups, time.Time, *waiter) outcome
)

// New returns a coordinator that leads no partition yet.
func New(o Options) *Coordinator {
	return newCoordinator(o, func(p model.Partition, epoch model.LeaderEpoch) (coordinator.Log, error) {
		return coordinator.OpenLog(o.Partitions, model.TopicPartition{Topic: group.OffsetsTopic, Partition: p}, epoch)
	})
}

func newCoordinator(o Options, open func(model.Partition, model.LeaderEpoch) (coordinator.Log, error)) *Coordinator {
	o.Config.Node = o.Node
	c := &Coordinator{
		node: o.Node, config: o.Config, image: o.Image, shareStates: o.ShareStates, leaders: o.Leaders,
		logger: o.Logger.With("component", "groups"),
	}
	c.runtime = coordinator.New(coordinator.Options[*machine]{
		Gate:   o.Partitions.Gate(),
		Logger: c.logger, Open: open, Budget: o.Budget, Weight: group.WeightOf,
		New: func(model.Partition, model.LeaderEpoch) *machine {
			return &machine{Groups: group.NewGroups(o.Config), c: c, image: new(meta.Image)}
		},
	})
	c.sampler.Measure = func(ctx context.Context) { c.MeasureLag(ctx) }
	return c
}

// Run serves until ctx ends.
func (c *Coordinator) Run(ctx context.Context) error {
	defer c.sampler.Close()
	return c.runtime.Run(ctx)
}

// Elected starts serving a partition's groups. It does not block.
func (c *Coordinator) Elected(p model.Partition, epoch model.LeaderEpoch) {
	c.runtime.Elected(p, epoch)
}

// Resigned stops serving a partition's groups. It does not block.
func (c *Coordinator) Resigned(p model.Partition) { c.runtime.Resigned(p) }

// TopicsChanged removes the offsets of deleted topics, and restores those of undeleted ones. It does not block.
func (c *Coordinator) TopicsChanged(delta meta.Delta, image *meta.Image) {
	deleted := delta.Deleted
	if len(deleted)+len(delta.Created) == 0 {
		return
	}
	c.runtime.Tell(func(m *machine, now time.Time) outcome {
		m.observeIfNewer(image)
		return m.withFreshImage().TopicsChanged(now, deleted)
	})
}

// PartitionFor returns the partition of the offsets topic that stores a group.
func (c *Coordinator) PartitionFor(groupID string) model.Partition {
	count := int(c.config.OffsetsPartitions)
	if topic := c.image().Topics.ByName(group.OffsetsTopic); topic != nil {
		count = len(topic.Partitions)
	}
	return coordinator.PartitionFor(groupID, count)
}

// machine wraps Groups. It passes in the newest metadata before each event, and logs the changes afterwards.
type machine struct {
	*group.Groups
	c     *Coordinator
	image *meta.Image // the last one passed to Observe
}

func (m *machine) withFreshImage() *group.Groups {
	m.observeIfNewer(m.c.image())
	return m.Groups
}

// observeIfNewer ignores older images, since TopicsChanged may deliver an image before the node publishes it.
func (m *machine) observeIfNewer(image *meta.Image) {
	if image.Index >= m.image.Index {
		m.image = image
		m.Observe(image)
	}
}

// Loaded implements coordinator.Machine.
func (m *machine) Loaded(now time.Time) outcome { return m.logChanges(m.withFreshImage().Loaded(now)) }

// Tick implements coordinator.Machine.
func (m *machine) Tick(now time.Time) outcome { return m.logChanges(m.withFreshImage().Tick(now)) }

// logChanges logs what an event has changed so far, and does the same after each of its later steps.
func (m *machine) logChanges(o outcome) outcome {
	for _, t := range m.TakeTransitions() {
		m.c.logger.Info("group state", "group", t.Group, "from", t.From.String(), "to", t.To.String(),
			"generation", t.Generation, "members", t.Members, "reason", t.Reason)
	}
	for _, r := range m.TakeReports() {
		m.c.publish(&r)
	}
	if then := o.Then; then != nil {
		o.Then = func() outcome { return m.logChanges(then()) }
	}
	return o
}

// serve runs the event of a request in its group's shard, and returns the response, which is an R.
func serve[R any](ctx context.Context, c *Coordinator, groupID string, r kmsg.Request, e event) R {
	w := coordinator.NewWaiter(func(err error) any { return group.ErrorResponse(r, err) })
	w.Admission = group.AdmissionOf(r)
	return c.doFor(ctx, c.PartitionFor(groupID), w, e).(R)
}

// try runs an event that has no response other than its error.
func (c *Coordinator) try(ctx context.Context, groupID string, e func(*group.Groups, time.Time) (outcome, error)) error {
	err, _ := c.do(ctx, c.PartitionFor(groupID), errorAsResponse, func(s *group.Groups, now time.Time, w *waiter) outcome {
		w.Admission = coordinator.AsNew // these events delete something, or create a group
		out, err := e(s, now)
		return out.AndThen(func() outcome { return coordinator.Reply(w, err) }).OrFail(w)
	}).(error)
	return err
}

// read calls look with a partition's state machine. It returns nil once the state that look has seen is committed.
func (c *Coordinator) read(ctx context.Context, p model.Partition, look func(*group.Groups)) error {
	err, _ := c.do(ctx, p, errorAsResponse, func(s *group.Groups, _ time.Time, w *waiter) outcome {
		look(s)
		return coordinator.Reply(w, nil)
	}).(error)
	return err
}

func errorAsResponse(err error) any { return err }

// do runs an event in a partition's shard, and waits for the response. If the shard cannot answer, failure makes the response.
func (c *Coordinator) do(ctx context.Context, p model.Partition, failure func(error) any, e event) any {
	return c.doFor(ctx, p, coordinator.NewWaiter(failure), e)
}

func (c *Coordinator) doFor(ctx context.Context, p model.Partition, w *waiter, e event) any {
	return c.runtime.Do(ctx, p, w, func(m *machine, now time.Time) outcome { return m.logChanges(e(m.withFreshImage(), now, w)) })
}
