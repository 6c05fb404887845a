package embedded

import (
	"context"
	"io"
	"net"
	"sync"

	"github.com/chronik/chronik/internal/testkit/inprocess"
)

const anyLoopbackPort = "127.0.0.1:0"

// port is a loopback port whose connections lead to a node on the network in memory. While the node is down it refuses
// connections: clients take one that is accepted and closed for a mistake in their TLS settings, and give up.
//
// Errors of Close are ignored, since nothing is left to flush.
type port struct {
	address string
	host    *inprocess.Host
	target  string
	// holder is both ends of an idle connection to the port, which keeps the system from giving the port to others.
	holder []net.Conn

	stop    context.CancelFunc // nil while the port does not listen
	running sync.WaitGroup
}

// reservePort takes a free port, without listening on it.
func reservePort(host *inprocess.Host, target string) (*port, error) {
	listener, err := new(net.ListenConfig).Listen(context.Background(), "tcp", anyLoopbackPort)
	if err != nil {
		return nil, err
	}
	defer listener.Close()
	address := listener.Addr().String()
	near, err := new(net.Dialer).DialContext(context.Background(), "tcp", address)
	if err != nil {
		return nil, err
	}
	far, err := listener.Accept()
	if err != nil {
		_ = near.Close()
		return nil, err
	}
	return &port{address: address, host: host, target: target, holder: []net.Conn{near, far}}, nil
}

func (p *port) listen() error {
	listener, err := new(net.ListenConfig).Listen(context.Background(), "tcp", p.address)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	p.stop = func() {
		_ = listener.Close()
		cancel()
	}
	p.running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			p.running.Go(func() { p.forward(ctx, client) })
		}
	})
	return nil
}

// forward copies in both directions until one side or the port closes. It then resets the client's connection, as the
// system does for a process that dies with a request unread.
func (p *port) forward(ctx context.Context, client net.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if tcp, ok := client.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // fails only if the client has gone
	}
	defer client.Close()
	node, err := p.host.Dial(ctx, p.target)
	if err != nil {
		return
	}
	defer node.Close()
	for _, ends := range [][2]net.Conn{{client, node}, {node, client}} {
		p.running.Go(func() {
			_, _ = io.Copy(ends[0], ends[1]) // an error means that one side has closed
			cancel()
		})
	}
	<-ctx.Done()
}

// refuse ends the port's connections, and accepts no more until listen.
func (p *port) refuse() {
	if p.stop != nil {
		p.stop()
		p.stop = nil
		p.running.Wait()
	}
}

// release gives the port back to the system. It must not be listening.
func (p *port) release() {
	for _, end := range p.holder {
		_ = end.Close()
	}
}
