package group

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/trend"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
)

// Options are what a Coordinator needs.
type Options struct {
	Node        model.NodeID
	Partitions  *partition.Set
	Image       func() *meta.Image
	Config      Config
	ShareStates ShareStates
	Leaders     Leaders
	Logger      *slog.Logger
}

// Coordinator serves the groups whose partition of the offsets topic this node
// leads. All methods may be called concurrently; those that answer a request
// may wait, until their ctx ends.
type Coordinator struct {
	node        model.NodeID
	config      Config
	image       func() *meta.Image
	logger      *slog.Logger
	runtime     *coordinator.Runtime[*machine]
	shareStates ShareStates
	leaders     Leaders
	trends      trend.Store
	sampler     trend.Sampler

	counted struct {
		sync.Mutex
		Stats
	}
}

// New makes a coordinator that leads nothing yet.
func New(o Options) *Coordinator {
	return newCoordinator(o, func(p model.Partition, epoch model.LeaderEpoch) (coordinator.Log, error) {
		return coordinator.OpenLog(o.Partitions, model.TopicPartition{Topic: OffsetsTopic, Partition: p}, epoch)
	})
}

func newCoordinator(o Options, open func(model.Partition, model.LeaderEpoch) (coordinator.Log, error)) *Coordinator {
	o.Config.Node = o.Node
	c := &Coordinator{node: o.Node, config: o.Config, image: o.Image, shareStates: o.ShareStates, leaders: o.Leaders, logger: o.Logger.With("component", "groups")}
	c.runtime = coordinator.New(coordinator.Options[*machine]{
		Logger: c.logger, Open: open,
		New: func(model.Partition, model.LeaderEpoch) *machine { return &machine{Groups: NewGroups(o.Config), c: c} },
	})
	c.sampler.Measure = func(ctx context.Context) { c.Standings(ctx) }
	return c
}

// Run serves until ctx ends.
func (c *Coordinator) Run(ctx context.Context) error {
	defer c.sampler.Close()
	return c.runtime.Run(ctx)
}

// Elected begins to serve a partition's groups. It does not block.
func (c *Coordinator) Elected(p model.Partition, epoch model.LeaderEpoch) {
	c.runtime.Elected(p, epoch)
}

// Resigned ceases to serve a partition's groups. It does not block.
func (c *Coordinator) Resigned(p model.Partition) { c.runtime.Resigned(p) }

// TopicsChanged has offsets go and come back with their topics. It does not block.
func (c *Coordinator) TopicsChanged(delta meta.Delta, image *meta.Image) {
	deleted := delta.Deleted
	if len(deleted)+len(delta.Created) == 0 {
		return
	}
	c.runtime.Tell(func(m *machine, now time.Time) outcome {
		m.observeNewer(image)
		return m.informed().TopicsChanged(now, deleted)
	})
}

// PartitionFor is the partition of the offsets topic that a group is in.
func (c *Coordinator) PartitionFor(groupID string) model.Partition {
	count := int(c.config.OffsetsPartitions)
	if topic := c.image().Topics.ByName(OffsetsTopic); topic != nil {
		count = len(topic.Partitions)
	}
	return coordinator.PartitionFor(groupID, count)
}

// machine is Groups, told of the metadata before each event, and with its changes logged.
type machine struct {
	*Groups
	c *Coordinator
}

func (m *machine) informed() *Groups {
	m.observeNewer(m.c.image())
	return m.Groups
}

// observeNewer never goes back: TopicsChanged may bring an image before the node shows it.
func (m *machine) observeNewer(image *meta.Image) {
	if image.Index >= m.image.Index {
		m.Observe(image)
	}
}

// Loaded implements coordinator.Machine.
func (m *machine) Loaded(now time.Time) outcome { return m.logged(m.informed().Loaded(now)) }

// Tick implements coordinator.Machine.
func (m *machine) Tick(now time.Time) outcome { return m.logged(m.informed().Tick(now)) }

func (m *machine) logged(o outcome) outcome {
	for _, t := range m.TakeTransitions() {
		m.c.logger.Info("group state", "group", t.Group, "from", t.From.String(), "to", t.To.String(),
			"generation", t.Generation, "members", t.Members, "reason", t.Reason)
	}
	for _, r := range m.TakeReports() {
		m.c.publish(&r)
	}
	if then := o.Then; then != nil {
		o.Then = func() outcome { return m.logged(then()) }
	}
	return o
}

// try is ask for an event whose answer is only whether it has worked.
func (c *Coordinator) try(ctx context.Context, groupID string, event func(*Groups, time.Time) (outcome, error)) error {
	type result struct{ err error }
	return ask(ctx, c, groupID, func(err error) result { return result{err} }, func(s *Groups, now time.Time, w *waiter) outcome {
		out, err := event(s, now)
		return out.AndThen(func() outcome { return answer(w, result{err}) }).OrFail(w)
	}).err
}

// ask has the group's shard decide an event, and returns the answer. failure
// makes the answer where there can be none.
func ask[R any](ctx context.Context, c *Coordinator, groupID string, failure func(error) R, event func(*Groups, time.Time, *waiter) outcome) R {
	return askPartition(ctx, c, c.PartitionFor(groupID), failure, event)
}

func askPartition[R any](ctx context.Context, c *Coordinator, p model.Partition, failure func(error) R, event func(*Groups, time.Time, *waiter) outcome) R {
	w := coordinator.NewWaiter(func(err error) any { return failure(err) })
	got := c.runtime.Do(ctx, p, w, func(m *machine, now time.Time) outcome {
		return m.logged(event(m.informed(), now, w))
	})
	response, ok := got.(R)
	if !ok {
		panic(fmt.Sprintf("group: answer is a %T, not a %T", got, response))
	}
	return response
}

// unique is what makes a member's id one: a random UUID as text.
func unique() string {
	var b [16]byte
	rand.Read(b[:]) // never fails
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
