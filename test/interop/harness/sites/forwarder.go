package sites

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
)

// Forwarder is a TCP proxy whose target can be changed. It stands in for a load balancer or a DNS name.
type Forwarder struct {
	listener net.Listener
	muted    atomic.Bool

	mu     sync.Mutex
	target string // empty: connections are closed at once
	conns  []net.Conn
}

func newForwarder(addr, target string) (*Forwarder, error) {
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	f := &Forwarder{listener: listener, target: target}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			f.forward(client)
		}
	}()
	return f, nil
}

// Addr returns the address at which the forwarder listens.
func (f *Forwarder) Addr() string { return f.listener.Addr().String() }

func (f *Forwarder) forward(client net.Conn) {
	f.mu.Lock()
	defer f.mu.Unlock()
	server, err := net.Dial("tcp", f.target)
	if err != nil {
		client.Close()
		return
	}
	f.conns = append(f.conns, client, server)
	pass := func(to io.Writer, from net.Conn) {
		_, _ = io.Copy(to, from) // either side may end the connection
		client.Close()
		server.Close()
	}
	go pass(server, client)
	go pass(mutingWriter{client, &f.muted}, server)
}

// Mute drops all responses until the next call of PointTo. Requests still arrive.
func (f *Forwarder) Mute() { f.muted.Store(true) }

// PointTo closes all connections, and forwards new ones to the target.
func (f *Forwarder) PointTo(target string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, conn := range f.conns {
		conn.Close()
	}
	f.target = target
	f.conns = nil
	f.muted.Store(false)
}

func (f *Forwarder) close() {
	f.listener.Close()
	f.PointTo("")
}

// mutingWriter is a writer that discards while it is muted.
type mutingWriter struct {
	to    io.Writer
	muted *atomic.Bool
}

func (m mutingWriter) Write(data []byte) (int, error) {
	if m.muted.Load() {
		return len(data), nil
	}
	return m.to.Write(data)
}
