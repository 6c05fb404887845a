// Package mirrors asks a chronik cluster about its mirrors, and changes them. It starts no goroutines.
package mirrors

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// controllerWaitMax is how long Run goes on without an answer from a controller. It covers an election.
	controllerWaitMax = 30 * time.Second
	retryBackoff      = 100 * time.Millisecond
	// restartsMax bounds how often a job that a controller has lost is started again.
	restartsMax = 10
)

// ErrUnsupported means that the cluster is Kafka, or an older release.
var ErrUnsupported = errors.New("this needs a chronik cluster that has mirroring, and the cluster is Kafka or an older release; " +
	"the source belongs in --source")

// ErrNoMirror matches the error for a mirror that does not exist.
var ErrNoMirror error = kerr.ResourceNotFound

// Client runs jobs on the active controller.
type Client struct {
	// Cluster reaches any node. Only a *client.Cluster can go on from there to the active controller.
	Cluster kmsg.Requestor
	// Progress, if not nil, is called about twice a second.
	Progress func(mirrorjob.Progress)
}

// Run starts a job, and polls it until it is done. If the controller changes, it asks the question again.
func (c Client) Run(ctx context.Context, q mirrorjob.Request) (mirrorjob.Response, error) {
	to, next, heard, restarts := c.controller(ctx), q, time.Now(), 0
	for failures := 0; ; {
		resp, err := next.Encode().RequestWith(ctx, to)
		if err == nil && resp.ErrorCode == 0 {
			a, answered := mirrorjob.ParseResponse(resp)
			switch {
			case !answered:
				return a, ErrUnsupported
			case a.Done:
				return a, nil
			case c.Progress != nil:
				c.Progress(a.Progress)
			}
			next, heard = mirrorjob.Request{Job: a.Job}, time.Now()
			continue
		}
		switch {
		case err != nil && failures == 0 && c.lacksAPI(ctx):
			return mirrorjob.Response{}, ErrUnsupported
		case err != nil:
			err = fmt.Errorf("the controller has not answered: %w", err)
		case resp.ErrorCode == kerr.ResourceNotFound.Code && next.Job != "" && restarts < restartsMax:
			next, err = q, client.ResponseError(resp.ErrorCode, resp.ErrorMessage)
			restarts++
		case resp.ErrorCode == kerr.NotController.Code:
			err = client.ResponseError(resp.ErrorCode, resp.ErrorMessage)
		default:
			return mirrorjob.Response{}, client.ResponseError(resp.ErrorCode, resp.ErrorMessage)
		}
		if time.Since(heard) > controllerWaitMax {
			return mirrorjob.Response{}, err
		}
		if retry.Sleep(ctx, time.Duration(min(failures, 1))*retryBackoff) != nil {
			return mirrorjob.Response{}, errors.Join(context.Cause(ctx), err)
		}
		to = c.controller(ctx)
		failures++
	}
}

// lacksAPI reports whether the cluster is a Kafka too old for the request. kgo does not export its error for that.
func (c Client) lacksAPI(ctx context.Context) bool {
	r := kmsg.NewPtrApiVersionsRequest()
	r.ClientSoftwareName, r.ClientSoftwareVersion = "chronik", "unknown"
	resp, err := r.RequestWith(ctx, c.Cluster)
	return err == nil && resp.ErrorCode == 0 &&
		!slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == kmsg.UpdateFeatures.Int16() })
}

// controller returns the active controller, or any node if that is not known. Metadata names another node on purpose.
func (c Client) controller(ctx context.Context) kmsg.Requestor {
	if cluster, ok := c.Cluster.(*client.Cluster); ok {
		if quorum, err := cluster.Quorum(ctx); err == nil && quorum.LeaderID >= 0 {
			return cluster.Broker(quorum.LeaderID)
		}
	}
	return c.Cluster
}

// Result runs a job, and returns the field of the answer that pick selects.
func Result[R any](ctx context.Context, c Client, q mirrorjob.Request, pick func(mirrorjob.Response) *R) (*R, error) {
	a, err := c.Run(ctx, q)
	if err == nil && pick(a) == nil {
		err = ErrUnsupported
	}
	return pick(a), err
}

// Check says what a mirror would need.
func (c Client) Check(ctx context.Context, check mirrorjob.Check, login mirrorjob.Login) (*mirrorjob.CheckResult, error) {
	return Result(ctx, c, mirrorjob.Request{Check: &check, Login: login}, func(a mirrorjob.Response) *mirrorjob.CheckResult { return a.Check })
}

// Create creates a mirror.
func (c Client) Create(ctx context.Context, name string, create mirrorjob.Create, login mirrorjob.Login) (*mirrorjob.CreateResult, error) {
	q := mirrorjob.Request{Mirror: name, Create: &create, Login: login}
	return Result(ctx, c, q, func(a mirrorjob.Response) *mirrorjob.CreateResult { return a.Create })
}

// Update changes a mirror. The login counts only if the update replaces it.
func (c Client) Update(ctx context.Context, name string, u mirrorjob.Update, login mirrorjob.Login) error {
	return c.change(ctx, mirrorjob.Request{Mirror: name, Update: &u, Login: login})
}

// Pause stops a mirror's copying.
func (c Client) Pause(ctx context.Context, name string) error {
	return c.Update(ctx, name, mirrorjob.Update{Paused: new(true)}, nil)
}

// Resume ends a pause, and lets halted partitions try again.
func (c Client) Resume(ctx context.Context, name string, r mirrorjob.Resume) error {
	return c.change(ctx, mirrorjob.Request{Mirror: name, Resume: &r})
}

// Delete deletes a mirror.
func (c Client) Delete(ctx context.Context, name string, d mirrorjob.Delete) error {
	return c.change(ctx, mirrorjob.Request{Mirror: name, Delete: &d})
}

func (c Client) change(ctx context.Context, q mirrorjob.Request) error {
	_, err := c.Run(ctx, q)
	return err
}

// List returns the state of all mirrors.
func (c Client) List(ctx context.Context, s mirrorjob.Status) ([]mirrorjob.MirrorStatus, error) {
	return c.status(ctx, mirrorjob.Request{Status: &s})
}

// Status returns the state of one mirror.
func (c Client) Status(ctx context.Context, name string) (*mirrorjob.MirrorStatus, error) {
	all, err := c.status(ctx, mirrorjob.Request{Mirror: name, Status: &mirrorjob.Status{}})
	if err != nil {
		return nil, err
	}
	if len(all) != 1 || all[0].Name != name {
		return nil, client.Explain(ErrNoMirror, fmt.Sprintf("there is no mirror %q", name))
	}
	return &all[0], nil
}

func (c Client) status(ctx context.Context, q mirrorjob.Request) ([]mirrorjob.MirrorStatus, error) {
	result, err := Result(ctx, c, q, func(a mirrorjob.Response) *mirrorjob.StatusResult { return a.Status })
	if err != nil {
		return nil, err
	}
	return result.Mirrors, nil
}
