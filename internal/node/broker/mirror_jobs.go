package broker

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/mirror/check"
)

// mirrorJobs implements api.MirrorJobs. Jobs run on the active controller, and clients ask that node. They cannot ask a dedicated
// controller, so every broker passes their requests on to it, after it has checked their rights.
type mirrorJobs struct{ *Broker }

// forwardedJob is the request of membership.KindMirrorJob.
type forwardedJob struct {
	Request mirrorjob.Request
	// Logins are those of the broker's listeners. The controller has none, and checks the source's users against these.
	Logins check.Logins
}

// jobAnswer is the response to a forwardedJob. After a start, Response has only the job's id.
type jobAnswer struct {
	Response mirrorjob.Response
	Refused  *wire.Error
}

// forwardTimeout bounds a forwarded request, for which the controller waits up to mirrorjob.PollWait.
const forwardTimeout = 5 * time.Second

// Start implements api.MirrorJobs.
func (j mirrorJobs) Start(q mirrorjob.Request) (string, error) {
	if to, ok := j.dedicatedController(); ok {
		r, err := j.forward(j.stopping, to, q)
		return r.Job, err
	}
	return j.mirrors.Start(q)
}

// Poll implements api.MirrorJobs.
func (j mirrorJobs) Poll(ctx context.Context, job string) (mirrorjob.Response, error) {
	if to, ok := j.dedicatedController(); ok {
		return j.forward(context.WithoutCancel(ctx), to, mirrorjob.Request{Job: job}) // a result is given only once
	}
	return j.mirrors.Poll(ctx, job)
}

// dedicatedController returns the active controller, if it is another node and no broker.
func (j mirrorJobs) dedicatedController() (model.NodeID, bool) {
	active := j.quorum.Leader()
	node := j.quorum.Image().Brokers.ByID(active)
	return active, active != j.config.NodeID && node != nil && node.ControllerOnly()
}

func (j mirrorJobs) forward(ctx context.Context, to model.NodeID, q mirrorjob.Request) (mirrorjob.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	var answer jobAnswer
	body, err := json.Marshal(forwardedJob{Request: q, Logins: j.logins()})
	if err == nil {
		body, err = j.relay.Send(ctx, to, membership.KindMirrorJob, body)
	}
	if err == nil {
		err = json.Unmarshal(body, &answer)
	}
	switch {
	case err != nil: // the client asks again, as after a lost connection to the controller
		return answer.Response, wire.Errorf(kerr.NotController, "the active controller, node %d, has not answered: %s", to, err)
	case answer.Refused != nil:
		return answer.Response, answer.Refused
	}
	return answer.Response, nil
}

// handle serves membership.KindMirrorJob.
func (j mirrorJobs) handle(ctx context.Context, body []byte) (_ []byte, err error) {
	var asked forwardedJob
	if err := json.Unmarshal(body, &asked); err != nil {
		return nil, err
	}
	j.brokerLogins.Store(&asked.Logins)
	var answer jobAnswer
	if asked.Request.Job == "" {
		answer.Response.Job, err = j.mirrors.Start(asked.Request)
	} else {
		ctx, cancel := context.WithTimeout(ctx, mirrorjob.PollWait)
		defer cancel()
		answer.Response, err = j.mirrors.Poll(ctx, asked.Request.Job)
	}
	if err != nil && !errors.As(err, &answer.Refused) {
		return nil, err
	}
	return json.Marshal(answer)
}
