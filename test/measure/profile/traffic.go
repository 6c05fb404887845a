package profile

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/target"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

const (
	topic = "profile"
	// fillLength is how long records are produced for the consume shape.
	fillLength = 3 * time.Second
	// lengthMax is longer than any run, so the load ends only when it is told to.
	lengthMax = time.Hour
)

// traffic is a load and its topic.
type traffic struct {
	target     *target.Target
	clientOpts client.Options
	plan       load.Plan
}

// openTraffic makes the topic, and fills it if it is to be read. The caller closes the target.
func openTraffic(ctx context.Context, c *cluster.Cluster, s shape) (*traffic, error) {
	t := &traffic{clientOpts: client.Options{Servers: c.Addrs()}, plan: s.plan}
	t.plan.Duration = lengthMax
	var err error
	t.target, err = target.Open(ctx, t.clientOpts, target.Spec{
		Topic: topic, Partitions: s.partitions, Replication: cluster.Size, Create: true, Settings: s.settings,
	})
	if err != nil {
		return nil, err
	}
	if s.plan.Produces() {
		t.plan.WarmUp = warmUp
		return t, nil
	}
	filling := produceAsync(s.plan.Shape.Size)
	filling.Duration = fillLength
	if _, err := t.once(ctx, filling, nil); err != nil {
		t.target.Close()
		return nil, fmt.Errorf("fill the topic: %w", err)
	}
	return t, nil
}

// during starts the load, calls do after the warm-up, and ends the load. It returns what the clients measured meanwhile.
func (t *traffic) during(ctx context.Context, do func() error) (measured load.Outcome, err error) {
	early, ended := make(chan struct{}), make(chan error, 1)
	go func() {
		var err error
		measured, err = t.run(ctx, early)
		ended <- err
	}()
	err = retry.Sleep(ctx, warmUp)
	if err == nil {
		err = do()
	}
	if len(ended) > 0 {
		err = errors.Join(err, errors.New("the load has ended early"))
	}
	close(early)
	err = errors.Join(err, <-ended)
	return measured, err
}

// run runs the load until early is closed. A consumer starts over when it reaches the end, so it has no outcome.
func (t *traffic) run(ctx context.Context, early <-chan struct{}) (load.Outcome, error) {
	if t.plan.Produces() {
		return t.once(ctx, t.plan, early)
	}
	for {
		if _, err := t.once(ctx, t.plan, early); err != nil {
			return load.Outcome{}, err
		}
		select {
		case <-early:
			return load.Outcome{}, nil
		case <-ctx.Done():
			return load.Outcome{}, ctx.Err()
		default:
		}
	}
}

func (t *traffic) once(ctx context.Context, p load.Plan, early <-chan struct{}) (load.Outcome, error) {
	if err := p.Check(); err != nil {
		return load.Outcome{}, err
	}
	starts, err := t.target.Starts(ctx)
	if err != nil {
		return load.Outcome{}, err
	}
	ends, err := t.target.Ends(ctx)
	if err != nil {
		return load.Outcome{}, err
	}
	out, err := load.Run(ctx, load.Options{
		Plan: p, Client: t.clientOpts.Kafka(), Topic: topic, Run: rand.Uint64(), Starts: starts, Ends: ends, Early: early,
	})
	for _, side := range out.Sides {
		if len(side.Errors) > 0 {
			return out, fmt.Errorf("records have failed (%v): the costs would be of failures as well", side.Errors)
		}
	}
	return out, err
}
