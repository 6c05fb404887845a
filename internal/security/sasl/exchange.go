package sasl

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/acl"
)

const (
	// messageBytesMax fits the largest tokens that HTTP servers let through.
	messageBytesMax = 64 << 10
	// claimedBytesMax limits the user name that an unauthenticated client can put into logs.
	claimedBytesMax = 256
	// sessionMax keeps a session's end from overflowing the nanoseconds in which clients count it.
	sessionMax = 10 * 365 * 24 * time.Hour
)

// Exchange is one attempt to authenticate. It is for one goroutine at a time.
type Exchange interface {
	// Step handles the client's next message, and does not retain it. An identity or an error ends the exchange. Every
	// error is a *Failure. With OAUTHBEARER it may block for some seconds.
	Step(ctx context.Context, message []byte) (reply []byte, done *Identity, err error)
}

// Identity is who a client has proved to be.
type Identity struct {
	Principal model.Principal
	Claim     acl.Claim // the groups that an OAuth token names
	ByToken   bool      // authenticated by one of the principal's delegation tokens
	Expires   time.Time // when the session ends; zero: never
	// KerberosName is the principal that was mapped to Principal, with GSSAPI.
	KerberosName string

	mechanism string
	token     string // its id, if ByToken
}

// Failure says why a client was refused. It holds no secret.
type Failure struct {
	User    string // who the client claimed to be, if it got so far
	Reason  string // only for the operator: it may reveal whether the user exists
	Message string // for the client
	// Challenge, if not nil, is sent as a successful reply. The client's next message then gets the error (RFC 7628,
	// section 3.2.3).
	Challenge []byte
}

func (f *Failure) Error() string { return f.Message }

// step handles one message of a mechanism. A failure without a Message gets the standard one.
type step func(ctx context.Context, message string) (progress, *Failure)

// progress is the outcome of a successful step: the next step, or an identity that expires with its credential.
type progress struct {
	reply    string
	next     step
	identity *Identity
}

// exchange does what all mechanisms have in common.
type exchange struct {
	of        *Authenticator
	mechanism string
	next      step // nil once it has ended
}

func (e *exchange) Step(ctx context.Context, message []byte) ([]byte, *Identity, error) {
	p, failure := e.take(ctx, message)
	e.next = p.next
	if failure != nil {
		e.of.explain(failure)
		failure.User = strings.Clone(failure.User[:min(len(failure.User), claimedBytesMax)])
		if failure.Message == "" {
			failure.Message = "Authentication failed during authentication due to invalid credentials with SASL mechanism " + e.mechanism
		}
		return nil, nil, failure
	}
	if p.identity != nil {
		p.identity.mechanism = e.mechanism
		p.identity.Expires = sessionEnd(time.Now(), p.identity.Expires, e.of.config.ReauthMax[e.mechanism])
	}
	return []byte(p.reply), p.identity, nil
}

func (e *exchange) take(ctx context.Context, message []byte) (progress, *Failure) {
	if e.next == nil {
		return progress{}, &Failure{Reason: "the exchange has ended"}
	}
	if len(message) > messageBytesMax {
		return progress{}, tooLong(messageBytesMax)
	}
	return e.next(ctx, string(message))
}

// sessionEnd returns the earlier of a credential's expiry and the listener's limit (KIP-368). As in Kafka, each
// applies even if the other is zero.
func sessionEnd(now, expiry time.Time, reauthMax time.Duration) time.Time {
	if expiry.IsZero() && reauthMax <= 0 {
		return time.Time{}
	}
	lifetime := sessionMax
	if !expiry.IsZero() {
		lifetime = min(lifetime, expiry.Sub(now))
	}
	if reauthMax > 0 {
		lifetime = min(lifetime, reauthMax)
	}
	return now.Add(lifetime)
}

// userNamed returns a principal with a copy of the name, so that a session does not keep the message and its password
// in memory.
func userNamed(name string) model.Principal {
	return model.Principal{Type: "User", Name: strings.Clone(name)}
}

// Reasons that several mechanisms have.
const (
	malformed     = "malformed message"
	unknownUser   = "unknown user"
	wrongPassword = "wrong password"
)

func tooLong(bytesMax int) *Failure {
	return &Failure{Reason: fmt.Sprintf("the message has more than %d bytes", bytesMax)}
}

// authzIDFailure rejects an authorization id other than the user: nobody may act as somebody else.
func authzIDFailure(user string) *Failure {
	return &Failure{
		User: user, Reason: "the authorization id is not the user",
		Message: "Authentication failed: Client requested an authorization id that is different from username",
	}
}
