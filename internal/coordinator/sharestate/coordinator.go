package sharestate

import (
	"context"
	"log/slog"
	"sync"

	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Topic is the internal topic that holds the states.
const Topic = "__share_group_state"

// Options configure a Coordinator.
type Options struct {
	Relay *relay.Relay
	// Open gives the log of a partition of Topic that this node leads.
	Open func(model.Partition, model.LeaderEpoch) (coordinator.Log, error)
	// CreateTopic makes Topic.
	CreateTopic func(context.Context) error
	Budget      *coordinator.Budget
	Logger      *slog.Logger
}

// Coordinator gives access to the state of any share group, on this node or another. All methods may be called
// concurrently. Those with a context return once their result is committed, and retry until the context ends. They
// then return COORDINATOR_NOT_AVAILABLE, and the change may or may not have been made.
//
// Every error wraps a *kerr.Error.
type Coordinator struct {
	relay       *relay.Relay
	createTopic func(context.Context) error
	logger      *slog.Logger
	runtime     *coordinator.Runtime[*States]
	missing     missingTopics

	logNameTaken, logCreateFailed sync.Once
}

// New makes a coordinator that leads nothing yet.
func New(o Options) *Coordinator {
	c := &Coordinator{relay: o.Relay, createTopic: o.CreateTopic, logger: o.Logger.With("component", "sharestate")}
	c.missing.added = make(chan struct{}, 1)
	c.runtime = coordinator.New(coordinator.Options[*States]{
		Gate:   o.Relay.Partitions.Gate(),
		Logger: c.logger, Open: o.Open, Budget: o.Budget, Weight: weightOf,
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

// Elected starts serving a partition's groups. It does not block.
func (c *Coordinator) Elected(p model.Partition, epoch model.LeaderEpoch) {
	c.runtime.Elected(p, epoch)
	c.runtime.TellShard(p, epoch, c.findMissingTopics)
}

// Resigned stops serving a partition's groups. It does not block.
func (c *Coordinator) Resigned(p model.Partition) { c.runtime.Resigned(p) }

// Initialize is States.Initialize.
func (c *Coordinator) Initialize(ctx context.Context, group string, keys []Key) error {
	_, err := c.ask(ctx, &request{op: opInitialize, group: group, keys: keys, user: coordinator.UserOf(ctx)})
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
	_, err := c.ask(ctx, &request{op: opAlter, group: group, states: starts, user: coordinator.UserOf(ctx)})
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

// askEach is ask with one result for each state. An error of the whole request is repeated in each.
func (c *Coordinator) askEach(ctx context.Context, r *request) []Result {
	results, err := c.ask(ctx, r)
	if err != nil {
		for _, s := range r.states {
			results = append(results, errorResult(s.Key, coordinator.CodeOf(err)))
		}
	}
	return results
}

// Lags returns, for each state, how many of its partition's records the group has not finished (KIP-1226). It is -1
// if the state has no start offset, or the partition's leader does not answer.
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

// Lag returns the number of unfinished records, or -1 if it is unknown. It leaves out records that retention has
// deleted, which the state reflects only when the group fetches again.
func (s *State) Lag(log relay.Bounds) int64 {
	if s.Start == NoStart || log.End == model.NoOffset {
		return -1
	}
	return int64(max(max(log.End-s.Start, 0)-max(model.Offset(s.Complete), log.Start-s.Start), 0))
}
