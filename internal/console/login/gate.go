// Package login turns a password or a token into a client of the cluster. It checks neither: it
// logs in at its own node as any client does, and the broker decides. It keeps no goroutine.
package login

import (
	"context"
	"crypto/tls"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/chronik/chronik/internal/certificate"
	"github.com/chronik/chronik/internal/client"
)

const (
	// retryMax is for how long a request is repeated, and a login waited for.
	retryMax = 10 * time.Second
	// silenceMax is when a node counts as hung, so that the request goes to another.
	silenceMax = 3 * time.Second
	// loginsAtOnce bounds the hashing of passwords that strangers can ask for.
	loginsAtOnce = 2
)

// ErrRefused says that a password or a token does not count, or no longer does.
var ErrRefused = errors.New("the cluster refuses the credentials")

// Listener is the one that the console connects to, on every node.
type Listener struct {
	Name, Protocol string
	// Passwords are its mechanisms that take one, in the order in which they are tried.
	Passwords []string
	// ReauthMax is connections.max.reauth.ms, by mechanism.
	ReauthMax map[string]time.Duration
	// Trust has the authorities that may sign for other nodes. An empty Source is the system's.
	Trust []certificate.Source
}

// Self is that listener on this node.
type Self struct {
	// Advertised is what clients are told, and Bound where the console dials instead: a
	// container cannot reach its published port.
	Advertised, Bound string
	// TLS is the listener's own, as certificate.Store makes it; nil: it has none.
	TLS *tls.Config
}

// Identity is somebody whom the cluster has let in.
type Identity struct {
	Principal string
	Options   client.Options
	// Check returns ErrRefused once the credentials no longer count. It is called before each use,
	// never concurrently, and mostly does nothing.
	Check func(context.Context) error
}

// Gate logs people in. Its methods may be called concurrently.
type Gate struct {
	listener Listener
	self     Self
	turns    chan struct{} // capacity loginsAtOnce
}

// NewGate connects to nothing.
func NewGate(l Listener, self Self) *Gate {
	return &Gate{listener: l, self: self, turns: make(chan struct{}, loginsAtOnce)}
}

// Anonymous is everybody, at a listener without logins.
func (g *Gate) Anonymous() Identity {
	return Identity{Principal: "User:ANONYMOUS", Options: g.options(nil), Check: func(context.Context) error { return nil }}
}

func (g *Gate) options(mechanism sasl.Mechanism) client.Options {
	return client.Options{
		Servers: []string{g.self.Advertised}, SASL: mechanism, ID: "chronik-console", Origin: "listener " + g.listener.Name,
		Timeout: retryMax, Dial: g.dial, Tuning: []kgo.Opt{kgo.RequestTimeoutOverhead(silenceMax), kgo.DisableClientMetrics()},
	}
}

// try logs in at this node, and hangs up.
func (g *Gate) try(ctx context.Context, mechanism sasl.Mechanism) error {
	o := g.options(mechanism)
	o.Tuning = nil // the broker may have to fetch a provider's keys
	d, err := client.OpenDirect(ctx, o, g.self.Advertised)
	if errors.Is(err, kerr.SaslAuthenticationFailed) {
		return ErrRefused
	} else if err != nil {
		return err
	}
	d.Close()
	return nil
}
