package modeltest

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// Machine 0 runs the model's clients, and operatorMachine the operator's commands. A node runs on the machine of its id.
const (
	nodesMax        = 5
	operatorMachine = nodesMax + 1
	// secondSite is added to the ids of a second cluster. Every number of nodes divides it, so that ids wrap around alike.
	secondSite = 60
	machines   = secondSite + nodesMax + 1
)

// network connects processes in memory, as TCP does: bytes arrive in order, and wait while their
// route is cut. Writes never block, since time in a synctest bubble stands still while a goroutine
// waits for a mutex that a blocked writer holds.
type network struct {
	latency time.Duration // between all machines but that of the clients

	mu        sync.Mutex
	listeners map[netip.AddrPort]*listener
	conns     map[*conn]struct{}
	cut       [machines][machines]bool // from, to
	off       [machines]bool           // machines without power
	delay     [machines]time.Duration  // added to the latency of all routes of a machine
	rerouted  chan struct{}            // closed and replaced when cut or off change
}

func newNetwork(latency time.Duration) *network {
	return &network{
		latency: latency, listeners: map[netip.AddrPort]*listener{}, conns: map[*conn]struct{}{}, rerouted: make(chan struct{}),
	}
}

// The ports of a machine.
const (
	clientPort  = 26100
	clusterPort = 26200
	dialerPort  = 26300
)

// addressOf returns the address of a machine's port. No socket is ever opened for it.
func addressOf(machine int, port uint16) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), port+uint16(machine))
}

func machineOf(address netip.AddrPort) int { return int(address.Port() % 100) }

// setCut cuts or repairs the route from one machine to another.
func (n *network) setCut(from, to int, cut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cut[from][to] != cut {
		n.cut[from][to] = cut
		n.rerouteLocked()
	}
}

// resetBetweenSites closes the connections between the two clusters, and drops their data in flight.
func (n *network) resetBetweenSites() {
	n.mu.Lock()
	defer n.mu.Unlock()
	first := func(c *conn) bool { return c.host.machine >= 1 && c.host.machine <= nodesMax }
	for c := range n.conns {
		if c.host.machine > secondSite && first(c.peer) || first(c) && c.peer.host.machine > secondSite {
			c.inbox = nil
			c.closeLocked()
		}
	}
}

func (n *network) setDelay(machine int, delay time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.delay[machine] = delay
}

func (n *network) rerouteLocked() {
	close(n.rerouted)
	n.rerouted = make(chan struct{})
	for c := range n.conns {
		c.wakeReader()
	}
}

// passesLocked reports whether bytes get from one machine to another. Clients notice at once that a machine is off,
// which saves waiting for their timeouts.
func (n *network) passesLocked(from, to int) bool {
	return from == 0 || to == 0 || !n.cut[from][to] && !n.off[from] && !n.off[to]
}

// host is one process's access to the network.
type host struct {
	network *network
	machine int
	dead    bool // guarded by network.mu
}

// attach returns the host of a new process, and switches its machine on.
func (n *network) attach(machine int) *host {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.off[machine] = false
	n.rerouteLocked()
	return &host{network: n, machine: machine}
}

// detach closes a process's connections and listeners. If its machine loses power, data in flight from it is lost, and
// other nodes notice nothing until the machine is back.
func (h *host) detach(powerLost bool) {
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	h.dead, n.off[h.machine] = true, powerLost
	for c := range n.conns {
		if c.host != h {
			continue
		}
		if powerLost {
			c.peer.inbox = nil
		}
		c.closeLocked()
	}
	for _, l := range n.listeners {
		if l.host == h {
			l.closeLocked()
		}
	}
	n.rerouteLocked()
}

func (h *host) listen(_ context.Context, address string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.dead || n.listeners[at] != nil {
		return nil, syscall.EADDRINUSE
	}
	l := &listener{host: h, address: at, backlog: make(chan *conn, backlogMax), closed: make(chan struct{})}
	n.listeners[at] = l
	return l, nil
}

