package sharestate

import (
	"context"
	"log/slog"
	"sync"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/relay"
)

// Topic is the internal topic that holds the states.
const Topic = "__share_group_state"

// Options are what a Coordinator needs.
type Options struct {
	Relay *relay.Relay
	// Open gives the log of a partition of Topic that this node leads.
	Open func(model.Partition, model.LeaderEpoch) (coordinator.Log, error)
	// CreateTopic makes Topic.
	CreateTopic func(context.Context) error
	Logger      *slog.Logger
}

// Coordinator reaches the state of any share group, here or on another node. All methods may be
// called concurrently. Those with a context return once their answer is committed, and try again
// while the context lasts. After that they say COORDINATOR_NOT_AVAILABLE, and what they were to
// change may have been changed.
//
// Every error has a *kerr.Error in it.
type Coordinator struct {
	relay       *relay.Relay
	createTopic func(context.Context) error
	logger      *slog.Logger
	runtime     *coordinator.Runtime[*States]
	doubts      doubts

	toldOfName, toldOfCreation sync.Once
}

// New makes a coordinator that leads nothing yet.
func New(o Options) *Coordinator {
	c := &Coordinator{relay: o.Relay, createTopic: o.CreateTopic, logger: o.Logger.With("component", "sharestate")}
	c.doubts.added = make(chan struct{}, 1)
	c.runtime = coordinator.New(coordinator.Options[*States]{
		Logger: c.logger, Open: o.Open,
		New: func(model.Partition, model.LeaderEpoch) *States { return NewStates() },
	})
	return c
}

// Run serves until ctx ends.
func (c *Coordinator) Run(ctx context.Context) error {
	var sweeping sync.WaitGroup
	defer sweeping.Wait()
	sweeping.Go(func() { c.sweep(ctx) })
	return c.runtime.Run(ctx)
}

// Elected begins to serve a partition's groups. It does not block.
func (c *Coordinator) Elected(p model.Partition, epoch model.LeaderEpoch) {
	c.runtime.Elected(p, epoch)
	c.runtime.TellShard(p, epoch, c.doubtAll)
}

// Resigned ceases to serve a partition's groups. It does not block.
func (c *Coordinator) Resigned(p model.Partition) { c.runtime.Resigned(p) }

// Initialize is States.Initialize.
func (c *Coordinator) Initialize(ctx context.Context, group string, keys []Key) error {
	_, err := c.ask(ctx, &request{op: opInitialize, group: group, keys: keys})
	return err
}

// Read is States.Read.
func (c *Coordinator) Read(ctx context.Context, group string, asked []State) []Result {
	return c.askEach(ctx, &request{op: opRead, group: group, states: asked})
}

// Write is States.Write.
func (c *Coordinator) Write(ctx context.Context, group string, updates []State) []Result {
	return c.askEach(ctx, &request{op: opWrite, group: group, states: updates})
}

// Alter is States.Alter.
func (c *Coordinator) Alter(ctx context.Context, group string, starts []State) error {
	_, err := c.ask(ctx, &request{op: opAlter, group: group, states: starts})
	return err
}

// Describe is States.Describe.
func (c *Coordinator) Describe(ctx context.Context, group string) ([]Result, error) {
	return c.ask(ctx, &request{op: opDescribe, group: group})
}

// Delete is States.Delete.
func (c *Coordinator) Delete(ctx context.Context, group string, keys []Key) error {
	_, err := c.ask(ctx, &request{op: opDelete, group: group, keys: keys})
	return err
}

// DeleteGroup is States.DeleteGroup.
func (c *Coordinator) DeleteGroup(ctx context.Context, group string) error {
	_, err := c.ask(ctx, &request{op: opDeleteGroup, group: group})
	return err
}

// askEach repeats an error of the whole request for each of its states.
func (c *Coordinator) askEach(ctx context.Context, r *request) []Result {
	results, err := c.ask(ctx, r)
	if err != nil {
		for _, s := range r.states {
			results = append(results, refused(s.Key, coordinator.CodeOf(err)))
		}
	}
	return results
}

// Lags returns for each state how many of its partition's records the group is not done with
// (KIP-1226). It is -1 where the state has no start, or the partition's leader does not answer.
func (c *Coordinator) Lags(ctx context.Context, states []Result) []int64 {
	image := c.relay.Image()
	targets := make([]relay.Position, len(states))
	for i, s := range states {
		targets[i] = relay.Position{Target: relay.TargetIn(image, s.Topic, s.Partition), Offset: model.NoOffset}
	}
	lags := make([]int64, len(states))
	for i, bounds := range c.relay.Bounds(ctx, targets) {
		lags[i] = states[i].Lag(bounds)
	}
	return lags
}

// Lag leaves out what retention has deleted: a state learns of that only when the group reads again.
func (s *State) Lag(log relay.Bounds) int64 {
	if s.Start == NoStart || log.End == model.NoOffset {
		return -1
	}
	return int64(max(max(log.End-s.Start, 0)-max(model.Offset(s.Complete), log.Start-s.Start), 0))
}
