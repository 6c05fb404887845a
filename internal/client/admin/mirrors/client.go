// Package mirrors is the admin client for a chronik cluster's mirrors. It starts the jobs of package mirrorjob on the
// active controller, and polls them. It starts no goroutines.
package mirrors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// controllerWaitMax is how long Run retries without a response from a controller. It covers an election.
	controllerWaitMax = 30 * time.Second
	retryBackoff      = 100 * time.Millisecond
	// restartsMax bounds how often a job that a controller has lost is started again.
	restartsMax = 10
)

// ErrUnsupported means that the cluster is Kafka.
const ErrUnsupported client.NeedsChronik = "this needs a chronik cluster, and the cluster is Apache Kafka; " +
	"put the chronik cluster in --brokers, and the source in --source"

// ErrNoMirror matches the error for a mirror that does not exist.
var ErrNoMirror error = kerr.ResourceNotFound

// Client runs jobs on the active controller.
type Client struct {
	// Cluster sends requests to any node. Only with a *client.Cluster are they routed to the active controller.
	Cluster kmsg.Requestor
	// Progress, if not nil, is called about twice a second.
	Progress func(mirrorjob.Progress)
}

// Run starts a job, and polls it until it is done. If the controller changes, Run starts the job again there.
func (c Client) Run(ctx context.Context, request mirrorjob.Request) (mirrorjob.Response, error) {
	controller := c.controller(ctx)
	next := request
	lastResponse := time.Now()
	restarts := 0
	for failures := 0; ; {
		resp, err := send(ctx, controller, next)
		if err == nil && resp.ErrorCode == 0 {
			r, ok := mirrorjob.ParseResponse(resp)
			switch {
			case !ok:
				return r, ErrUnsupported
			case r.Done:
				return r, nil
			case c.Progress != nil:
				c.Progress(r.Progress)
			}
			next = mirrorjob.Request{Job: r.Job}
			lastResponse = time.Now()
			continue
		}
		switch _, old := errors.AsType[client.OldNodesError](err); {
		case old:
			return mirrorjob.Response{}, err
		case err != nil && failures == 0 && client.LacksAPI(ctx, c.Cluster, kmsg.UpdateFeatures.Int16()):
			return mirrorjob.Response{}, ErrUnsupported
		case err != nil:
			err = fmt.Errorf("the controller has not answered: %w", err)
		default:
			err = client.ResponseError(resp.ErrorCode, resp.ErrorMessage)
			if resp.ErrorCode == kerr.ResourceNotFound.Code && next.Job != "" && restarts < restartsMax {
				next = request
				restarts++
			} else if resp.ErrorCode != kerr.NotController.Code {
				return mirrorjob.Response{}, err
			}
		}
		if time.Since(lastResponse) > controllerWaitMax {
			return mirrorjob.Response{}, err
		}
		// The first retry is immediate.
		if retry.Sleep(ctx, time.Duration(min(failures, 1))*retryBackoff) != nil {
			return mirrorjob.Response{}, errors.Join(context.Cause(ctx), err)
		}
		controller = c.controller(ctx)
		failures++
	}
}

// send starts or polls a job. An old controller may only be asked for a brief status, with which a backup or a mirror of its
// cluster finds out which topics are copies.
func send(ctx context.Context, controller kmsg.Requestor, q mirrorjob.Request) (*kmsg.UpdateFeaturesResponse, error) {
	if q.Job == "" && (q.Status == nil || !q.Status.Brief) {
		if err := client.CheckRelease(ctx, controller); err != nil {
			return nil, err
		}
	}
	return q.Encode().RequestWith(ctx, controller)
}

