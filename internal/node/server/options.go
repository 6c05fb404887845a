package server

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/netip"
	"time"

	"github.com/chronik/chronik/internal/platform/headroom"
	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/security/proxy"
)

// Options is what New needs.
type Options struct {
	Listeners []Listen
	Handler   Handler
	Limits    Limits // DefaultLimits, changed where settings say so
	Logger    *slog.Logger
}

// Protocol is a listener's security protocol, by Kafka's name for it.
type Protocol string

// The protocols that are served.
const (
	Plaintext     Protocol = "PLAINTEXT"      // TCP without encryption, and without authentication
	SSL           Protocol = "SSL"            // TLS, by Kafka's name; authenticates clients that show a certificate
	SASLPlaintext Protocol = "SASL_PLAINTEXT" // authenticates by SASL, without encryption
	SASLSSL       Protocol = "SASL_SSL"       // authenticates by SASL, over TLS
)

// HasTLS reports whether connections are encrypted.
func (p Protocol) HasTLS() bool { return p == SSL || p == SASLSSL }

// HasSASL reports whether clients authenticate by SASL.
func (p Protocol) HasSASL() bool { return p == SASLPlaintext || p == SASLSSL }

// Listen is one listener.
type Listen struct {
	Name     string // such as PLAINTEXT or INTERNAL
	Address  string // host:port to bind; port 0 lets the system choose
	Protocol Protocol
	TLS      *tls.Config // only for SSL and SASL_SSL
	// MappingRules map a certificate's subject to a user name. If they are nil, the subject is the name.
	MappingRules *certificate.MappingRules
	// OnTLSAuthentication is called for each client that a certificate has authenticated, and for each failed TLS handshake. It
	// may be nil, and must not block.
	OnTLSAuthentication func(conn *ConnInfo, failure error)
	// Login makes the handler of one connection of a SASL listener, in place of Options.Handler.
	// That handler calls Request.Authenticate or Request.Reject.
	Login func() Handler
	// Proxies must begin their connections with a PROXY header, which names the client.
	Proxies proxy.Trusted
	// Listener is used instead of Address if it is not nil. The server owns it from Bind on.
	Listener net.Listener
}

// hasLogin reports whether a connection's user is known only after a TLS handshake or a SASL exchange.
func (l *Listen) hasLogin() bool { return l.TLS != nil || l.Login != nil }

// Limits bounds the resources that clients can take. The comments name Kafka's setting where there is one.
type Limits struct {
	// FrameBytesMax bounds a request (socket.request.max.bytes).
	FrameBytesMax int
	// FirstFrameBytesMax bounds a request of a connection that is not identified yet (sasl.server.max.receive.size).
	FirstFrameBytesMax int
	// RequestMemoryBytesMax bounds the buffers of all requests that are being
	// read or answered (queued.max.request.bytes). One frame at a time may
	// exceed it, see budget.
	RequestMemoryBytesMax int64
	// MemoryBytes is all the memory of the node, or 0 if that is unknown. It bounds the connections, and what one request may take.
	MemoryBytes int64
	// Brake keeps connections from growing faster than the memory is measured. It may be nil.
	Brake *headroom.Brake
	// RequestMemoryWaitMax is how long a frame may wait for memory before its connection is closed. It breaks the
	// deadlock in which half-read frames wait for the memory of a request whose reply waits for one of them.
	RequestMemoryWaitMax time.Duration
	// Admission applies until Server.SetAdmission is called.
	Admission
	// ConnectionsForFiles returns how many connections the limit of open files leaves room for. If it is nil, there is no such
	// limit. It is called for each new connection, and must not block.
	ConnectionsForFiles func() int
	// FilesAdvice says how to raise the limit of open files. It is logged when a connection is refused.
	FilesAdvice string
	// IsAdministrator reports whether a client gets a connection before others. It may be nil, and must not block.
	IsAdministrator func(*ConnInfo) bool
	// ThrottleConnection returns how long a new connection of an address has to wait, or false if it is refused
	// (connection_creation_rate). It may be nil, and must not block.
	ThrottleConnection func(netip.Addr) (time.Duration, bool)
	// PipelineMax bounds the requests of one connection that are read but not answered. Kafka handles one at a time.
	// Pipelining lets the batches of one producer share an fsync; more than 32 gained nothing.
	PipelineMax int
	// IdleMax closes a connection on which nothing was read or written for so
	// long, and on which no request waits (connections.max.idle.ms). Negative:
	// never.
	IdleMax time.Duration
	// FrameStallMax is how long a partly received frame may go without a byte. After that time it must also keep up
	// FrameBytesPerSecondMin, so that a trickle does not count as progress.
	FrameStallMax          time.Duration
	FrameBytesPerSecondMin int
	// ProxyHeaderMax is how long a trusted proxy may take to send its PROXY header.
	ProxyHeaderMax time.Duration
	// HandshakeMax is how long a TLS handshake may take in all.
	HandshakeMax time.Duration
	// LoginMax is how long authentication by SASL may take after that.
	LoginMax time.Duration
	// FailedAuthenticationDelay is how long a client waits to hear that its authentication has
	// failed (connection.failed.authentication.delay.ms).
	FailedAuthenticationDelay time.Duration
	// WriteStallMax is how long a client may take to receive the next
	// writeChunkBytes of its responses.
	WriteStallMax time.Duration
	// DrainMax is how long requests in flight may take to be answered after the
	// server was told to stop.
	DrainMax time.Duration
}

