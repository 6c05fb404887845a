package api

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/node/audit"
	"github.com/chronik/chronik/internal/node/change"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/security/sasl"
)

const (
	saslHandshakeKey    = 17
	saslAuthenticateKey = 36
	// unauthenticatedBodyMax bounds an ApiVersions request before authentication, so that its response takes none of
	// the memory that authenticated clients wait for.
	unauthenticatedBodyMax = uncountedResponseBytes / responseBytesPerRequestByte
	// exchangeTimeout keeps a client from finishing a SASL exchange much later, with a credential that has been
	// deleted.
	exchangeTimeout = 30 * time.Second
)

// Authenticator starts the SASL exchanges of a listener, as sasl.Authenticator does.
type Authenticator interface {
	Mechanisms() []string
	Begin(mechanism string) (sasl.Exchange, bool)
	Knows(*sasl.Identity) bool
}

// login is the handler of one connection of a SASL listener. Only that connection's reader calls it.
//
// Invariant: no request but ApiVersions reaches the Handler, unless the last exchange has succeeded
// and its session has not expired. The principal never changes after the first.
type login struct {
	h             *Handler
	authenticator Authenticator

	mechanism string
	exchange  sasl.Exchange  // nil: none is under way
	began     time.Time      // when the exchange began
	failure   *sasl.Failure  // the exchange has failed; the client got a challenge, and is rejected next
	identity  *sasl.Identity // nil before the first success
}

// Login returns a handler for one connection, whose client has to authenticate first.
func (h *Handler) Login(a Authenticator) server.Handler { return &login{h: h, authenticator: a} }

// Accepts implements server.Handler.
func (l *login) Accepts(key, version int16) bool { return l.h.Accepts(key, version) }

// Start implements server.Handler.
func (l *login) Start(ctx context.Context, req *server.Request) (server.Reply, error) {
	switch {
	case l.exchange != nil && req.Received.Sub(l.began) > exchangeTimeout:
		return nil, fmt.Errorf("%w: the SASL exchange took longer than %v", server.ErrNoLogin, exchangeTimeout)
	case l.exchange == nil && req.Bare:
		return l.withoutHandshake(ctx, req)
	case req.Bare:
		return l.bareToken(ctx, req), nil
	case req.Key == saslHandshakeKey, req.Key == saslAuthenticateKey && l.exchange != nil:
		return l.startSASL(ctx, req)
	case l.exchange != nil:
		return nil, fmt.Errorf("%w: api key %d within the SASL exchange", server.ErrNoLogin, req.Key)
	case l.identity == nil:
		if req.Key != apiVersionsKey || len(req.Body) > unauthenticatedBodyMax {
			return nil, fmt.Errorf("%w: api key %d before SaslHandshake", server.ErrNoLogin, req.Key)
		}
	case !l.identity.Expires.IsZero() && req.Received.After(l.identity.Expires):
		return nil, fmt.Errorf("%w: the session of %s has expired (connections.max.reauth.ms, or its token)", server.ErrNoLogin,
			l.identity.Principal)
	}
	return l.h.Start(ctx, req)
}

// startSASL handles a SASL request on the reader's goroutine, because the meaning of the next frame depends on it.
func (l *login) startSASL(ctx context.Context, req *server.Request) (server.Reply, error) {
	kreq, err := l.h.decode(l.h.byKey[req.Key], req)
	if err != nil {
		return nil, err
	}
	var resp kmsg.Response
	switch r := kreq.(type) {
	case *kmsg.SASLHandshakeRequest:
		resp = l.handshake(req, r)
	case *kmsg.SASLAuthenticateRequest:
		resp = l.authenticate(ctx, req, r)
	}
	return func(_ context.Context, dst []byte) ([]byte, error) {
		l.h.observeLatency(req)
		return appendResponse(dst, req, resp), nil
	}, nil
}

// step passes the client's next message to the exchange. After an error the connection ends.
func (l *login) step(ctx context.Context, req *server.Request, message []byte) ([]byte, error) {
	defer clear(req.Body) // it may hold a password, and its buffer is used again
	if l.failure != nil {
		return nil, reject(req, l.failure)
	}
	reply, identity, err := l.exchange.Step(ctx, message)
	if identity != nil && l.identity != nil && identity.Principal != l.identity.Principal {
		err = &sasl.Failure{User: identity.Principal.Name, Reason: "the connection has another principal",
			Message: "Cannot change principals during re-authentication"}
	}
	if err != nil {
		if !errors.As(err, &l.failure) {
			l.failure = &sasl.Failure{Reason: err.Error(), Message: "Authentication failed"}
		}
		l.audit(req, l.failure) // already now, because a client need not answer the challenge
		if l.failure.Challenge != nil {
			return l.failure.Challenge, nil
		}
		return nil, reject(req, l.failure)
	}
	if identity != nil {
		l.exchange, l.identity = nil, identity
		req.Authenticate(identity.Principal, identity.Claim, l.mechanism, identity.ByToken)
		req.RevokeUnless(func() bool { return l.authenticator.Knows(identity) })
		l.audit(req, nil)
	}
	return reply, nil
}

// reject ends the connection, and gives the server the reason to log. It returns the error for the client.
func reject(req *server.Request, f *sasl.Failure) error {
	req.Reject(fmt.Errorf("user %q: %s", change.Truncate(f.User), f.Reason))
	return f
}

// audit passes the result of an exchange to the audit log. f is nil for a success.
func (l *login) audit(req *server.Request, f *sasl.Failure) {
	e := requestEvent(audit.Authentication, req, "SaslAuthenticate")
	e.Operation = l.mechanism
	if f == nil {
		e.Principal, e.Result = l.identity.Principal.String(), audit.Success
		if l.identity.ByToken {
			e.Details = map[string]string{"credential": "delegation token"}
		} else if name := l.identity.KerberosName; name != "" {
			e.Details = map[string]string{"kerberos_principal": name}
		} else {
			e.Details = audit.GroupsDetail(l.identity.Claim)
		}
	} else {
		e.Result, e.Reason = audit.Failure, f.Reason
		if f.User != "" {
			e.Principal = "User:" + f.User
		}
	}
	l.h.Audit.Record(e)
}
