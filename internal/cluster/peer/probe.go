package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/errno"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// probeHold is how long a probe's connection has to stay open.
	probeHold = 250 * time.Millisecond
	// probeBackoff is the pause between attempts.
	probeBackoff = 2 * time.Millisecond
)

// Probe connects to a node's newest address and disconnects. It returns nil if a process listens there, even a
// hung one, and ErrRefused if none does. Any other error means that there was no answer.
//
// The kernel closes a killed process's connections and its listener one after another. Right
// after a connection has ended the listener may still be open, and accept a connection that
// ends a moment later. That is no answer, and the probe is repeated.
func (n *Network) Probe(ctx context.Context, node model.NodeID) error {
	known := n.o.Addresses(node)
	if len(known) == 0 {
		return fmt.Errorf("probe node %d: its address is not known", node)
	}
	address := known[0]
	for {
		conn, err := n.dial(ctx, address)
		switch {
		case errno.Is(err, syscall.ECONNREFUSED):
			return fmt.Errorf("probe node %d: %w: %w", node, ErrRefused, err)
		case err != nil && ctx.Err() == nil && errno.Is(err, syscall.ECONNRESET): // as below, a moment earlier
		case err != nil:
			return fmt.Errorf("probe node %d: %w", node, err)
		case staysOpen(ctx, conn):
			return nil
		}
		if retry.Sleep(ctx, probeBackoff) != nil {
			return fmt.Errorf("probe node %d: its connections do not last: %w", node, ctx.Err())
		}
	}
}

// Check does a handshake at one address of a node, and returns the node's Hello. Unlike a link or a stream it replaces no other
// connection, and it may be called before Run. If the node there rejects this one, the error is a *Rejection.
func (n *Network) Check(ctx context.Context, node model.NodeID, address string) (Hello, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	conn, err := n.dialTLS(ctx, node, address, address)
	if err != nil {
		return Hello{}, err
	}
	context.AfterFunc(ctx, func() { closeConn(conn) })
	h := n.hello(PurposeCheck, node)
	theirs, err := sendHello(conn, &h, time.Time{})
	n.noteObsolete(err)
	if r, ok := errors.AsType[*Rejection](err); ok {
		r.Address = address
	}
	return theirs, err
}

// staysOpen reports whether a connection is still open after probeHold, and closes it. The other side waits longer
// than that for a handshake.
func staysOpen(ctx context.Context, conn net.Conn) bool {
	defer conn.Close()
	until := time.Now().Add(probeHold)
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(until) {
		until = deadline
	}
	if err := conn.SetReadDeadline(until); err != nil {
		return false
	}
	_, err := conn.Read(make([]byte, 1))
	return err == nil || errors.Is(err, os.ErrDeadlineExceeded)
}
