package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/platform/retry"
)

// routeRetryBackoff is the pause before retrying a command that no controller has accepted.
const routeRetryBackoff = 20 * time.Millisecond

// replacedCheckInterval is long enough for a controller that hands over to answer what it has received.
const replacedCheckInterval = time.Second

// ErrOutcomeUnknown means that the controller was lost after it had received a command, which may have been
// executed.
var ErrOutcomeUnknown = errors.New("the controller went away before it answered; the change may have been made")

// Router forwards commands to the active controller. It implements api.Controller: a result is returned only after
// this node has applied the command's outcome.
type Router struct {
	quorum   *quorum.Quorum
	network  Network // nil where this node is alone
	members  *reconfigurer
	catchUps coalescer
	confirms coalescer
	decided  func(ctx context.Context, result any) error
}

// catchUpInterval is the least time between two requests for the controller's metadata index.
const catchUpInterval = 5 * time.Millisecond

// NewRouter returns a Router; network is nil on a standalone node. decided is called, in no particular order, with
// the result of each command that this node has executed. Its error becomes that of the command.
func NewRouter(q *quorum.Quorum, network Network, decided func(context.Context, any) error, logger *slog.Logger) *Router {
	r := &Router{quorum: q, network: network, decided: decided}
	r.members = &reconfigurer{quorum: q, logger: logger, turn: make(chan struct{}, 1)}
	r.catchUps = coalescer{interval: catchUpInterval, do: r.catchUp}
	r.confirms = coalescer{interval: catchUpInterval, do: r.catchUpConfirmed}
	return r
}

// Submit has the active controller execute a command. While there is none it waits, until ctx ends. A command that
// a controller has received is never sent again, since it could be executed twice.
func (r *Router) Submit(ctx context.Context, command controller.Command) (any, error) {
	for {
		result, err := r.submitLocally(ctx, command)
		elsewhere, ok := errors.AsType[*quorum.NotLeaderError](err)
		if !ok || r.network == nil {
			return result, err
		}
		if elsewhere.Leader != model.NoNode {
			result, again, err := r.forward(ctx, elsewhere.Leader, command)
			if !again {
				return result, err
			}
		}
		if retry.Sleep(ctx, routeRetryBackoff) != nil {
			return nil, fmt.Errorf("submit %s: %w", command.Name(), ctx.Err())
		}
	}
}

func (r *Router) submitLocally(ctx context.Context, command controller.Command) (any, error) {
	result, err := r.quorum.Submit(ctx, command)
	if err == nil {
		err = r.decided(ctx, result)
	}
	return result, err
}

// forward sends a command to another node. again means that the node has not accepted it, so a retry is safe.
func (r *Router) forward(ctx context.Context, to model.NodeID, command controller.Command) (result any, again bool, err error) {
	answer, err := r.request(ctx, to, command)
	refused, ok := errors.AsType[*wire.Error](err)
	switch {
	case ok:
		return nil, false, refused
	case errors.Is(err, peer.ErrNotSent):
		return nil, ctx.Err() == nil, fmt.Errorf("submit %s: %w", command.Name(), err)
	case ctx.Err() != nil:
		return nil, false, fmt.Errorf("submit %s: %w", command.Name(), ctx.Err())
	case err != nil:
		return nil, false, fmt.Errorf("submit %s: %w: %w", command.Name(), ErrOutcomeUnknown, err)
	}
	d, err := decode[commandResponse](answer)
	switch {
	case err != nil:
		return nil, false, fmt.Errorf("submit %s: node %d: %w", command.Name(), to, err)
	case d.NotLeader:
		return nil, true, nil
	case d.Failure != "":
		return nil, false, fmt.Errorf("submit %s: node %d: %s", command.Name(), to, d.Failure)
	}
	if _, err := r.quorum.Await(ctx, func(i *meta.Image) bool { return i.Index >= d.Index }); err != nil {
		return nil, false, fmt.Errorf("submit %s: apply what it has changed: %w", command.Name(), err)
	}
	result, err = controller.DecodeResult(d.Result)
	return result, false, err
}

// request sends a command to another node, and returns the encoded response.
func (r *Router) request(ctx context.Context, to model.NodeID, command controller.Command) ([]byte, error) {
	body, err := controller.EncodeCommand(command)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go r.cancelOnceReplaced(ctx, to, cancel)
	return r.network.Request(ctx, to, KindCommand, body)
}

// cancelOnceReplaced ends the wait for a controller that has a successor. One whose disk hangs keeps its connections, and never answers.
func (r *Router) cancelOnceReplaced(ctx context.Context, asked model.NodeID, cancel func()) {
	for retry.Sleep(ctx, replacedCheckInterval) == nil {
		if leader := r.quorum.Leader(); leader != asked && leader != model.NoNode {
			cancel()
		}
	}
}

// Status returns the quorum's status from its leader, which alone knows the progress of the other nodes. If the
// leader cannot be asked, it returns the local view. It waits for the leader only as long as this node hears it.
func (r *Router) Status(ctx context.Context) quorum.Status {
	if leader := r.quorum.HeardLeader(); r.network != nil && leader != r.quorum.Node() && leader != model.NoNode {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		go func() {
			defer cancel()
			for r.quorum.HeardLeader() == leader {
				if retry.Sleep(ctx, quorum.TickInterval) != nil {
					return
				}
			}
		}()
		if answer, err := r.network.Request(ctx, leader, KindQuorum, nil); err == nil {
			if status, err := decode[quorum.Status](answer); err == nil && status.Leader == leader {
				return status
			}
		}
	}
	own := r.quorum.Status()
	own.Leader = r.quorum.HeardLeader()
	return own
}

// HandleDescribeQuorum serves KindQuorum, which Status sends.
func (r *Router) HandleDescribeQuorum() []byte { return encode(r.quorum.Status()) }

// HandleCommand serves KindCommand: it executes a command that another node has forwarded.
func (r *Router) HandleCommand(ctx context.Context, body []byte) ([]byte, error) {
	command, err := controller.DecodeCommand(body)
	var result any
	var index uint64
	if err == nil {
		if result, index, err = r.quorum.Decide(ctx, command); err == nil {
			err = r.decided(ctx, result)
		}
	} else if _, refused := errors.AsType[*wire.Error](err); !refused {
		return nil, err
	}
	if _, elsewhere := errors.AsType[*quorum.NotLeaderError](err); elsewhere {
		return encode(commandResponse{NotLeader: true}), nil
	}
	encoded, err := controller.EncodeResult(result, err)
	if err != nil {
		return encode(commandResponse{Failure: err.Error()}), nil //nolint:nilerr // the response carries the error
	}
	return encode(commandResponse{Result: encoded, Index: index}), nil
}
