package peer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/release"
)

// Kind is the type of a message or request. The users of this package choose the numbers.
type Kind uint8

const (
	// BodyBytesMax bounds the body of a message, a request or an answer.
	BodyBytesMax = 64 << 20
	// StreamFrameBytesMax bounds a frame of a stream.
	StreamFrameBytesMax = 128 << 20

	// queueFramesMax and queueBytesMax bound a link's queue. An empty queue accepts one frame of any size.
	queueFramesMax = 4096
	queueBytesMax  = BodyBytesMax
	// requestsMax bounds the unanswered requests of a link. Further callers wait. The receiver
	// cannot stop reading instead: its requests may wait for a message that comes behind them.
	requestsMax = 256
	// requestsOfKindMax bounds those of one Kind. Many requests, such as transaction markers, may wait for a slow
	// disk on the other node. Heartbeats must not wait behind them, or this node would be fenced. Four kinds wait
	// for disks, and together they leave room.
	requestsOfKindMax = requestsMax / 5
	// acceptedMax bounds the accepted connections, and handshakesMax those of them that are still in the
	// handshake.
	acceptedMax   = 1024
	handshakesMax = 128

	handshakeTimeout = 2 * time.Second
	// Heartbeats only find connections that the network has forgotten; leases and raft's
	// timeouts find dead nodes. Heartbeats are rare, since an idle cluster pays for them.
	heartbeatInterval = 2 * time.Second
	readTimeout       = 7 * time.Second
	writeTimeout      = 10 * time.Second
	redialMin         = 10 * time.Millisecond
	redialMax         = 500 * time.Millisecond
)

// Options configure a Network. Node, Addresses and Hello are required.
type Options struct {
	Node model.NodeID
	// Listener is the bound cluster port, which Run closes. With nil the node only dials.
	Listener net.Listener
	// Dial connects to another node's cluster port; nil: by TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// Addresses returns the known host:port addresses of a node's cluster port, the newest first. They are dialed
	// in turn, and only the first is probed. It must not block.
	Addresses func(model.NodeID) []string
	// Hello returns this node's current identity. The Network fills in Node, To and Purpose.
	Hello func() Hello
	// Registered, if not nil, returns Hello.Registered for a handshake with a node. It must not block.
	Registered func(model.NodeID) Registered
	// CheckPeer decides whether to talk to a node, whichever side has dialed. A nil result accepts it, and so does
	// a nil CheckPeer. It must not block.
	CheckPeer func(Hello) *Rejection
	// Obsolete, if not nil, is called at each handshake with a node whose release is too old, whichever side has dialed. The
	// Network does not log those. It must not block.
	Obsolete func(*ObsoleteError)
	TLS      *TLS // nil: plain
	// ConnectionsMax bounds the connections, each of which takes a file descriptor; 0 means 1024.
	ConnectionsMax int
	// Handler receives what arrives. It may be nil if there is no Listener, and rejections are of no interest.
	Handler Handler
	Logger  *slog.Logger
}

// Handler receives what other nodes send. Its methods are called concurrently.
type Handler interface {
	// Message receives a message. Those of one node arrive in the order of sending, but some may be missing. The
	// callee may keep body. It must not block for long, since the link is not read meanwhile.
	Message(from model.NodeID, kind Kind, body []byte)
	// Request serves a request on its own goroutine. An error reaches the sender as a *RemoteError. ctx ends with
	// the connection, or when the sender stops waiting. The callee may keep body, and must not change the answer
	// afterwards.
	Request(ctx context.Context, from model.NodeID, kind Kind, body []byte) ([]byte, error)
	// Stream serves an accepted stream, which is closed when it returns.
	Stream(ctx context.Context, from Hello, s *Stream)
	// Lost reports that an accepted link has ended: the node may have died, or have a new link already. It is
	// called once per link, and not when Run ends.
	Lost(node model.NodeID)
	// Rejected reports that the node at a dialed address rejects this one. The link keeps dialing while it has
	// something to send, at the node's other addresses too.
	Rejected(node model.NodeID, r *Rejection)
}

// Rejection says why a node is not accepted. Final means that an operator has to change something. The node that
// answers at an address need not be the intended one.
type Rejection struct {
	Final bool
	// Unproved means that the dialed node has not proved itself to this one. Either of the two may be set up wrongly. It is not sent.
	Unproved bool
	Reason   string
	// Address is the dialed address that has answered; "" in a rejection made by this node.
	Address string
}

func (r *Rejection) Error() string { return r.Reason }

// Errors of requests, streams and probes.
var (
	// ErrNotSent means that the request was not written, and may safely be repeated.
	ErrNotSent = errors.New("the request was not sent")
	// ErrLost means that the connection or the caller's context ended before the answer came. The request may have
	// been executed.
	ErrLost = errors.New("the request was sent, and no answer came")
	// ErrRefused means that nothing listens at the node's address.
	ErrRefused = errors.New("nobody listens there")
	// ErrStopped means that Run has not been called, or is ending.
	ErrStopped = errors.New("connections between nodes are not running")
	// ErrTooLarge means that a body exceeds BodyBytesMax, or a frame StreamFrameBytesMax.
	ErrTooLarge = errors.New("too large to be sent to another node")
)

// ObsoleteError means that another node's newest protocol is older than model.OldestProtocol. Both nodes show its text.
type ObsoleteError struct {
	Node, Self model.NodeID
	Speaks     model.Protocol
}

// Release returns the other node's release. Protocols 1 to 5 are those of releases 0.1 to 0.5.
func (e *ObsoleteError) Release() string { return fmt.Sprintf("0.%d", e.Speaks) }

func (e *ObsoleteError) Error() string {
	return fmt.Sprintf("node %d runs chronik %s, which cannot run beside chronik %s on node %d: "+
		"stop all nodes, upgrade them all, and then start them", e.Node, e.Release(), release.Version, e.Self)
}

// RemoteError is an error returned by the request's handler on the other node.
type RemoteError struct {
	Node model.NodeID
	Text string
}

func (e *RemoteError) Error() string { return fmt.Sprintf("node %d: %s", e.Node, e.Text) }
