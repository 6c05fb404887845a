package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// acceptBackoffMin and acceptBackoffMax bound the pause after a failed
	// accept. Out of file descriptors, accept fails at once for as long as a
	// connection is pending: without a pause it would spin.
	acceptBackoffMin = 5 * time.Millisecond
	acceptBackoffMax = time.Second
)

// accept accepts connections until ctx ends. It retries after transient failures, such as too many open files or a
// connection that was aborted in the queue. It returns an error only if the listener is closed before ctx ends.
func (s *Server) accept(ctx context.Context, l *listener, start func(net.Conn)) error {
	var backoff time.Duration
	for {
		nc, err := l.bound.Accept()
		switch {
		case err == nil:
			backoff = 0
			_ = retry.Sleep(ctx, s.creationDelay(l.Name, time.Now())) // meanwhile further connections queue in the system
			start(nc)
			continue
		case ctx.Err() != nil:
			return nil //nolint:nilerr // stop closed the listener
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("listener %s was closed: %w", l.Name, err)
		}
		backoff = min(max(2*backoff, acceptBackoffMin), acceptBackoffMax)
		s.counters.acceptErrors.Add(1)
		if n, ok := s.acceptLog.allow(time.Now()); ok {
			s.log.Warn("cannot accept connections, trying again", "listener", l.Name, "error", err, "suppressed", n)
		}
		_ = retry.Sleep(ctx, backoff)
		if ctx.Err() != nil {
			return nil //nolint:nilerr // the server stops
		}
	}
}

// openConn registers a new connection. If a limit is reached, it closes the connection and returns nil. A full server
// first tries to make room by closing a connection that has not authenticated yet.
//
// Kafka stops accepting at max.connections instead; then a client cannot tell a
// full broker from a dead one and waits for its own timeout. Closing the newest
// is also what Kafka does at max.connections.per.ip.
func (s *Server) openConn(ctx context.Context, l *listener, nc net.Conn) *conn {
	c := newConn(ctx, s, l, nc, s.counters.accepted.Add(1))
	reason, ok := s.register(c)
	if ok {
		return c
	}
	s.counters.closed[reason].Add(1)
	if n, ok := s.closeLogs[reason].allow(time.Now()); ok {
		level, advice := slog.LevelInfo, slog.Attr{}
		if reason == RefusedFiles { // unlike the other limits, the operator has not chosen this one
			level, advice = slog.LevelWarn, slog.String("advice", s.limits.FilesAdvice)
		}
		s.log.LogAttrs(ctx, level, "refused a connection", slog.String("reason", reason.String()), slog.String("listener", l.Name),
			slog.String("remote", nc.RemoteAddr().String()), slog.Int64("suppressed", n), advice)
	}
	_ = nc.Close() // nothing was written, nothing can be lost
	return nil
}

func (s *Server) register(c *conn) (CloseReason, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.ip.IsValid() && !s.hasRoomLocked(c.ip) {
		return RefusedPerIP, false
	}
	if name := c.listener.Name; s.mu.gate.isFull(name) {
		if !s.evictUnauthenticatedLocked(name) { // which makes room in the server too
			return RefusedConnections, false
		}
	} else if reason, full := s.fullLocked(); full && !s.evictUnauthenticatedLocked("") {
		return reason, false
	}
	s.mu.gate.open[c.listener.Name]++
	if c.ip.IsValid() {
		s.mu.perIP[c.ip]++
	}
	if c.state == stateAuthenticating {
		c.loginQueue = s.mu.unauthenticated.PushBack(c)
	}
	c.lastWrite.Store(c.lastRead.UnixNano()) // so that CloseIdle sees it as just used
	s.mu.conns[c] = struct{}{}
	c.listener.connections.Add(1)
	c.listener.accepted.Add(1)
	return 0, true
}

func (s *Server) fullLocked() (CloseReason, bool) {
	if len(s.mu.conns) >= s.mu.gate.ConnectionsMax {
		return RefusedConnections, true
	}
	return RefusedFiles, s.limits.ConnectionsForFiles != nil && len(s.mu.conns) >= s.limits.ConnectionsForFiles()
}

func (s *Server) unregister(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.mu.conns, c)
	s.removeUnauthenticatedLocked(c)
	c.listener.connections.Add(-1)
	s.mu.gate.open[c.listener.Name]--
	s.uncountLocked(c.ip)
}

// hasRoomLocked reports whether an address may have another connection.
func (s *Server) hasRoomLocked(ip netip.Addr) bool {
	most, ok := s.mu.gate.ConnectionsPerIPOverrides[ip]
	if !ok {
		most = s.mu.gate.ConnectionsPerIPMax
	}
	return s.mu.perIP[ip] < most
}

func (s *Server) uncountLocked(ip netip.Addr) {
	if !ip.IsValid() {
		return
	}
	s.mu.perIP[ip]--
	if s.mu.perIP[ip] == 0 {
		delete(s.mu.perIP, ip)
	}
}

// ipOf returns the IP address for the per-address limits. It is invalid if the transport has none.
func ipOf(a net.Addr) netip.Addr {
	t, ok := a.(*net.TCPAddr)
	if !ok {
		return netip.Addr{}
	}
	return t.AddrPort().Addr().Unmap()
}