// controller returns the active controller, or any node if that is unknown. It asks for the quorum's leader, because
// the controller id in a Metadata response is deliberately that of another node. A dedicated controller has no listener, and any
// broker passes requests on to it.
func (c Client) controller(ctx context.Context) kmsg.Requestor {
	cluster, ok := c.Cluster.(*client.Cluster)
	if !ok {
		return c.Cluster
	}
	quorum, nodes, err := client.QuorumWithNodes(ctx, cluster)
	isDedicated := func(n kmsg.DescribeQuorumResponseNode) bool {
		return n.NodeID == quorum.LeaderID && len(n.Listeners) == 0
	}
	if err == nil && quorum.LeaderID >= 0 && !slices.ContainsFunc(nodes, isDedicated) {
		return cluster.Broker(quorum.LeaderID)
	}
	// Given the choice, the client library would retry at Metadata's controller for half a minute.
	if known := cluster.KnownBrokers(); len(known) > 0 {
		return known[rand.N(len(known))]
	}
	return cluster
}

// Result runs a job, and returns the field of the response that has the type *R, or the whole response if that has.
func Result[R any](ctx context.Context, c Client, request mirrorjob.Request) (*R, error) {
	r, err := c.Run(ctx, request)
	for _, field := range []any{
		&r, r.Check, r.Create, r.Status, r.Verify, r.Resume, r.Promote, r.Failover, r.Drill, r.Unfence, r.Reverse, r.CopyBack,
	} {
		if result, _ := field.(*R); result != nil && err == nil {
			return result, nil
		}
	}
	return nil, cmp.Or[error](err, ErrUnsupported)
}

// Create creates a mirror.
func (c Client) Create(ctx context.Context, name string, create mirrorjob.Create, login mirrorjob.Login) (*mirrorjob.CreateResult, error) {
	return Result[mirrorjob.CreateResult](ctx, c, mirrorjob.Request{Mirror: name, Create: &create, Login: login})
}

// Promote makes a mirror's topics writable, or moves groups. It returns when that is done.
func (c Client) Promote(ctx context.Context, name string, p mirrorjob.Promote) (*mirrorjob.PromoteResult, error) {
	return Result[mirrorjob.PromoteResult](ctx, c, mirrorjob.Request{Mirror: name, Promote: &p})
}

// Verify compares a mirror's logs with the source's.
func (c Client) Verify(ctx context.Context, name string, v mirrorjob.Verify) (*mirrorjob.VerifyResult, error) {
	return Result[mirrorjob.VerifyResult](ctx, c, mirrorjob.Request{Mirror: name, Verify: &v})
}

// Update changes a mirror. login is ignored unless u.ReplacesLogin is true.
func (c Client) Update(ctx context.Context, name string, u mirrorjob.Update, login mirrorjob.Login) error {
	return c.change(ctx, mirrorjob.Request{Mirror: name, Update: &u, Login: login})
}

// Pause stops a mirror's copying.
func (c Client) Pause(ctx context.Context, name string) error {
	return c.Update(ctx, name, mirrorjob.Update{Paused: new(true)}, nil)
}

// Delete deletes a mirror.
func (c Client) Delete(ctx context.Context, name string, d mirrorjob.Delete) error {
	return c.change(ctx, mirrorjob.Request{Mirror: name, Delete: &d})
}

func (c Client) change(ctx context.Context, request mirrorjob.Request) error {
	_, err := c.Run(ctx, request)
	return err
}

// List returns the state of all mirrors.
func (c Client) List(ctx context.Context, s mirrorjob.Status) ([]mirrorjob.MirrorStatus, error) {
	r, err := Result[mirrorjob.StatusResult](ctx, c, mirrorjob.Request{Status: &s})
	if err != nil {
		return nil, err
	}
	return r.Mirrors, nil
}

// Status returns the state of one mirror.
func (c Client) Status(ctx context.Context, name string) (*mirrorjob.MirrorStatus, error) {
	r, err := Result[mirrorjob.StatusResult](ctx, c, mirrorjob.Request{Mirror: name, Status: &mirrorjob.Status{}})
	if err != nil {
		return nil, err
	}
	if len(r.Mirrors) != 1 || r.Mirrors[0].Name != name {
		return nil, client.Explain(ErrNoMirror, fmt.Sprintf("there is no mirror %q", name))
	}
	return &r.Mirrors[0], nil
}