func (h *host) dial(ctx context.Context, address string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	for !h.dead && !(n.passesLocked(h.machine, machineOf(to)) && n.passesLocked(machineOf(to), h.machine)) {
		rerouted := n.rerouted
		n.mu.Unlock()
		select {
		case <-rerouted:
		case <-ctx.Done():
		}
		n.mu.Lock()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
	l := n.listeners[to]
	if h.dead || l == nil || len(l.backlog) == backlogMax {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}
	near := &conn{host: h, address: addressOf(h.machine, dialerPort), wake: make(chan struct{}, 1)}
	far := &conn{host: l.host, address: to, wake: make(chan struct{}, 1), peer: near}
	near.peer = far
	n.conns[near], n.conns[far] = struct{}{}, struct{}{}
	l.backlog <- far
	return near, nil
}

// backlogMax is how many connections may wait to be accepted.
const backlogMax = 128

type listener struct {
	host    *host
	address netip.AddrPort
	backlog chan *conn
	closed  chan struct{}
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.address) }

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.backlog:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.host.network.mu.Lock()
	defer l.host.network.mu.Unlock()
	l.closeLocked()
	return nil
}

func (l *listener) closeLocked() {
	n := l.host.network
	if n.listeners[l.address] != l {
		return
	}
	delete(n.listeners, l.address)
	close(l.closed)
	for {
		select {
		case c := <-l.backlog:
			c.closeLocked()
		default:
			return
		}
	}
}

// conn is one end of a connection. One goroutine at a time may read it.
type conn struct {
	host    *host
	address netip.AddrPort
	peer    *conn
	wake    chan struct{} // capacity 1: the reader has to look again
	timer   *time.Timer   // the reader's

	// Guarded by network.mu.
	inbox    []segment
	closed   bool
	deadline time.Time // of reads
}

// segment is the data of one Write. Nil data marks the end of the stream.
type segment struct {
	data []byte
	due  time.Time
}

func (c *conn) wakeReader() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *conn) Read(p []byte) (int, error) {
	for {
		n, until, err := c.take(p)
		if n > 0 || err != nil || len(p) == 0 {
			return n, err
		}
		if until.IsZero() {
			<-c.wake
			continue
		}
		if c.timer == nil {
			c.timer = time.NewTimer(time.Until(until))
		} else {
			c.timer.Reset(time.Until(until))
		}
		select {
		case <-c.wake:
		case <-c.timer.C:
		}
	}
}

// take reads the data that has arrived. If there is none, until says when to look again at the latest.
func (c *conn) take(p []byte) (n int, until time.Time, err error) {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	now := time.Now()
	switch {
	case c.closed:
		return 0, until, net.ErrClosed
	case !c.deadline.IsZero() && !now.Before(c.deadline):
		return 0, until, os.ErrDeadlineExceeded
	case !c.host.network.passesLocked(c.peer.host.machine, c.host.machine):
		return 0, c.deadline, nil
	}
	for n < len(p) && len(c.inbox) > 0 && !c.inbox[0].due.After(now) {
		s := &c.inbox[0]
		if s.data == nil && n == 0 {
			return 0, until, io.EOF
		}
		if s.data == nil {
			break
		}
		copied := copy(p[n:], s.data)
		n, s.data = n+copied, s.data[copied:]
		if len(s.data) == 0 {
			c.inbox = c.inbox[1:]
		}
	}
	if len(c.inbox) > 0 && (c.deadline.IsZero() || c.inbox[0].due.Before(c.deadline)) {
		return n, c.inbox[0].due, nil
	}
	return n, c.deadline, nil
}

func (c *conn) Write(p []byte) (int, error) {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	if c.closed {
		return 0, net.ErrClosed
	}
	if len(p) > 0 {
		c.sendLocked(bytes.Clone(p))
	}
	return len(p), nil
}

func (c *conn) sendLocked(data []byte) {
	if c.peer.closed {
		return
	}
	due := time.Now()
	if n, from, to := c.host.network, c.host.machine, c.peer.host.machine; from != 0 && to != 0 {
		due = due.Add(n.latency + n.delay[from] + n.delay[to])
	}
	c.peer.inbox = append(c.peer.inbox, segment{data, due})
	if len(c.peer.inbox) == 1 {
		c.peer.wakeReader()
	}
}

func (c *conn) Close() error {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	c.closeLocked()
	return nil
}

func (c *conn) closeLocked() {
	if c.closed {
		return
	}
	c.closed = true
	delete(c.host.network.conns, c)
	c.sendLocked(nil)
	c.wakeReader()
}

func (c *conn) LocalAddr() net.Addr              { return net.TCPAddrFromAddrPort(c.address) }
func (c *conn) RemoteAddr() net.Addr             { return c.peer.LocalAddr() }
func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }

func (c *conn) SetReadDeadline(t time.Time) error {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	c.deadline = t
	c.wakeReader()
	return nil
}
