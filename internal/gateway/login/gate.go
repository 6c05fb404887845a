// Package login turns a password or a token into the options of a Kafka client. It checks neither itself: it
// authenticates at its own node as any client does, and the broker decides. It keeps no goroutine.
package login

import (
	"context"
	"crypto/tls"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/security/proxy"
)

const (
	// retryTimeout bounds the retries of a request, and a login.
	retryTimeout = 10 * time.Second
	// silenceMax is how long a node may be silent before a request goes to another.
	silenceMax = 3 * time.Second
	// loginsAtOnce bounds the password hashing that unauthenticated users can cause.
	loginsAtOnce = 2
)

// ErrRefused means that a password or token is not valid, or no longer valid.
var ErrRefused = errors.New("the cluster refuses the credentials")

// Listener describes the Kafka listener that a gateway connects to on every node.
type Listener struct {
	Name, Protocol string
	// Passwords lists its password-based SASL mechanisms, in the order in which they are tried.
	Passwords []string
	// Trust lists the truststores for the certificates of other nodes. An empty Source means the system's CAs.
	Trust []certificate.Source
}

// Self is that listener on this node.
type Self struct {
	// Advertised is its advertised address. A gateway dials Bound instead, because a container cannot reach its published port.
	Advertised, Bound string
	// TLS is the listener's server configuration from certificate.Store, or nil for plaintext.
	TLS *tls.Config
	// Proxies are those from which the listener takes the PROXY protocol. They may include this machine.
	Proxies proxy.Trusted
	// Mechanisms, if not nil, returns the SASL mechanisms that the listener offers now. They replace Listener.Passwords.
	Mechanisms func() []string
	// Watch returns a function that reports whether a user's passwords are unchanged since. ByPassword needs it.
	Watch func(user string) (unchanged func() bool)
}

// Identity is a user whom the cluster has authenticated.
type Identity struct {
	Principal string
	Options   client.Options
	// Check returns ErrRefused once the credentials are no longer valid. It is called before each use, never
	// concurrently, and usually does nothing.
	Check func(context.Context) error
}

// Gate authenticates users. Its methods may be called concurrently.
type Gate struct {
	listener Listener
	self     Self
	turns    chan struct{}                       // semaphore; capacity loginsAtOnce
	adapt    func(client.Options) client.Options // see With; may be nil
}

// NewGate returns a Gate. It does not connect.
func NewGate(l Listener, self Self) *Gate {
	return &Gate{listener: l, self: self, turns: make(chan struct{}, loginsAtOnce)}
}

// With returns a Gate that passes the options of its own connections through adapt. Those of an Identity stay as they are.
func (g *Gate) With(adapt func(client.Options) client.Options) *Gate {
	adapted := *g
	adapted.adapt = adapt
	return &adapted
}

// Anonymous returns the identity that everybody has on a listener without authentication.
func (g *Gate) Anonymous() Identity {
	return Identity{Principal: "User:ANONYMOUS", Options: g.options(nil), Check: func(context.Context) error { return nil }}
}

func (g *Gate) options(mechanism sasl.Mechanism) client.Options {
	return client.Options{
		Servers: []string{g.self.Advertised}, SASL: mechanism, ID: "chronik-console", Origin: "listener " + g.listener.Name,
		Timeout: retryTimeout, Dial: g.dial, Tuning: []kgo.Opt{kgo.RequestTimeoutOverhead(silenceMax), kgo.DisableClientMetrics()},
	}
}

// try authenticates at this node, and closes the connection again.
func (g *Gate) try(ctx context.Context, mechanism sasl.Mechanism) error {
	o := g.options(mechanism)
	o.Tuning = nil // the broker may have to fetch a provider's keys
	if g.adapt != nil {
		o = g.adapt(o)
	}
	d, err := client.OpenDirect(ctx, o, g.self.Advertised)
	if errors.Is(err, kerr.SaslAuthenticationFailed) {
		return ErrRefused
	} else if err != nil {
		return err
	}
	d.Close()
	return nil
}
