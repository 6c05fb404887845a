package matrix

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes"
	"github.com/chronik/chronik/test/interop/harness"
)

// clients stands for all clients, where a node's id is expected.
const clients = 0

// network is a set of proxies on loopback, through which the clients and the nodes reach each node. Unlike network namespaces it
// needs no root, and several can exist at once.
type network struct {
	encrypts bool // clients' records pass an encrypter

	// sockets is the last result of socketOwners, which is costly, and serves all connections that were accepted before it.
	sockets struct {
		sync.Mutex
		read   time.Time
		owners map[string]int
	}

	mu        sync.Mutex
	listeners []net.Listener
	targets   map[string]string // by the address of each proxy; fixed once the nodes start
	pids      map[int]int       // by node
	links     map[*link]bool
	blocked   func(from, to int) bool // nil: nothing is
	delays    func(sent []byte)       // if not nil, it is called before a client's bytes are passed on
}

// link is a connection through a proxy.
type link struct {
	near, far net.Conn
	dialer    func() int // the node that has opened it, or clients; costly the first time
	broken    bool       // it has lost bytes
}

func newNetwork(encrypts bool) *network {
	return &network{encrypts: encrypts, targets: map[string]string{}, pids: map[int]int{}, links: map[*link]bool{}}
}

// dialDirectly connects to a node past its proxy, so that the driver is never blocked with the clients.
func (n *network) dialDirectly(ctx context.Context, protocol, addr string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, protocol, cmp.Or(n.targets[addr], addr))
}

// proxy returns an address that leads to an address of a node. fromNodes says that nodes connect to it, and not clients.
func (n *network) proxy(node int, target string, fromNodes bool) (string, error) {
	port, err := nodes.FreePort()
	if err != nil {
		return "", err
	}
	listener, err := net.Listen("tcp", fmt.Sprint(harness.Loopback, ":", port))
	if err != nil {
		return "", err
	}
	n.listeners = append(n.listeners, listener)
	n.targets[listener.Addr().String()] = target
	go func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			go n.forward(near, node, target, fromNodes)
		}
	}()
	return listener.Addr().String(), nil
}

func (n *network) forward(near net.Conn, node int, target string, fromNodes bool) {
	defer near.Close()
	far, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	l := &link{near: near, far: far, dialer: func() int { return clients }}
	if fromNodes {
		accepted := time.Now()
		l.dialer = sync.OnceValue(func() int { return n.dialer(near, accepted) })
	}
	n.mu.Lock()
	n.links[l] = true
	n.mu.Unlock()
	go n.pass(l, far, near, func() (int, int) { return node, l.dialer() })
	n.pass(l, near, far, func() (int, int) { return l.dialer(), node })
}

// pass copies one direction of a link. Once it has lost bytes it loses all later ones, since TCP leaves no gaps.
func (n *network) pass(l *link, source, sink net.Conn, direction func() (from, to int)) {
	buffer := make([]byte, 32<<10)
	var discards bool
	var sent io.Reader = source
	if n.encrypts && source == l.near && l.dialer() == clients {
		sent = &encrypter{client: source}
	}
	for {
		size, err := sent.Read(buffer)
		n.mu.Lock()
		blocked, delays := n.blocked, n.delays
		n.mu.Unlock()
		if !discards && blocked != nil && blocked(direction()) {
			discards = true
			n.breakLink(l)
		}
		if delays != nil && source == l.near && l.dialer() == clients {
			delays(buffer[:size])
		}
		if err == nil && !discards {
			_, err = sink.Write(buffer[:size])
		}
		if err != nil {
			break
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if !discards { // or the other side does not learn of the end either
		n.drop(l)
	}
}

// breakLink marks a link that has lost bytes, or drops it if the block has ended meanwhile.
func (n *network) breakLink(l *link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l.broken = true
	if n.blocked == nil {
		n.drop(l)
	}
}

func (n *network) drop(l *link) {
	l.near.Close()
	l.far.Close()
	delete(n.links, l)
}

// started tells the network a node's process.
func (n *network) started(node, pid int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pids[node] = pid
}

// dialer returns the node whose process has the other end of a connection that was accepted at some time. On loopback, addresses do not
// tell. A connection that is closed already counts as node 1's.
func (n *network) dialer(conn net.Conn, accepted time.Time) int {
	n.sockets.Lock()
	defer n.sockets.Unlock()
	if n.sockets.read.Before(accepted) {
		n.sockets.read = time.Now()
		n.sockets.owners = n.socketOwners()
	}
	ports := fmt.Sprintf("%04X %04X", conn.RemoteAddr().(*net.TCPAddr).Port, conn.LocalAddr().(*net.TCPAddr).Port)
	return cmp.Or(n.sockets.owners[ports], 1)
}

// socketOwners returns the node of each TCP socket that one has, by its local and remote port as /proc writes them.
func (n *network) socketOwners() map[string]int {
	n.mu.Lock()
	pids := maps.Clone(n.pids)
	n.mu.Unlock()
	byName, byPorts := map[string]int{}, map[string]int{}
	for node, pid := range pids {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is valid
		for _, file := range files {
			if name, err := os.Readlink(file); err == nil {
				byName[name] = node
			}
		}
	}
	const localAt, remoteAt, inodeAt = 1, 2, 9
	port := func(addr string) string { return addr[strings.Index(addr, ":")+1:] }
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, _ := os.ReadFile(table) // a machine may lack IPv6
		for line := range strings.Lines(string(text)) {
			f := strings.Fields(line)
			if node, owned := byName["socket:["+f[inodeAt]+"]"]; owned {
				byPorts[port(f[localAt])+" "+port(f[remoteAt])] = node
			}
		}
	}
	return byPorts
}

// block silently loses all bytes that go in the directions for which a function is true.
func (n *network) block(blocked func(from, to int) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.blocked = blocked
}

// delay has what clients send wait until a function returns.
func (n *network) delay(delays func(sent []byte)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.delays = delays
}

// heal ends a block. It closes the connections that have lost bytes, and returns their number.
func (n *network) heal() (dropped int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.blocked = nil
	for l := range n.links {
		if l.broken {
			n.drop(l)
			dropped++
		}
	}
	return dropped
}

func (n *network) close() {
	for _, listener := range n.listeners {
		listener.Close()
	}
	n.heal()
}
