package httpserver

import (
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/platform/headroom"
)

const (
	// evictionAgeMin is how long a connection is left alone after it has been opened or used. It gives a probe the time
	// to send its request, even among clients that reconnect as soon as they are evicted.
	evictionAgeMin = 100 * time.Millisecond
	// evictionLogInterval is the shortest time between two log lines about evicted connections.
	evictionLogInterval = 10 * time.Second
)

// connections limits the open connections. At the limit a new one evicts an old one, so that nobody can keep others
// out by holding connections open.
type connections struct {
	logger *slog.Logger
	served sync.WaitGroup // the connections that still have a goroutine

	mu     sync.Mutex
	limit  int
	open   map[net.Conn]connection
	logged time.Time // when an eviction was last logged
}

// connection is the state of an open connection.
type connection struct {
	busy  bool   // it has a request in progress
	user  string // of that request, once it is known
	since time.Time
}

func newConnections(limit int, logger *slog.Logger) *connections {
	return &connections{limit: limit, logger: logger, open: make(map[net.Conn]connection)}
}

func (c *connections) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.open)
}

// changed is http.Server.ConnState. The server reports a new connection before it accepts the next, so those that come
// while there is no room wait in the kernel's backlog, in order.
func (c *connections) changed(conn net.Conn, state http.ConnState) {
	if state == http.StateNew {
		c.served.Add(1)
		for wait := c.admit(conn); wait > 0; wait = c.admit(conn) {
			<-time.After(wait)
		}
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if state == http.StateClosed || state == http.StateHijacked {
		delete(c.open, conn)
		c.served.Done()
	} else if _, open := c.open[conn]; open {
		c.open[conn] = connection{busy: state == http.StateActive, since: time.Now()}
	}
}

func (c *connections) attribute(conn net.Conn, user string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if state, open := c.open[conn]; open {
		state.user = user
		c.open[conn] = state
	}
}

// admit adds a connection, and evicts another if necessary. If none may be evicted yet, it returns how long to wait.
func (c *connections) admit(conn net.Conn) (wait time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.open) >= c.limit {
		oldest := c.oldestLocked()
		if wait = evictionAgeMin - time.Since(c.open[oldest].since); wait > 0 {
			return wait
		}
		c.evictLocked(oldest)
	}
	c.open[conn] = connection{since: time.Now()}
	return 0
}

// oldestLocked returns the connection that has been idle the longest. If nearly all are busy, as with clients that send
// or read slowly, it returns the oldest request of the user who has the most.
func (c *connections) oldestLocked() (oldest net.Conn) {
	idle, requests, most := 0, map[string]int{}, 0
	for _, state := range c.open {
		if !state.busy {
			idle++
			continue
		}
		requests[state.user]++
		most = max(most, requests[state.user])
	}
	busy := idle*4 < len(c.open)
	for conn, state := range c.open {
		if busy && requests[state.user] < most {
			continue
		}
		if state.busy == busy && (oldest == nil || state.since.Before(c.open[oldest].since)) {
			oldest = conn
		}
	}
	return oldest
}

// fit sets the limit by a measurement of the memory, within bounds. If the memory is short, it closes what is beyond the limit.
func (c *connections) fit(m headroom.Memory, least, most int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.limit = min(m.Connections(len(c.open), least), most)
	if len(c.open) <= c.limit || !m.IsShort() {
		return
	}
	all := slices.SortedFunc(maps.Keys(c.open), func(a, b net.Conn) int { return c.open[b].since.Compare(c.open[a].since) })
	for _, conn := range headroom.Surplus(all, len(all)-c.limit, func(conn net.Conn) string { return c.open[conn].user }) {
		c.evictLocked(conn)
	}
}

func (c *connections) evictLocked(conn net.Conn) {
	delete(c.open, conn)
	remote := conn.RemoteAddr
	if own, ok := conn.(accepted); ok {
		remote, conn = own.base().knownAddr, own.base().socket // a PROXY header and sending close_notify could block
	}
	if time.Since(c.logged) >= evictionLogInterval {
		c.logged = time.Now()
		c.logger.Warn("closed the oldest connection to an HTTP listener: there are too many", "remote", remote().String(),
			"max", c.limit,
			"advice", "find out who keeps connections open; the limit follows the process's open files (ulimit -n), and at "+
				"http.addr also the free memory, unless http.max.bytes.per.user allows more")
	}
	_ = conn.Close() // its goroutine notices, and reports StateClosed
}
