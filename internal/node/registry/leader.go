package registry

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/coordinator"
	store "github.com/chronik/chronik/internal/coordinator/registry"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/audit"
	"github.com/chronik/chronik/internal/node/change"
	"github.com/chronik/chronik/internal/schema/rest"
)

// call is one attempt at a request, with the metadata image that it is answered from.
type call struct {
	*request
	s     *Service
	ctx   context.Context
	image *meta.Image
	store *store.Registry

	// settled means that the answer is right even if image is stale.
	settled bool
	// change is what the call has changed, or may have. denial is the right that it lacks.
	change *change.Event
	denial *right
}

// lead answers a request on the leader. If it fails, the request may be sent again.
func (s *Service) lead(ctx context.Context, image *meta.Image, q *request) (answer, error) {
	ctx = store.WithCaller(ctx, &q.caller.Principal)
	c := call{request: q, s: s, ctx: ctx, image: image}
	a, err := c.run()
	if err == nil && !c.settled {
		newest, unconfirmed := s.Relay.Newest(ctx)
		switch _, exists := leaderIn(image); {
		case errors.Is(unconfirmed, membership.ErrNotController) && exists && c.ready() == nil:
			// There is no controller to ask. The partition still serves, so its replicas vouch that it has no other leader.
		case unconfirmed != nil:
			return answer{}, fmt.Errorf("%w: %w", errNotConfirmed, unconfirmed)
		case newest.Index != image.Index: // the second attempt begins after its confirmation
			c = call{request: q, s: s, ctx: ctx, image: newest}
			a, err = c.run()
		}
	}
	c.record()
	return a, err
}

func (c *call) run() (answer, error) {
	to, exists := leaderIn(c.image)
	switch c.store = c.s.Store; {
	case !exists:
		c.store = c.store.Empty()
	case to.Leader != c.s.Relay.Node:
		return answer{}, coordinator.ErrNotLeader
	}
	if c.route.needs == needsList {
		release, err := c.s.lists.Take(c.ctx, c.caller.Principal)
		if err != nil {
			return answer{}, errBusy(err)
		}
		defer release()
	}
	began := time.Now()
	result, err := c.route.handle(c)
	if errors.Is(err, store.ErrNoTopic) {
		err = c.createTopic()
	}
	if isTransient(err) {
		return answer{}, err
	}
	return answer{respond(result, err), time.Since(began)}, nil
}

// These are wrapped by the failures of attempts that have changed nothing.
var (
	errNoTopic      = errors.New("its topic is not ready")
	errNotConfirmed = errors.New("the metadata quorum does not confirm the leader")
)

// createTopic prepares the next attempt of the first write. It always returns an error.
func (c *call) createTopic() error {
	if c.image.Topics.ByName(store.Topic) != nil {
		return rest.Errorf(rest.NotPermitted, "The schema registry needs the name %s for its topic, and a user's topic has it. "+
			"Copy that topic to another name, and delete it.", store.Topic)
	}
	if err := c.s.CreateTopic(c.ctx); err != nil {
		return fmt.Errorf("%w: %w", errNoTopic, err)
	}
	return errNoTopic
}

func isTransient(err error) bool {
	if err == nil {
		return false
	}
	for _, cause := range [...]error{
		coordinator.ErrNotLeader, coordinator.ErrLoading, coordinator.ErrUnavailable, errNoTopic, errNotConfirmed,
		context.DeadlineExceeded, context.Canceled,
	} {
		if errors.Is(err, cause) {
			return true
		}
	}
	return false
}

// ready fails unless the leader has loaded its state.
func (c *call) ready() error {
	_, err := c.store.HighestID(c.ctx, "")
	return err
}

// write calls do, which changes the state and may add to the event. An event without an Action is no change.
func (c *call) write(e change.Event, do func(context.Context, *change.Event) error) error {
	if err := c.ready(); err != nil { // here it is certain that nothing is written
		return err
	}
	ctx, action := c.ctx, e.Action
	if !c.caller.isNode() {
		ctx = coordinator.WithUser(ctx, &c.caller.Principal)
	}
	err := do(ctx, &e)
	switch {
	case isTransient(err):
		e.Action, e.OutcomeUnknown, c.change = action, true, &e
		return fmt.Errorf("%w: %w", errUncertain, err)
	case err == nil && e.Action != "":
		c.change, c.settled = &e, true
	}
	return err
}

// record records the call's change or denial. What the node itself does, such as a mirror's copying, is left out.
func (c *call) record() {
	switch {
	case c.caller.isNode():
	case c.change != nil:
		c.s.Access().RecordChange(c.origin(), *c.change)
	case c.denial != nil:
		c.s.Access().RecordDenial(c.request.origin, c.image, c.who(), c.denial.op, c.denial.on, c.denial.name)
	}
}

// origin names the client and the request for the audit log.
func (q *request) origin() audit.Event {
	e := audit.Event{
		Principal: q.caller.Principal.String(), Listener: q.caller.Listener, ClientID: q.caller.ClientID,
		Request: q.Method + " " + q.route.pattern,
	}
	if q.caller.Address.IsValid() {
		e.Address = q.caller.Address.String()
	}
	return e
}
