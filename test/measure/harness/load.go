package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench"
	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/output"
	"github.com/chronik/chronik/internal/tools/bench/result"
)

// progressSeconds is the time between two lines of a load's progress.
const progressSeconds = 10

// Change sets what a shape cannot say, such as hooks.
type Change func(*bench.Options)

// Load runs a shape once, on the topic that it names. Without a Length, something else must end it. With Verify, the next ReadBack
// checks its records. It may be called concurrently.
func (c *Cluster) Load(ctx context.Context, s comparison.Shape, changes ...Change) (result.Result, error) {
	servers := c.Connection().Servers
	if s.CommandConfig != "" {
		servers = c.SecureAddrs()
	}
	s.Length = cmp.Or(s.Length, load.Unlimited)
	o, err := s.Options(servers)
	if err != nil {
		return result.Result{}, err
	}
	o.Plan.DeliveryTimeout = max(o.Plan.DeliveryTimeout, time.Minute)
	o.Second = output.NewProgress(c.env.Progress, progressSeconds).Second
	o.VerifyLater = func(readBack func(context.Context) (result.Verified, error)) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.mu.unread = append(c.mu.unread, func(ctx context.Context) (result.Verified, error) {
			v, err := readBack(ctx)
			if err := cmp.Or(err, o.CheckResult(&result.Result{Verified: &v})); err != nil {
				return v, fmt.Errorf("%s: %w", s.Topic, err)
			}
			return v, nil
		})
	}
	for _, change := range changes {
		change(&o)
	}
	found, err := bench.Run(ctx, o)
	return *cmp.Or(found, &result.Result{}), cmp.Or(context.Cause(ctx), err)
}

// Run is Load for a load in which no record may fail.
func (c *Cluster) Run(ctx context.Context, s comparison.Shape, changes ...Change) (result.Result, error) {
	found, err := c.Load(ctx, s, changes...)
	return found, cmp.Or(context.Cause(ctx), found.CheckFailures(), err)
}

// Beside runs a shape as Run does. Its measured time is that of a step, which it calls after the shape's WarmUp.
func (c *Cluster) Beside(ctx context.Context, s comparison.Shape, step func() error) (result.Result, error) {
	ended := make(chan struct{})
	var stepping errgroup.Group
	found, err := c.Run(ctx, s, func(o *bench.Options) {
		o.Early = ended
		o.Began = func() {
			stepping.Go(func() error {
				defer close(ended)
				if err := retry.Sleep(ctx, s.WarmUp); err != nil {
					return err
				}
				return step()
			})
		}
	})
	return found, cmp.Or(stepping.Wait(), err)
}

// ReadBack reads back the records of the loads since its last call. It fails if one is missing, damaged or duplicated.
func (c *Cluster) ReadBack(ctx context.Context) (all result.Verified, err error) {
	c.mu.Lock()
	unread := c.mu.unread
	c.mu.unread = nil
	c.mu.Unlock()
	for _, readBack := range unread {
		v, failure := readBack(ctx)
		all.Add(v)
		err = errors.Join(err, failure)
	}
	return all, err
}
