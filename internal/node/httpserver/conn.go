package httpserver

import (
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/platform/headroom"
	"github.com/chronik/chronik/internal/security/proxy"
)

// listener accepts connections of the type conn, or tlsConn if it has a config.
type listener struct {
	net.Listener
	config  *tls.Config
	logger  *slog.Logger
	brake   *headroom.Brake
	proxies *ProxyProtocol
}

// Accept implements net.Listener.
func (l listener) Accept() (net.Conn, error) {
	socket, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	limitUnsent(socket)
	if l.config == nil {
		return &conn{Conn: socket, socket: socket, proxies: l.proxies, ticket: l.brake.Ticket(false)}, nil
	}
	secured := tls.Server(&brakedSocket{socket, l.brake.Ticket(true)}, l.config)
	return &tlsConn{conn{Conn: secured, socket: socket, proxies: l.proxies}, secured, l.logger}, nil
}

// brakedSocket waits for the brake below TLS, which enlarges its buffer before it returns anything.
type brakedSocket struct {
	net.Conn
	ticket headroom.Ticket
}

// Read implements net.Conn.
func (s *brakedSocket) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	s.ticket.AfterRead(n)
	return n, err
}

// conn is a connection that waits for the brake, and reads or refuses a PROXY header.
type conn struct {
	net.Conn
	socket net.Conn        // below TLS
	ticket headroom.Ticket // with TLS, brakedSocket has it
	begun  atomic.Bool     // Read has been called

	proxies    *ProxyProtocol
	headerRead sync.Once
	client     atomic.Pointer[net.TCPAddr] // as a PROXY header has named it, or nil
}

// accepted is what a listener returns.
type accepted interface{ base() *conn }

func (c *conn) base() *conn { return c }

// Read implements net.Conn.
func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.ticket.AfterRead(n)
	if !c.begun.Swap(true) && proxy.BeginsHeader(p[:n]) {
		c.refuseProxyHeader(proxy.ErrUntrusted)
		return 0, proxy.ErrUntrusted
	}
	return n, err
}

// CloseWrite lets package http deliver a refusal to a client that is still sending.
func (c *conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// tlsConn is a conn with TLS. It offers no HTTP/2, so a connection has one request at a time.
type tlsConn struct {
	conn
	secured *tls.Conn
	logger  *slog.Logger
}

// ConnectionState makes the handshake. Package http calls it once, before it reads. If the handshake fails, so does that read.
func (c *tlsConn) ConnectionState() tls.ConnectionState {
	_ = c.SetDeadline(time.Now().Add(headerTimeout)) // if it fails, so does the handshake
	if err := c.secured.Handshake(); err != nil {
		c.logger.Debug("a TLS handshake has failed", "remote", c.RemoteAddr().String(), "error", err)
		if first, ok := errors.AsType[tls.RecordHeaderError](err); ok && first.Conn != nil {
			if proxy.BeginsHeader(first.RecordHeader[:]) {
				c.refuseProxyHeader(proxy.ErrUntrusted)
			}
			_, _ = io.WriteString(first.Conn, "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n")
		}
		_ = c.socket.Close()
	}
	_ = c.SetDeadline(time.Time{})
	return c.secured.ConnectionState()
}
