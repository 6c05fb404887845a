package groups

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/machine"
	"github.com/chronik/chronik/internal/tools/bench/result"
)

const (
	// stepTimeout is how long a cluster may take for one step. It is longer than the default acquisition lock.
	stepTimeout = 90 * time.Second
	// retryBackoff is the pause after a retriable error.
	retryBackoff = 50 * time.Millisecond
	// cleanupTimeout bounds each step of the cleanup.
	cleanupTimeout = 30 * time.Second
)

// Options describe a run and its cluster.
type Options struct {
	client.Options
	Plan     Plan
	Settings map[string]string // recorded in the result
	Note     func(string)      // receives status messages
}

// run is the state of a running load.
type run struct {
	Options
	cluster *client.Cluster
	name    string // the unique prefix of its topics and groups
	found   result.Result

	fail    context.CancelCauseFunc
	members sync.WaitGroup
	undo    []func(context.Context) error // removes what the run created in the cluster
}

// Run carries out a checked plan. It makes topics and groups of its own, and deletes them afterwards.
func Run(ctx context.Context, o Options) (result.Result, error) {
	cluster, err := client.Open(ctx, o.Options)
	if err != nil {
		return result.Result{}, err
	}
	defer cluster.Close()
	r := &run{Options: o, cluster: cluster, name: fmt.Sprintf("chronik-bench-%s-%08x", o.Plan.Load, rand.Uint32())}
	r.found = result.Result{Name: string(o.Plan.Load), Settings: o.Settings, Machine: machine.Describe()}
	ctx, r.fail = context.WithCancelCause(ctx)
	defer r.cleanUp(context.WithoutCancel(ctx))

	loads := map[Load]func(context.Context) error{Join: r.join, Heartbeats: r.heartbeats, Queue: r.queue, Redelivery: r.redelivery}
	if err := loads[o.Plan.Load](ctx); err != nil {
		r.fail(err)
	}
	r.found.Machine.LoadEnd = machine.Load()
	return r.found, context.Cause(ctx)
}

// cleanUp makes the members leave, and deletes topics and groups. A failure is reported, but does not invalidate the result.
func (r *run) cleanUp(ctx context.Context) {
	r.fail(nil)
	r.members.Wait()
	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	var left error
	for _, undo := range r.undo { // groups first: Kafka needs the topics to delete a share group's state
		left = errors.Join(left, undo(ctx))
	}
	if left != nil {
		r.Note(fmt.Sprintf("topics or groups called %s-… are left over: %v", r.name, left))
	}
}

// withRetries calls ask again while it returns a retriable Kafka error, up to stepTimeout.
func withRetries(ctx context.Context, ask func() error) error {
	began := time.Now()
	retriable := func(err error) bool { return kerr.IsRetriable(err) && time.Since(began) <= stepTimeout }
	return retry.Every(retryBackoff).Do(ctx, retriable, ask)
}

// responseError converts the error code and message of a response to an error.
func responseError(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err != nil && message != nil {
		return fmt.Errorf("%w: %s", err, *message)
	}
	return err
}