// DefaultLimits returns Kafka's defaults. Where Kafka has no limit, the value is one that a broker of any size can
// afford.
func DefaultLimits() Limits {
	return Limits{
		FrameBytesMax:         100 << 20,
		FirstFrameBytesMax:    512 << 10,
		RequestMemoryBytesMax: 256 << 20,
		RequestMemoryWaitMax:  30 * time.Second,
		ConnectionsMax:        math.MaxInt32, ConnectionsPerIPMax: math.MaxInt32,
		PipelineMax:               32,
		IdleMax:                   10 * time.Minute,
		FrameStallMax:             30 * time.Second,
		FrameBytesPerSecondMin:    8 << 10,
		ProxyHeaderMax:            5 * time.Second,
		HandshakeMax:              15 * time.Second,
		LoginMax:                  30 * time.Second,
		FailedAuthenticationDelay: 100 * time.Millisecond,
		WriteStallMax:             30 * time.Second,
		DrainMax:                  3 * time.Second,
	}
}

func (o *Options) validate() error {
	if o.Handler == nil || o.Logger == nil {
		return errors.New("server: a Handler and a Logger are needed")
	}
	names := make(map[string]bool, len(o.Listeners)) // with their addresses: a listener may have several
	for _, l := range o.Listeners {
		switch {
		case l.Name == "":
			return fmt.Errorf("listeners: the listener at %q has no name", l.Address)
		case names[l.Name+" "+l.Address]:
			return fmt.Errorf("listeners: %s is given twice for %s", l.Name, l.Address)
		case l.Protocol != Plaintext && l.Protocol != SSL && !l.Protocol.HasSASL():
			return fmt.Errorf("listener.security.protocol.map: listener %s: protocol %q is none of PLAINTEXT, SSL, "+
				"SASL_PLAINTEXT and SASL_SSL", l.Name, l.Protocol)
		case l.Protocol.HasSASL() != (l.Login != nil):
			return fmt.Errorf("server: listener %s: a SASL listener, and no other, needs a Login", l.Name)
		case l.Protocol.HasTLS() != (l.TLS != nil):
			return fmt.Errorf("server: listener %s: an SSL listener, and no other, needs a TLS configuration", l.Name)
		}
		names[l.Name+" "+l.Address] = true
		if l.Listener != nil {
			continue
		}
		if _, _, err := net.SplitHostPort(l.Address); err != nil {
			return fmt.Errorf("listeners: %s: %q is not host:port: %w", l.Name, l.Address, err)
		}
	}
	return o.Limits.validate()
}

func (l *Limits) validate() error {
	positive := [...]struct {
		name  string
		value int64
	}{
		{"socket.request.max.bytes", int64(l.FrameBytesMax)},
		{"sasl.server.max.receive.size", int64(l.FirstFrameBytesMax)},
		{"queued.max.request.bytes", l.RequestMemoryBytesMax},
		{"request memory wait", int64(l.RequestMemoryWaitMax)},
		{"max.connections", int64(l.ConnectionsMax)},
		{"pipelined requests", int64(l.PipelineMax)},
		{"frame stall time", int64(l.FrameStallMax)},
		{"frame bytes per second", int64(l.FrameBytesPerSecondMin)},
		{"PROXY header time", int64(l.ProxyHeaderMax)},
		{"handshake time", int64(l.HandshakeMax)},
		{"login time", int64(l.LoginMax)},
		{"write stall time", int64(l.WriteStallMax)},
		{"drain time", int64(l.DrainMax)},
	}
	for _, p := range positive {
		if p.value <= 0 {
			return fmt.Errorf("%s must be greater than 0, is %d", p.name, p.value)
		}
	}
	if l.FrameBytesMax > math.MaxInt32 {
		return fmt.Errorf("socket.request.max.bytes must be at most %d, is %d", math.MaxInt32, l.FrameBytesMax)
	}
	// Kafka allows 0 here: only the addresses with an override may connect.
	if l.ConnectionsPerIPMax < 0 {
		return fmt.Errorf("max.connections.per.ip must not be negative, is %d", l.ConnectionsPerIPMax)
	}
	if l.IdleMax == 0 {
		return errors.New("connections.max.idle.ms must not be 0")
	}
	return nil
}
