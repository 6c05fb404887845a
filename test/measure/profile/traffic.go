package profile

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/test/measure/harness"
)

const (
	topic = "profile"
	// fillLength is how long records are produced for the consume shape.
	fillLength = 3 * time.Second
)

// traffic is a load and its topic.
type traffic struct {
	nodes *harness.Cluster
	plan  load.Plan
}

// prepare creates the topic, and fills it if it is to be read.
func (t *traffic) prepare(ctx context.Context, s shape) error {
	if err := t.nodes.CreateTopic(ctx, harness.Topic{Name: topic, Partitions: s.partitions, Configs: s.settings}); err != nil {
		return err
	}
	if t.plan.Produces() {
		t.plan.WarmUp = warmUp
		return nil
	}
	filling := traffic{nodes: t.nodes, plan: produceAsync(t.plan.Shape.Size)}
	filling.plan.Duration = fillLength
	if _, err := filling.run(ctx, nil); err != nil {
		return fmt.Errorf("fill the topic: %w", err)
	}
	return nil
}

// during starts the load, calls do after the warm-up, and ends the load. It returns what the clients measured meanwhile.
func (t *traffic) during(ctx context.Context, do func() error) (measured load.Outcome, err error) {
	early := make(chan struct{})
	ended := make(chan error, 1)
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
// A failed record is an error, because the costs would include those of failures.
func (t *traffic) run(ctx context.Context, early <-chan struct{}) (load.Outcome, error) {
	l, err := harness.NewLoad(ctx, t.nodes.Connection(), topic, t.plan)
	if err != nil {
		return load.Outcome{}, err
	}
	l.Early = early
	if t.plan.Produces() {
		return load.RunStrict(ctx, l.Options)
	}
	for {
		if _, err := load.RunStrict(ctx, l.Options); err != nil {
			return load.Outcome{}, err
		}
		select {
		case <-early:
			return load.Outcome{}, nil
		default:
		}
	}
}
