package interop

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
)

// forwarder is an address that can change sides, as a load balancer's or a name's does.
type forwarder struct {
	listener net.Listener
	muted    atomic.Bool

	mu     sync.Mutex
	target string // empty: connections are closed at once
	conns  []net.Conn
}

func newForwarder(addr, target string) (*forwarder, error) {
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	f := &forwarder{listener: listener, target: target}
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

func (f *forwarder) addr() string { return f.listener.Addr().String() }

func (f *forwarder) forward(client net.Conn) {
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
	go pass(mutable{client, &f.muted}, server)
}

// mute drops all responses until the next call of pointTo. Requests still arrive.
func (f *forwarder) mute() { f.muted.Store(true) }

// pointTo closes all connections, and forwards new ones to the target.
func (f *forwarder) pointTo(target string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, conn := range f.conns {
		conn.Close()
	}
	f.target, f.conns = target, nil
	f.muted.Store(false)
}

func (f *forwarder) close() {
	f.listener.Close()
	f.pointTo("")
}

// mutable is a writer that discards while it is muted.
type mutable struct {
	to    io.Writer
	muted *atomic.Bool
}

func (m mutable) Write(data []byte) (int, error) {
	if m.muted.Load() {
		return len(data), nil
	}
	return m.to.Write(data)
}
