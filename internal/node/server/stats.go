package server

import (
	"slices"
	"sync/atomic"
	"time"
)

// CloseReason says why a connection ended, or was refused.
type CloseReason uint8

// The reasons, in the order of Stats.Closed.
const (
	ClosedByPeer         CloseReason = iota // end of file or reset
	ClosedIdle                              // Limits.IdleMax
	ClosedDrained                           // the server stops
	ClosedSlowFrame                         // Limits.FrameStallMax, FrameBytesPerSecondMin
	ClosedSlowReader                        // Limits.WriteStallMax
	ClosedTooLarge                          // a frame beyond its limit
	ClosedMalformed                         // a frame's size or header makes no sense
	ClosedTLS                               // a TLS handshake on a plaintext listener
	ClosedHTTP                              // an HTTP request on a Kafka listener
	ClosedPlaintext                         // no TLS on an SSL listener
	ClosedHandshake                         // a TLS handshake that failed, or Limits.HandshakeMax
	ClosedMemoryWait                        // Limits.RequestMemoryWaitMax
	ClosedByHandler                         // the handler returned an error
	ClosedPanic                             // a bug in the handler
	RefusedConnections                      // Limits.ConnectionsMax
	RefusedPerIP                            // Limits.ConnectionsPerIPMax and its overrides
	RefusedFiles                            // Limits.ConnectionsForFiles
	ClosedForFiles                          // CloseIdle
	ClosedLoginFailed                       // Request.Reject
	ClosedNoLogin                           // ErrNoLogin, Limits.LoginMax
	RefusedRate                             // Limits.ThrottleConnection
	RefusedMemory                           // Server.FitConnections
	ClosedForOtherUser                      // conn.admitUser
	ClosedForMemory                         // overdraftWaitMax
	ClosedForNewer                          // Server.replaceIdleLocked
	ClosedProxyUntrusted                    // a PROXY header from another than Listen.Proxies
	ClosedProxyMissing                      // none from one of them
	ClosedProxyMalformed                    // one that cannot be read
	ClosedProxySlow                         // Limits.ProxyHeaderMax
	ClosedRevoked                           // Server.CloseRevoked
	closeReasonsEnd
)

var closeReasonNames = [closeReasonsEnd]string{
	"closed by peer", "idle", "server stops", "request too slow", "responses not read",
	"request too large", "malformed request", "TLS on a plaintext listener", "HTTP on a Kafka listener",
	"plaintext on an SSL listener", "TLS handshake failed", "no request memory", "closed by handler", "panic in handler",
	"max.connections reached", "max.connections.per.ip reached",
	"too few open files allowed", "idle, and its file was needed",
	"authentication failed", "not authenticated", "connection_creation_rate reached",
	"too little memory for more connections", "another user needed a connection", "another user needed its memory",
	"idle, and a newer connection needed its place",
	"PROXY header not trusted", "PROXY header missing", "PROXY header malformed", "PROXY header too slow",
	"login revoked",
}

func (r CloseReason) String() string { return closeReasonNames[r] }

// isShortage reports whether the reason is a limit of connections that no operator has chosen.
func (r CloseReason) isShortage() bool { return r == RefusedMemory || r == RefusedFiles }

// Stats is a snapshot of the server's counters since New, and of its current state.
type Stats struct {
	Connections  int   // open now
	Accepted     int64 // since New, including refused connections
	AcceptErrors int64 // such as too many open files
	Requests     int64 // started
	BytesRead    int64
	BytesWritten int64
	Closed       [closeReasonsEnd]int64 // indexed by CloseReason

	Listeners []ListenerStats // in the order of Options.Listeners, each name once

	RequestMemoryBytes   int64 // reserved now
	RequestMemoryWaiting int   // frames that wait for memory now
	RequestMemoryWaits   int64 // how often one had to

	ResponseMemoryBytes   int64 // reserved now, for large responses, fetched records and reading into batches
	ResponseMemoryWaiting int   // requests that wait for that memory now
	ResponseMemoryWaits   int64 // how often one had to
}

// ListenerStats has the counts of one listener, summed over its addresses.
type ListenerStats struct {
	Name        string
	Connections int64 // open now
	Accepted    int64 // since New, without refused connections
	// Logins and FailedLogins count authentications, by SASL and by TLS.
	Logins, FailedLogins int64
}

type counters struct {
	accepted, acceptErrors, requests, bytesRead, bytesWritten atomic.Int64
	closed                                                    [closeReasonsEnd]atomic.Int64
}

// Stats returns a snapshot. It may be called at any time.
func (s *Server) Stats() Stats {
	st := Stats{
		Accepted:     s.counters.accepted.Load(),
		AcceptErrors: s.counters.acceptErrors.Load(),
		Requests:     s.counters.requests.Load(),
		BytesRead:    s.counters.bytesRead.Load(),
		BytesWritten: s.counters.bytesWritten.Load(),
	}
	for r := range st.Closed {
		st.Closed[r] = s.counters.closed[r].Load()
	}
	st.Listeners = s.listenerStats()
	for _, of := range [...]use{smallFrames, largeFrames, smallLogins, largeLogins} {
		u := s.budgets[of].usage()
		st.RequestMemoryBytes += u.used
		st.RequestMemoryWaiting += u.waiting
		st.RequestMemoryWaits += u.waits
	}
	for _, of := range [...]use{largeResponses, fetchedRecords, batchWork} {
		u := s.budgets[of].usage()
		st.ResponseMemoryBytes += u.used
		st.ResponseMemoryWaiting += u.waiting
		st.ResponseMemoryWaits += u.waits
	}
	s.mu.Lock()
	st.Connections = len(s.mu.conns)
	s.mu.Unlock()
	return st
}

func (s *Server) listenerStats() []ListenerStats {
	var all []ListenerStats
	for _, l := range s.listeners {
		i := slices.IndexFunc(all, func(st ListenerStats) bool { return st.Name == l.Name })
		if i < 0 {
			i = len(all)
			all = append(all, ListenerStats{Name: l.Name})
		}
		all[i].Connections += l.connections.Load()
		all[i].Accepted += l.accepted.Load()
		all[i].Logins += l.logins.Load()
		all[i].FailedLogins += l.failedLogins.Load()
	}
	return all
}

// logInterval is the shortest time between two log lines for an event that anyone on the network can cause. A port
// scanner must not fill the disk.
const logInterval = 10 * time.Second

// logLimiter rate-limits the log lines of one kind of event. The zero value is ready.
type logLimiter struct {
	last       atomic.Int64 // when one was logged, Unix nanoseconds
	suppressed atomic.Int64 // since then
}

// allow reports whether to log an event at now, and how many before it were not.
func (n *logLimiter) allow(now time.Time) (suppressed int64, ok bool) {
	last := n.last.Load()
	if last != 0 && now.UnixNano()-last < int64(logInterval) || !n.last.CompareAndSwap(last, now.UnixNano()) {
		n.suppressed.Add(1)
		return 0, false
	}
	return n.suppressed.Swap(0), true
}
