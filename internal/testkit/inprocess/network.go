package inprocess

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"
)

// Machines is the number of machines in a network. ClientMachine runs the clients, and a node the machine of its id.
const (
	Machines      = 100
	ClientMachine = 0
)

// Network connects processes in memory, as TCP does: bytes arrive in order, and wait while their
// route is cut. Writes never block, since time in a synctest bubble stands still while a goroutine
// waits for a mutex that a blocked writer holds.
type Network struct {
	latency time.Duration // between all machines but that of the clients

	mu        sync.Mutex
	listeners map[netip.AddrPort]*listener
	conns     map[*conn]struct{}
	cut       [Machines][Machines]bool // from, to
	blocked   [Machines][Machines]bool // dialer, listener
	off       [Machines]bool           // machines without power
	delay     [Machines]time.Duration  // added to the latency of all routes of a machine
	rerouted  chan struct{}            // closed and replaced when cut, blocked or off change

	// See OpenTogether.
	awaited int           // cluster ports that are not open yet
	allOpen chan struct{} // closed when awaited falls to 0
}

// NewNetwork returns a network with that latency between nodes.
func NewNetwork(latency time.Duration) *Network {
	return &Network{
		latency: latency, listeners: map[netip.AddrPort]*listener{}, conns: map[*conn]struct{}{}, rerouted: make(chan struct{}),
	}
}

// The ports of a machine.
const (
	clientPort  = 26100
	clusterPort = 26200
	dialerPort  = 26300
	loginPort   = 26400
)

// addressOf returns the address of a machine's port. No socket is ever opened for it.
func addressOf(machine int, port uint16) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), port+uint16(machine))
}

// ClientAddress returns the address at which a node listens for clients.
func ClientAddress(node int) string { return addressOf(node, clientPort).String() }

// ClusterAddress returns the address at which a node listens for other nodes.
func ClusterAddress(node int) string { return addressOf(node, clusterPort).String() }

// LoginAddress returns an address for a node's second listener.
func LoginAddress(node int) string { return addressOf(node, loginPort).String() }

func machineOf(address netip.AddrPort) int { return int(address.Port() % Machines) }

// SetCut cuts or repairs the route from one machine to another.
func (n *Network) SetCut(from, to int, cut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cut[from][to] != cut {
		n.cut[from][to] = cut
		n.rerouteLocked()
	}
}

// SetBlocked blocks or unblocks the connections that one machine opens to another, as a firewall does. Those that the other opens
// go on working in both directions.
func (n *Network) SetBlocked(dialer, listener int, blocked bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.blocked[dialer][listener] != blocked {
		n.blocked[dialer][listener] = blocked
		n.rerouteLocked()
	}
}

// Reset closes the connections between the machines that match, in either order, and drops their data in flight.
func (n *Network) Reset(match func(a, b int) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if a, b := c.host.machine, c.peer.host.machine; match(a, b) || match(b, a) {
			c.inbox = nil
			c.closeLocked()
		}
	}
}

// OpenTogether makes the cluster ports of the next so many nodes open at one moment. Nodes that found a cluster then
// reach each other at the first attempt, and none waits for a retry.
func (n *Network) OpenTogether(nodes int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.awaited, n.allOpen = nodes, make(chan struct{})
}

// SetDelay adds to the latency of all routes of a machine.
func (n *Network) SetDelay(machine int, delay time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.delay[machine] = delay
}

func (n *Network) rerouteLocked() {
	close(n.rerouted)
	n.rerouted = make(chan struct{})
	for c := range n.conns {
		c.wakeReader()
	}
}

// passesLocked reports whether bytes get from one machine to another. Clients notice at once that a machine is off,
// which saves waiting for their timeouts.
func (n *Network) passesLocked(from, to int) bool {
	return from == ClientMachine || to == ClientMachine || !n.cut[from][to] && !n.off[from] && !n.off[to]
}

// connectsLocked reports whether one machine can open a connection to another.
func (n *Network) connectsLocked(dialer, listener int) bool {
	return n.passesLocked(dialer, listener) && n.passesLocked(listener, dialer) && !n.blocked[dialer][listener]
}

// Host is one process's access to the network.
type Host struct {
	network *Network
	machine int
	dead    bool // guarded by network.mu
}

// Attach returns the host of a new process, and switches its machine on.
func (n *Network) Attach(machine int) *Host {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.off[machine] = false
	n.rerouteLocked()
	return &Host{network: n, machine: machine}
}

// Detach closes a process's connections and listeners. If its machine loses power, data in flight from it is lost, and
// other nodes notice nothing until the machine is back.
func (h *Host) Detach(powerLost bool) {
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

func (h *Host) listen(ctx context.Context, address string) (net.Listener, error) {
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
	if n.awaited > 0 && at == addressOf(h.machine, clusterPort) {
		n.awaitOthersLocked(ctx)
	}
	return l, nil
}

func (n *Network) awaitOthersLocked(ctx context.Context) {
	allOpen := n.allOpen
	n.awaited--
	if n.awaited == 0 {
		close(allOpen)
	}
	n.mu.Unlock()
	defer n.mu.Lock()
	select {
	case <-allOpen:
	case <-ctx.Done():
	}
}

// Dial connects to an address of the network. While the route is cut, it waits.
func (h *Host) Dial(ctx context.Context, address string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	for !h.dead && !n.connectsLocked(h.machine, machineOf(to)) {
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
	if h.dead || l == nil || n.awaited > 0 || len(l.backlog) == backlogMax {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}
	near := &conn{host: h, address: addressOf(h.machine, dialerPort), wake: make(chan struct{}, 1)}
	far := &conn{host: l.host, address: to, wake: make(chan struct{}, 1), peer: near}
	near.peer = far
	near.blocked, far.blocked = &n.blocked[h.machine][l.host.machine], &n.blocked[h.machine][l.host.machine]
	n.conns[near], n.conns[far] = struct{}{}, struct{}{}
	l.backlog <- far
	return near, nil
}

// backlogMax is how many connections may wait to be accepted.
const backlogMax = 128

type listener struct {
	host    *Host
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
