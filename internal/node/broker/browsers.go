package broker

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/gateway/forward"
	"github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/security/acl"
)

// ticketRequestBytesMax bounds the requests that are decoded to look for a ticket, which is before authentication.
const ticketRequestBytesMax = 128

// browsers is what the node keeps for the users of the gateways, so that ACLs see them (package forward).
type browsers struct {
	tickets forward.Tickets
	memory  *memory.Budget // see httpMemory

	mu     sync.Mutex
	acls   acl.Set
	byHost map[string]bool // the principals that acls name together with a host
}

// ticketHandler is the handler of one SASL connection. It answers the first request itself if that has a valid ticket.
type ticketHandler struct {
	server.Handler
	b     *Broker
	begun bool
}

// Start implements server.Handler.
func (h *ticketHandler) Start(ctx context.Context, req *server.Request) (server.Reply, error) {
	if h.begun {
		return h.Handler.Start(ctx, req)
	}
	h.begun = true
	user := h.b.userOf(ctx, req)
	if !user.Address.IsValid() {
		return h.Handler.Start(ctx, req)
	}
	if user.IsLoggedIn() {
		h.Handler = h.b.handler
	}
	return acceptTicket(req, user)
}

// handlerWithoutSASL returns the handler of the other listeners. They take tickets if it matters who a client is.
func (b *Broker) handlerWithoutSASL() server.Handler {
	if !b.config.HasSecurity() {
		return b.handler
	}
	return sharedTicketHandler{b.handler, b}
}

// sharedTicketHandler is a ticketHandler for all connections without SASL.
type sharedTicketHandler struct {
	server.Handler
	b *Broker
}

// Start implements server.Handler.
func (h sharedTicketHandler) Start(ctx context.Context, req *server.Request) (server.Reply, error) {
	if user := h.b.userOf(ctx, req); user.Address.IsValid() {
		return acceptTicket(req, user)
	}
	return h.Handler.Start(ctx, req)
}

func acceptTicket(req *server.Request, user forward.User) (server.Reply, error) {
	if err := req.Forward(user.Address); err != nil {
		return nil, err
	}
	if user.IsLoggedIn() {
		req.Authenticate(user.Principal, user.Claim, "", false)
	}
	return func(_ context.Context, dst []byte) ([]byte, error) {
		return forward.Accepted(req.Version).AppendTo(wire.AppendResponseHeader(dst, req.Key, req.Version, req.CorrelationID)), nil
	}, nil
}

// userOf redeems the ticket of a request. The address is invalid unless there is one, and its issuer confirms it.
func (b *Broker) userOf(ctx context.Context, req *server.Request) (user forward.User) {
	if req.Key != kmsg.ApiVersions.Int16() || len(req.Body) > ticketRequestBytesMax {
		return user
	}
	decoded, err := wire.Decode(req.Key, req.Version, req.Body)
	versions, ok := decoded.(*kmsg.ApiVersionsRequest)
	if err != nil || !ok {
		return user
	}
	ticket, found := forward.TicketOf(versions)
	network := b.cluster.relayNetwork()
	switch {
	case !found:
		return user
	case ticket.Issuer() == b.config.NodeID:
		return b.browsers.tickets.Redeem(ticket)
	case network == nil || b.quorum.Image().Brokers.ByID(ticket.Issuer()) == nil:
		return user
	}
	ctx, cancel := context.WithTimeout(ctx, forward.RedeemMax)
	defer cancel()
	answer, err := network.Request(ctx, ticket.Issuer(), membership.KindTicket, ticket[:])
	if err != nil || json.Unmarshal(answer, &user) != nil {
		return forward.User{}
	}
	if user.Address.IsLoopback() && !req.Conn.IP.IsLoopback() { // the user is on the issuer's machine, not on this one
		user.Address = req.Conn.IP
	}
	return user
}

// handleTicket serves membership.KindTicket.
func (b *Broker) handleTicket(body []byte) ([]byte, error) {
	if len(body) != len(forward.Ticket{}) {
		return nil, errors.New("the ticket has the wrong length")
	}
	return json.Marshal(b.browsers.tickets.Redeem(forward.Ticket(body)))
}

// hasHostACLs reports whether a principal's rights may depend on its address. It reads the ACLs once after each change.
func (b *Broker) hasHostACLs(principal string) bool {
	a := b.config.Authorizer
	if a == nil || slices.ContainsFunc(a.SuperUsers, func(p model.Principal) bool { return p.String() == principal }) {
		return false
	}
	s, image := &b.browsers, b.quorum.Image()
	s.mu.Lock()
	defer s.mu.Unlock()
	if acls := image.ACLs; acls != s.acls {
		s.acls, s.byHost = acls, map[string]bool{}
		for binding := range acls.All() {
			if binding.Host != "*" {
				s.byHost[binding.Principal] = true
				if _, ok := binding.Group(); ok && a.ReadsClaims { // anybody's token may name the group
					s.byHost["User:*"] = true
				}
			}
		}
	}
	groups := image.Configs.GroupsOf(model.Principal{Type: "User", Name: strings.TrimPrefix(principal, "User:")})
	return s.byHost[principal] || s.byHost["User:*"] ||
		slices.ContainsFunc(groups, func(name string) bool { return s.byHost[acl.GroupPrefix+name] })
}
