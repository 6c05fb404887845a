package peer

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/errno"
)

// Network is this node's connections with the others. Its methods may be called
// concurrently, and before Run.
type Network struct {
	o      Options
	logger *slog.Logger
	// dial makes a connection; tests have their own.
	dial       func(ctx context.Context, address string) (net.Conn, error)
	handshakes handshakes
	sightings  sightings

	mu struct {
		sync.Mutex
		links   map[model.NodeID]*link
		inbound map[model.NodeID]*inbound // accepted links, the newest of each node
		refused map[string]time.Time      // when each reason for a refusal was last logged
		failed  map[model.NodeID]int      // failed dials of each node, which select its next address
		conns   map[net.Conn]struct{}     // to be closed when Run ends
		ctx     context.Context           // Run's; nil before it is called
		stopped bool
	}
	running sync.WaitGroup // grows under mu, before stopped
}

// New makes a Network, and starts nothing.
func New(o Options) *Network {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	o.ConnectionsMax = cmp.Or(o.ConnectionsMax, acceptedMax)
	n := &Network{o: o, logger: o.Logger, handshakes: handshakes{most: min(handshakesMax, (o.ConnectionsMax+1)/2)}}
	n.dial = o.Dial
	if n.dial == nil {
		n.dial = func(ctx context.Context, address string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", address)
		}
	}
	n.mu.links = make(map[model.NodeID]*link)
	n.mu.inbound = make(map[model.NodeID]*inbound)
	n.mu.refused = make(map[string]time.Time)
	n.mu.failed = make(map[model.NodeID]int)
	n.mu.conns = make(map[net.Conn]struct{})
	return n
}

// Run accepts and dials until ctx ends, and returns when all connections are closed and all goroutines have ended.
// It is called once. It fails only if the listener does.
func (n *Network) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	n.mu.Lock()
	n.mu.ctx = ctx
	for _, l := range n.mu.links {
		n.running.Go(func() { l.run(ctx) })
	}
	n.mu.Unlock()

	var failure error
	if n.o.Listener != nil {
		n.spawn(func(ctx context.Context) {
			failure = n.accept(ctx)
			cancel()
		})
	}
	<-ctx.Done()
	if n.o.Listener != nil {
		_ = n.o.Listener.Close()
	}
	n.mu.Lock()
	n.mu.stopped = true
	conns := maps.Clone(n.mu.conns)
	n.mu.Unlock()
	for conn := range conns {
		closeConn(conn) // which wakes the goroutines that use it
	}
	n.running.Wait()
	return failure
}

// spawn runs f on a goroutine that Run waits for. It returns false if Run has not been called, or is ending.
func (n *Network) spawn(f func(ctx context.Context)) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.mu.ctx == nil || n.mu.stopped {
		return false
	}
	ctx := n.mu.ctx
	n.running.Go(func() { f(ctx) })
	return true
}

// track registers a connection to be closed when Run ends. If Run is not running, it closes the connection now.
func (n *Network) track(conn net.Conn) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.mu.ctx == nil || n.mu.stopped {
		closeConn(conn)
		return ErrStopped
	}
	n.mu.conns[conn] = struct{}{}
	return nil
}

// drop closes a connection, and forgets it. It may be called more than once.
func (n *Network) drop(conn net.Conn) {
	n.mu.Lock()
	delete(n.mu.conns, conn)
	n.mu.Unlock()
	closeConn(conn)
}

// closeConn closes a connection without TLS's close_notify, which could block.
func closeConn(conn net.Conn) {
	if secured, ok := conn.(*tls.Conn); ok {
		conn = secured.NetConn()
	}
	_ = conn.Close() // nothing can be done about an error
}

// link returns the link to a node, and creates it at the first use. It returns nil once Run has ended.
func (n *Network) link(to model.NodeID) *link {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.mu.links[to]
	switch {
	case n.mu.stopped:
		return nil
	case l == nil:
		l = newLink(n, to)
		n.mu.links[to] = l
		if ctx := n.mu.ctx; ctx != nil {
			n.running.Go(func() { l.run(ctx) })
		}
	}
	return l
}

// Send queues a message, and never blocks. The message is dropped if the queue is full, no connection can be made,
// or the connection ends; those that arrive are in order. The caller must not change body afterwards.
func (n *Network) Send(to model.NodeID, kind Kind, body []byte) {
	n.send(to, kind, body, nil)
}

// send is Send with a callback for a message that is known to be dropped. It may be called on any goroutine, even
// before send returns.
func (n *Network) send(to model.NodeID, kind Kind, body []byte, dropped func()) {
	l := n.link(to)
	f := outgoing{header: header{typ: frameMessage, kind: kind, body: len(body)}, body: body, dropped: dropped}
	if l == nil || len(body) > BodyBytesMax || !l.put(f) {
		f.drop(l)
	}
}

