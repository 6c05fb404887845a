package sasl

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/model"
)

const (
	// messageBytesMax has room for the largest tokens that HTTP servers let through.
	messageBytesMax = 64 << 10
	// claimedBytesMax bounds what a stranger can write into logs as a name.
	claimedBytesMax = 256
	// sessionMax keeps a session's end within the nanoseconds that clients count it in.
	sessionMax = 10 * 365 * 24 * time.Hour
)

// Exchange is one attempt to authenticate. It is for one goroutine at a time.
type Exchange interface {
	// Step takes the client's next message, and keeps nothing of its memory. An identity or an
	// error ends the exchange. Every error is a *Failure. OAUTHBEARER may wait for some seconds.
	Step(ctx context.Context, message []byte) (reply []byte, done *Identity, err error)
}

// Identity is who a client has proved to be.
type Identity struct {
	Principal model.Principal
	ByToken   bool      // by a delegation token of the principal's
	Expires   time.Time // when the session ends; zero: never
}

// Failure says why a client was refused. It holds no secret.
type Failure struct {
	User    string // who the client claimed to be, if it got so far
	Reason  string // for the operator alone: it may say whether the user exists
	Message string // for the client
	// Challenge, if not nil, is sent as a good reply. The client's next message then gets the
	// error (RFC 7628, section 3.2.3).
	Challenge []byte
}

func (f *Failure) Error() string { return f.Message }

// step is a mechanism's handling of one message. A failure without a message gets the usual one.
type step func(ctx context.Context, message string) (progress, *Failure)

// progress has either the next step, or an identity that expires when its credential does.
type progress struct {
	reply    string
	next     step
	identity *Identity
}

// exchange does what all mechanisms have in common.
type exchange struct {
	mechanism string
	reauthMax time.Duration
	next      step // nil once it has ended
}

func (e *exchange) Step(ctx context.Context, message []byte) ([]byte, *Identity, error) {
	p, failure := e.take(ctx, message)
	e.next = p.next
	if failure != nil {
		failure.User = strings.Clone(failure.User[:min(len(failure.User), claimedBytesMax)])
		if failure.Message == "" {
			failure.Message = "Authentication failed during authentication due to invalid credentials with SASL mechanism " + e.mechanism
		}
		return nil, nil, failure
	}
	if p.identity != nil {
		p.identity.Expires = sessionEnd(time.Now(), p.identity.Expires, e.reauthMax)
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

// sessionEnd is the earlier of a credential's expiry and the listener's limit (KIP-368). Each
// counts also where the other is zero, as in Kafka.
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

// userNamed copies the name: a session must not keep the message alive, with its password.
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

// actsForAnother refuses an authorization id: nobody may act as somebody else.
func actsForAnother(user string) *Failure {
	return &Failure{
		User: user, Reason: "the authorization id is not the user",
		Message: "Authentication failed: Client requested an authorization id that is different from username",
	}
}
