package groups

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/bench/machine"
	"github.com/chronik/chronik/internal/bench/result"
	"github.com/chronik/chronik/internal/client"
)

const (
	// patience is how long a cluster may take for one step. It is longer than a lock by default.
	patience = 90 * time.Second
	// askAgain is the pause after an answer that says "not yet".
	askAgain = 50 * time.Millisecond
	// leaveMax bounds each step of tidying up.
	leaveMax = 30 * time.Second
)

// Options are one run, and against what.
type Options struct {
	client.Options
	Plan     Plan
	Settings map[string]string // for the result
	Note     func(string)      // is told what is being done
}

// run is a load under way.
type run struct {
	Options
	cluster *client.Cluster
	name    string // what its topics and groups begin with; no other run has it
	found   result.Result

	fail    context.CancelCauseFunc
	members sync.WaitGroup
	undo    []func(context.Context) error // removes what the run has made in the cluster
}

// Run carries out a checked plan. It makes topics and groups of its own, and deletes them afterwards.
func Run(ctx context.Context, o Options) (result.Result, error) {
	cluster, err := client.Open(ctx, o.Options)
	if err != nil {
		return result.Result{}, err
	}
	defer cluster.Close()
	r := &run{Options: o, cluster: cluster, name: fmt.Sprintf("chronik-bench-%s-%08x", o.Plan.Load, rand.Uint32())}
	r.found = result.Result{Name: string(o.Plan.Load), Settings: o.Settings, Machine: machine.Look()}
	ctx, r.fail = context.WithCancelCause(ctx)
	defer r.tidy(context.WithoutCancel(ctx))

	loads := map[Load]func(context.Context) error{Join: r.join, Heartbeats: r.heartbeats, Queue: r.queue, Redelivery: r.redelivery}
	if err := loads[o.Plan.Load](ctx); err != nil {
		r.fail(err)
	}
	r.found.Machine.LoadEnd = machine.Load()
	return r.found, context.Cause(ctx)
}

// tidy has the members leave, and removes the rest. The figures hold even where that fails.
func (r *run) tidy(ctx context.Context) {
	r.fail(nil)
	r.members.Wait()
	ctx, cancel := context.WithTimeout(ctx, leaveMax)
	defer cancel()
	var left error
	for _, undo := range r.undo { // groups first: Kafka needs the topics to delete a share group's state
		left = errors.Join(left, undo(ctx))
	}
	if left != nil {
		r.Note(fmt.Sprintf("topics or groups called %s-… are left over: %v", r.name, left))
	}
}

// insist asks again while the cluster answers that it is not ready.
func insist(ctx context.Context, ask func() error) error {
	for began := time.Now(); ; {
		err := ask()
		if !kerr.IsRetriable(err) || time.Since(began) > patience || !pause(ctx, askAgain) {
			return err
		}
	}
}

// pause waits, and reports whether the context has lasted.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// refusal is the error of an answer, with the broker's words.
func refusal(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err != nil && message != nil {
		return fmt.Errorf("%w: %s", err, *message)
	}
	return err
}