// Request sends a request, and waits for the answer or the end of ctx. The error is a *RemoteError if the handler
// on the other node has failed, ErrNotSent if nothing was sent (which includes a rejected handshake), and
// otherwise ErrLost. The caller must not change body afterwards, and may keep the answer.
func (n *Network) Request(ctx context.Context, to model.NodeID, kind Kind, body []byte) ([]byte, error) {
	l := n.link(to)
	switch {
	case l == nil:
		return nil, fmt.Errorf("ask node %d: %w: %w", to, ErrNotSent, ErrStopped)
	case len(body) > BodyBytesMax:
		return nil, fmt.Errorf("ask node %d: %w: %w: %d bytes", to, ErrNotSent, ErrTooLarge, len(body))
	}
	answer, err := l.request(ctx, kind, body)
	if err != nil {
		if _, remote := errors.AsType[*RemoteError](err); !remote {
			err = fmt.Errorf("ask node %d: %w", to, err)
		}
		return nil, err
	}
	return answer, nil
}

// OpenStream opens a stream to a node; the caller closes it. If the node rejects this one, the error is a
// *Rejection.
func (n *Network) OpenStream(ctx context.Context, to model.NodeID) (*Stream, error) {
	return n.OpenShard(ctx, to, Shard{})
}

// OpenShard is OpenStream for one of several streams to a node.
func (n *Network) OpenShard(ctx context.Context, to model.NodeID, shard Shard) (*Stream, error) {
	conn, peer, err := n.connect(ctx, to, PurposeStream, shard)
	if err == nil {
		var s *Stream
		if s, err = n.newStream(conn, peer); err == nil {
			return s, nil
		}
	}
	return nil, fmt.Errorf("open a stream to node %d: %w", to, err)
}

// address returns the address at which to dial a node next, and whether it is the newest one.
func (n *Network) address(to model.NodeID) (address string, newest bool, err error) {
	known := n.o.Addresses(to)
	if len(known) == 0 {
		return "", false, fmt.Errorf("the address of node %d is not known", to)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	turn := n.mu.failed[to] % len(known)
	return known[turn], turn == 0, nil
}

// connect dials one of a node's addresses and does the handshake. The caller must drop the connection. The error
// wraps ECONNREFUSED only for the newest address.
func (n *Network) connect(ctx context.Context, to model.NodeID, purpose Purpose, shard Shard) (net.Conn, Hello, error) {
	address, newest, err := n.address(to)
	if err != nil {
		return nil, Hello{}, err
	}
	if direct, ok := n.sightings.instead(to, address); ok {
		if conn, hello, err := n.connectAt(ctx, to, address, direct, purpose, shard); err == nil {
			return conn, hello, nil
		}
		n.sightings.failed(to, direct)
	}
	conn, hello, err := n.connectAt(ctx, to, address, address, purpose, shard)
	n.sightings.dialedByName(to, err == nil)
	if r, ok := errors.AsType[*Rejection](err); ok {
		r.Address = address
		if n.o.Handler != nil {
			n.o.Handler.Rejected(to, r)
		}
	}
	if err != nil {
		n.mu.Lock()
		n.mu.failed[to]++
		n.mu.Unlock()
		if !newest && errno.Is(err, syscall.ECONNREFUSED) {
			err = fmt.Errorf("node %d at an earlier address: %s", to, err.Error())
		}
	}
	return conn, hello, err
}

// connectAt dials via, and does the handshake with the node that has the address.
func (n *Network) connectAt(
	ctx context.Context, to model.NodeID, address, via string, purpose Purpose, shard Shard,
) (net.Conn, Hello, error) {
	deadline := time.Now().Add(handshakeTimeout)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	conn, err := n.dialTLS(ctx, to, address, via)
	if err != nil {
		return nil, Hello{}, err
	}
	if err := n.track(conn); err != nil {
		return nil, Hello{}, err
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) }) // fails only if the connection is closed
	h := n.hello(purpose, to)
	h.Shard = shard
	peer, err := sendHello(conn, &h, deadline)
	n.noteObsolete(err)
	if !stop() {
		err = ctx.Err()
	}
	if err == nil {
		r := n.checkPeer(peer)
		if r == nil {
			n.sightings.note(conn, &peer)
			return conn, peer, nil
		}
		err = fmt.Errorf("node %d is rejected by this node: %s", to, r.Reason) // not a *Rejection: this node rejects the other
	}
	n.drop(conn)
	return nil, Hello{}, err
}

func (n *Network) hello(purpose Purpose, to model.NodeID) Hello {
	h := n.o.Hello()
	h.Purpose, h.Node, h.To, h.Sightings = purpose, n.o.Node, to, n.sightings.own()
	if n.o.Registered != nil {
		h.Registered = n.o.Registered(to)
	}
	return h
}

// Refused reports whether the last dial of a node was refused.
func (n *Network) Refused(node model.NodeID) bool {
	n.mu.Lock()
	l := n.mu.links[node]
	n.mu.Unlock()
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.refused
}
