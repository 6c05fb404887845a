package registry

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/security/acl"
)

// A peer request of membership.KindRegistry and its response are below. A reader ignores what follows.
//
//	request   text principal's type | text its name | bytes address | text listener | text client id | rest.Request
//	          | text claim | int8 onDetour, if the receiver is to pass it on
//	response  int8 answered | int64 work in nanoseconds | rest.Response
//	          int8 notBegun or uncertain | text cause
const (
	answered int8 = iota
	notBegun
	uncertain
)

const onDetour int8 = 1

// forward asks the leader on another node, by way of a node that may be the leader itself. If it fails, the request may be sent again.
func (s *Service) forward(ctx context.Context, to relay.Target, via model.NodeID, q *request) (answer, error) {
	if q.mayBeSlow() {
		release, err := s.slowForwards.Take(ctx, q.caller.Principal)
		if err != nil {
			return answer{}, errBusy(err)
		}
		defer release()
	}
	if err := s.forwards.Acquire(ctx, 1); err != nil {
		return answer{}, errBusy(err)
	}
	defer s.forwards.Release(1)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer relay.CancelWhenReplaced(ctx, cancel, s.Relay, to).Stop()
	asked := q.Append(q.caller.append(nil)).Text(string(q.caller.Claim))
	if via != to.Leader {
		asked = asked.Int8(onDetour)
	}
	body, err := s.Relay.Send(ctx, via, membership.KindRegistry, asked)
	switch {
	case errors.As(err, new(*peer.RemoteError)):
		return answer{Response: refusal(rest.Errorf(rest.ForwardingFailed,
			"The registry's leader does not take the request: %v", err))}, nil
	case errors.Is(err, peer.ErrLost) && q.route.needs == needsWrite:
		return answer{}, fmt.Errorf("%w: %w", errUncertain, err)
	case err != nil:
		return answer{}, err
	}
	r := codec.NewReader(body)
	switch r.Int8() {
	case answered:
		return answer{work: time.Duration(r.Int64()), Response: rest.ReadResponse(r)}, r.Err()
	case notBegun:
		return answer{}, fmt.Errorf("node %d: %s", via, r.Text())
	default:
		return answer{}, fmt.Errorf("%w: node %d: %s", errUncertain, via, r.Text())
	}
}

// mayBeSlow reports whether a request may have to wait for a turn on the leader, or for its replicas.
func (q *request) mayBeSlow() bool { return q.route.needs != needsRead || q.wantsSerialized() }

// Handle serves membership.KindRegistry. It makes one attempt, since the sender knows when to try again.
func (s *Service) Handle(ctx context.Context, body []byte) ([]byte, error) {
	r := codec.NewReader(body)
	caller, asked := readCaller(r), rest.ReadRequest(r)
	if r.More() {
		caller.Claim = acl.Claim(r.Text())
	}
	passOn := r.More() && r.Int8() == onDetour
	if err := r.Err(); err != nil {
		return nil, fmt.Errorf("decode a request to the schema registry: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout) // the sender has given up by then
	defer cancel()
	var a answer
	var w codec.Writer
	if q, err := s.parse(caller, asked); err != nil { // the sender's release knows more routes
		a.Response = refusal(err)
	} else if a, err = s.serveForwarded(ctx, q, passOn); errors.Is(err, errUncertain) {
		return w.Int8(uncertain).Text(err.Error()), nil
	} else if err != nil {
		return w.Int8(notBegun).Text(err.Error()), nil
	}
	return a.Append(w.Int8(answered).Int64(int64(a.work))), nil
}

// serveForwarded answers as the leader, or on a detour asks the leader directly. So no request takes more than two hops.
func (s *Service) serveForwarded(ctx context.Context, q *request, passOn bool) (answer, error) {
	image := s.Relay.Image()
	if to, exists := leaderIn(image); passOn && exists && to.Leader != s.Relay.Node {
		return s.forward(ctx, to, to.Leader, q)
	}
	return s.lead(ctx, image, q)
}

func (c Caller) append(w codec.Writer) codec.Writer {
	address, _ := c.Address.MarshalBinary() // it cannot fail
	return w.Text(c.Principal.Type).Text(c.Principal.Name).Bytes(address).Text(c.Listener).Text(c.ClientID)
}

func readCaller(r *codec.Reader) (c Caller) {
	c.Principal = model.Principal{Type: r.Text(), Name: r.Text()}
	var address netip.AddrPort
	if err := address.UnmarshalBinary(r.Bytes()); err != nil {
		r.Fail(err)
	}
	c.Address, c.Listener, c.ClientID = address, r.Text(), r.Text()
	return c
}
