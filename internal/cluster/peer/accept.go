package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/retry"
)

// acceptBackoffMin and acceptBackoffMax bound the pause after a failed accept. Without free file descriptors,
// accept fails immediately for as long as a connection is pending.
const (
	acceptBackoffMin = 5 * time.Millisecond
	acceptBackoffMax = time.Second
)

// accept accepts connections until ctx ends. It fails if somebody else closes the listener.
func (n *Network) accept(ctx context.Context) error {
	var backoff time.Duration
	for {
		conn, err := n.o.Listener.Accept()
		switch {
		case err == nil:
			backoff = 0
			n.admit(conn)
			continue
		case ctx.Err() != nil:
			return nil //nolint:nilerr // Run has closed the listener
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("the listener for other nodes was closed: %w", err)
		}
		if backoff == 0 {
			n.logger.Warn("cannot accept connections of other nodes, trying again", "err", err)
		}
		backoff = min(max(2*backoff, acceptBackoffMin), acceptBackoffMax)
		if retry.Sleep(ctx, backoff) != nil {
			return nil //nolint:nilerr // the end of ctx is no failure
		}
	}
}

// admit begins to serve a connection, unless there are too many.
func (n *Network) admit(conn net.Conn) {
	n.mu.Lock()
	full := len(n.mu.conns) >= n.o.ConnectionsMax
	n.mu.Unlock()
	if full {
		n.logTooManyConnections(conn)
		closeConn(conn)
		return
	}
	if n.track(conn) != nil {
		return
	}
	if !n.handshakes.begin(conn) {
		n.logTooManyConnections(conn)
		n.drop(conn)
		return
	}
	if !n.spawn(func(ctx context.Context) { n.serve(ctx, conn) }) {
		n.handshakes.end(conn)
		n.drop(conn)
	}
}

// serve runs an accepted connection until it ends.
func (n *Network) serve(ctx context.Context, raw net.Conn) {
	defer n.drop(raw)
	conn, h, err := n.receiveHello(ctx, raw)
	n.handshakes.end(raw)
	if err != nil {
		n.logRefusal(raw, h, err)
		return
	}
	n.sightings.note(raw, &h)
	switch h.Purpose {
	case PurposeLink:
		n.serveLink(ctx, conn, h)
	case PurposeStream:
		n.serveStream(ctx, conn, h)
	case PurposeCheck:
		_ = n.sendAcceptance(conn, &h) // nothing follows
	}
}

// receiveHello does the acceptor's part of the handshake. It sends a rejection itself; sendAcceptance completes a
// successful handshake.
func (n *Network) receiveHello(ctx context.Context, conn net.Conn) (net.Conn, Hello, error) {
	deadline := time.Now().Add(handshakeTimeout)
	if err := conn.SetDeadline(deadline); err != nil {
		return nil, Hello{}, err
	}
	conn, offer, lacks, err := n.acceptTLS(ctx, conn)
	if err != nil {
		return nil, Hello{}, err
	}
	h, err := readOffer(offer)
	if obsolete, ok := errors.AsType[*ObsoleteError](err); ok {
		_, _ = conn.Write(encodeRejection(&Rejection{Final: true, Reason: obsolete.Error()})) // before this node may stop for it
		n.noteObsolete(err)
		return nil, h, err
	}
	if err == nil && lacks != "" { // final only if this node is not the one that is out of step
		err = &Rejection{Final: n.o.Hello().State == StateRunning, Reason: fmt.Sprintf(lacksProof, n.o.Node, h.Node, lacks)}
	}
	if err == nil {
		if r := n.checkPeer(h); r != nil {
			err = r
		}
	}
	if r, ok := errors.AsType[*Rejection](err); ok {
		if _, err := conn.Write(encodeRejection(r)); err != nil {
			return nil, h, err
		}
	}
	return conn, h, err
}

// noteObsolete passes a handshake's error to Options.Obsolete, if it is an *ObsoleteError.
func (n *Network) noteObsolete(err error) {
	if obsolete, ok := errors.AsType[*ObsoleteError](err); ok && n.o.Obsolete != nil {
		n.o.Obsolete(obsolete)
	}
}

func (n *Network) checkPeer(h Hello) *Rejection {
	switch {
	case h.To != n.o.Node && h.Purpose != PurposeCheck:
		return wrongNode(n.o.Node, h.To)
	case n.o.CheckPeer != nil:
		return n.o.CheckPeer(h)
	}
	return nil
}

// sendAcceptance completes the handshake with this node's own Hello.
func (n *Network) sendAcceptance(conn net.Conn, h *Hello) error {
	answer := n.hello(h.Purpose, h.Node)
	answer.Protocol, answer.Shard = h.Protocol, h.Shard
	if err := answer.check(); err != nil {
		return err
	}
	if err := conn.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return err
	}
	if _, err := conn.Write(encodeAcceptance(&answer)); err != nil {
		return err
	}
	return conn.SetDeadline(time.Time{})
}

// Rejected nodes keep retrying, so each reason is logged once per refusalLogInterval. At most loggedRefusalsMax
// reasons are remembered.
const (
	refusalLogInterval = 10 * time.Second
	loggedRefusalsMax  = 64
)

func (n *Network) logRefusal(conn net.Conn, h Hello, err error) {
	r, rejected := errors.AsType[*Rejection](err)
	if errors.Is(err, errWrongSecret) && n.shouldLog(err.Error()) {
		n.logger.Warn("refused a wrong secret at the cluster port", "remote", conn.RemoteAddr().String())
	}
	if !rejected || h.Purpose == PurposeCheck && !r.Final {
		n.logger.Debug("a connection to the cluster port was closed", "remote", conn.RemoteAddr().String(), "err", err)
		return
	}
	if n.shouldLog(r.Reason) {
		n.logger.Warn("A node was not accepted", "node", h.Node, "remote", conn.RemoteAddr().String(), "reason", r.Reason)
	}
}

// logTooManyConnections logs a connection that exceeded the limit of connections or of handshakes.
func (n *Network) logTooManyConnections(conn net.Conn) {
	if n.shouldLog("too many connections") {
		n.logger.Warn("refused a connection to the cluster port: there are too many", "remote", conn.RemoteAddr().String(),
			"max", n.o.ConnectionsMax, "advice", "check what else connects to this port; in a large cluster, "+
				"raise the limit of open files (ulimit -n, or LimitNOFILE= of its systemd unit)")
	}
}

// shouldLog reports whether a reason has not been logged for refusalLogInterval, and notes that it now is.
func (n *Network) shouldLog(reason string) bool {
	now := time.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	if last, known := n.mu.refused[reason]; known && now.Sub(last) < refusalLogInterval {
		return false
	}
	if len(n.mu.refused) >= loggedRefusalsMax {
		clear(n.mu.refused)
	}
	n.mu.refused[reason] = now
	return true
}

// redialNow ends the backoff of the link to a node. The node has just connected to this one, so it is up.
func (n *Network) redialNow(node model.NodeID) {
	n.mu.Lock()
	l := n.mu.links[node]
	n.mu.Unlock()
	if l != nil {
		signal(l.redial)
	}
}
