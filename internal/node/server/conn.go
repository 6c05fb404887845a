package server

import (
	"bufio"
	"container/list"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/platform/headroom"
	"github.com/chronik/chronik/internal/platform/invariants"
	"github.com/chronik/chronik/internal/platform/sendfile"
)

// connState determines how large a connection's requests may be.
//
//	new ──a certificate, or a request that is served──▶ identified
//	authenticating ──Request.Authenticate─────────────▶ identified
//
// Requests are bounded by Limits.FirstFrameBytesMax until a connection is identified, and by
// Limits.FrameBytesMax from then on.
//
// Connections of a SASL listener begin as authenticating, all others as new. On a listener without authentication, the
// first valid request identifies the connection: speaking Kafka's protocol is all that distinguishes a client from a
// port scanner. The principal is then ANONYMOUS.
type connState uint8

const (
	stateNew connState = iota
	stateAuthenticating
	stateIdentified
)

// cachedClientIDMax is the longest client id that a connection caches to save an allocation per request. An idle
// connection should not hold a name of 32 KiB.
const cachedClientIDMax = 256

// conn is one connection.
type conn struct {
	server   *Server
	listener *listener
	handler  Handler
	nc       net.Conn // where requests come from: transport, or the TLS over it
	// transport is the connection below TLS. Closing it never blocks, whereas TLS would first send close_notify, which
	// may wait for the client.
	transport net.Conn
	socket    syscall.RawConn // of nc, if sendfile can be used on it; otherwise nil
	ip        netip.Addr      // invalid until a proxy has named the client, so that the limits of no address apply
	proxied   bool            // it comes from a trusted proxy
	ctx       context.Context // ends with the connection
	cancel    context.CancelCauseFunc
	replyCtx  replyContext // ctx as replies get it

	// Only the reader uses these.
	state          connState
	login          login
	info           *ConnInfo
	prefix         [4]byte         // the length of the next frame
	buffered       *bufio.Reader   // over nc; nil until bufferAfterRequests, and after restAfter
	ticket         headroom.Ticket // with TLS, handshakeReader has it
	admitted       *ConnInfo       // info as admitUser has last seen it
	starting       *inflight       // during Handler.Start
	clientID       string          // of the last request
	lastRead       time.Time
	lastFrameBytes int // the length of the last frame that was read while the connection was identified

	handlerState any // Request.ConnState; only the writer uses it

	queue   chan *inflight // from the reader to the writer; nil before the first request, and after restAfter
	written chan struct{}  // closed when the last writer has ended; nil before the first request

	unanswered atomic.Int32 // requests started whose Reply has not returned
	lastWrite  atomic.Int64 // when a reply returned or was written; Unix nanoseconds
	mutedUntil atomic.Int64 // nanoseconds after Server.began; 0: it was never muted
	heard      atomic.Bool  // something has arrived
	// sendingRecords is when the write began that is under way, if its responses hold records; Unix nanoseconds, or 0.
	sendingRecords atomic.Int64
	user           atomic.Pointer[user] // Server.strangers at first; changed under Server.mu

	// Server.mu guards these.
	counted    bool // it is in the counts of its scopes
	hasUser    bool // admitUser has admitted it
	registered time.Time
	loginQueue *list.Element // in Server.mu.unauthenticated, or nil

	published published
	standing  standing

	// out holds responses that were not written yet.
	out struct {
		sync.Mutex
		outgoing
		// onWritten are the Request.OnWritten of the responses in it.
		onWritten []func()
		yield     func()         // Request.Yield of one of them, or nil
		unyielded int64          // bytes of such responses since it was last called
		large     *largeResponse // the one among them that counts against the budget for large ones, or nil
	}

	// end is why the connection ended; the first cause counts.
	end struct {
		sync.Mutex
		err    *endError     // nil while the connection is open
		signal chan struct{} // closed once err is set; nil until hungUp is called
	}
}

// inflight is a request from its first byte to the return of its Reply.
type inflight struct {
	req   Request
	reply Reply
	buf   []byte // the frame
	claim claim  // of buf
	// decoded is the claim of Request.ReserveDecoded, which is that of buf or second; or nil.
	decoded *claim
	second  claim
}

// endError says why a connection ends.
type endError struct {
	reason CloseReason
	err    error
}

func (e *endError) Error() string { return e.reason.String() + ": " + e.err.Error() }
func (e *endError) Unwrap() error { return e.err }

var (
	errDrain    = errors.New("the server stops")
	errDrainMax = errors.New("requests not answered in time when the server stopped")
	errPanic    = errors.New("panic in handler")
)

func newConn(ctx context.Context, s *Server, l *listener, nc net.Conn, number int64) *conn {
	c := &conn{server: s, listener: l, handler: s.handler, nc: nc, transport: nc, proxied: l.Proxies.Has(nc.RemoteAddr()), lastRead: time.Now()}
	peer := ipOf(nc.RemoteAddr())
	if !c.proxied {
		c.ip = peer
	}
	c.user.Store(&s.strangers)
	if l.TLS != nil {
		c.nc = tls.Server(&handshakeReader{Conn: nc, heard: &c.heard, left: handshakeBytesMax, ticket: s.limits.Brake.Ticket(true)}, l.TLS)
	} else {
		c.ticket = s.limits.Brake.Ticket(false)
	}
	if l.Login != nil {
		c.state, c.handler = stateAuthenticating, l.Login()
	}
	c.socket = sendfile.Socket(c.nc)
	c.ctx, c.cancel = context.WithCancelCause(ctx)
	c.replyCtx = replyContext{c.ctx, c}
	c.info = &ConnInfo{
		Number: number, Listener: l.Name, Local: nc.LocalAddr(), Remote: nc.RemoteAddr(), IP: peer, Principal: model.AnonymousPrincipal(),
	}
	c.published.opened = c.lastRead
	c.publish("")
	return c
}

// serve runs a connection from the handshake to its close. Its goroutine is the connection's reader.
func (c *conn) serve() {
	ended := c.readProxyHeader()
	if ended == nil {
		ended = c.throttleCreation()
	}
	if ended == nil {
		ended = c.handshake()
	}
	if ended == nil {
		ended = c.admitIfChanged()
	}
	if ended == nil {
		ended = c.readRequests()
	}
	midway := c.unanswered.Load() > 0
	switch {
	case errors.Is(ended, io.EOF):
		c.setEnd(ended)
		gone := time.AfterFunc(halfClosedMax, func() { c.fail(ended) })
		defer gone.Stop()
	case ended.reason.finishesEarlierRequests():
		c.setEnd(ended)
	default:
		c.fail(ended)
	}
	if c.queue != nil {
		close(c.queue)
	}
	if c.written != nil {
		<-c.written
	}
	if ended.reason == ClosedLoginFailed {
		_ = c.pause(lingerMax) // kafka-python drops a response that arrives together with the end
	}
	if ended.reason.sendsCloseNotify() {
		c.closeNotify()
	}
	if ended.reason == ClosedDrained && midway {
		c.linger()
	}
	c.fail(ended)
	c.server.unregister(c)
	c.report()
}

// halfClosedMax bounds how long requests are still answered after the client's end of file. The client may have closed
// only its sending side and still be reading; Kafka answers such a client, because it does not read from a connection
// with a request in flight. A client that has gone looks the same until something is written to it.
const halfClosedMax = 10 * time.Second

// finishesEarlierRequests reports whether the requests before the one that ended the connection are still answered,
// because the client is there and they were valid. An idle client waits for none, but may still be reading the last
// response. The reader has stopped by then and does not notice if the client leaves; the handler's own timeouts bound
// the wait.
func (r CloseReason) finishesEarlierRequests() bool {
	switch r {
	case ClosedDrained, ClosedIdle, ClosedTooLarge, ClosedMalformed, ClosedByHandler, ClosedPanic, ClosedLoginFailed, ClosedNoLogin:
		return true
	default:
		return false
	}
}

// setEnd records why the connection ends. Only the first cause counts.
func (c *conn) setEnd(e *endError) {
	c.end.Lock()
	defer c.end.Unlock()
	if c.end.err == nil {
		c.end.err = e
		if c.end.signal != nil {
			close(c.end.signal)
		}
	}
}

// fail ends the connection at once: its context, the reader's and the writer's
// I/O. It may be called from any goroutine, and more than once.
func (c *conn) fail(e *endError) {
	c.setEnd(e)
	c.cancel(e)
	if errors.Is(e, ErrReset) {
		reset(c.transport)
	}
	_ = c.transport.Close() // what could not be written is lost either way
}

// ErrReset, wrapped in the error of a Start or a Reply, ends the connection with a TCP reset. If a connection is closed
// normally after its first request, franz-go assumes that the listener needs SASL, and fails what it has to send. After
// a reset it tries another broker.
var ErrReset = errors.New("connection reset")

// reset makes the next Close send a TCP reset.
func reset(transport net.Conn) {
	if tcp, ok := transport.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // it is closed either way
	}
}

// lingerMax bounds how long a connection that ends waits for its client to read.
const lingerMax = 250 * time.Millisecond

// linger lets the client read the last responses. Closing a socket with unread requests makes the kernel send a reset,
// which discards the responses that the client has not read yet.
func (c *conn) linger() {
	half, ok := c.transport.(interface{ CloseWrite() error })
	if !ok || half.CloseWrite() != nil || c.nc.SetReadDeadline(time.Now().Add(lingerMax)) != nil {
		return
	}
	buf := c.server.buffers.get(bufferBytesMin)
	defer c.server.buffers.put(buf)
	for {
		if _, err := c.nc.Read(buf); err != nil {
			return
		}
	}
}

// report counts and logs why the connection ended.
func (c *conn) report() {
	c.end.Lock()
	e := c.end.err
	c.end.Unlock()
	s := c.server
	s.counters.closed[e.reason].Add(1)
	level := slog.LevelDebug
	var suppressed int64
	switch e.reason {
	case ClosedByPeer, ClosedIdle, ClosedDrained, ClosedPanic: // a panic is logged where it is caught
	default:
		if n, ok := s.closeLogs[e.reason].allow(time.Now()); ok {
			level, suppressed = slog.LevelInfo, n
		}
	}
	if !s.log.Enabled(c.ctx, level) {
		return
	}
	attrs := []slog.Attr{
		slog.String("reason", e.reason.String()), slog.String("listener", c.listener.Name),
		slog.String("remote", c.info.Remote.String()), slog.Any("error", e.err),
	}
	if a := e.reason.advice(c.listener); a != "" {
		attrs = append(attrs, slog.String("advice", a))
	}
	if a := s.limitAdvice(e.reason); a != "" {
		attrs = append(attrs, slog.String("advice", a))
		if level == slog.LevelInfo {
			level = slog.LevelWarn
		}
	}
	if suppressed > 0 {
		attrs = append(attrs, slog.Int64("suppressed", suppressed))
	}
	s.log.LogAttrs(c.ctx, level, "closed a connection", attrs...)
}

// advice returns how the client's operator can fix the problem, or "".
func (r CloseReason) advice(l *listener) string {
	p := l.Protocol
	switch r {
	case ClosedTLS, ClosedPlaintext:
		return fmt.Sprintf("this listener is %[1]s: set security.protocol=%[1]s in the client", p)
	case ClosedNoLogin:
		return fmt.Sprintf("the client needs security.protocol=%s, and has to authenticate again before its session expires", p)
	case ClosedHTTP:
		return "this port speaks Kafka's protocol and not HTTP: give the HTTP client another address"
	default:
		return r.proxyAdvice(settings.ListenerName(l.Name, settings.TrustedProxies))
	}
}

// recoverPanic is deferred around the handler, and turns a panic into an error. A panic is a bug, so it is logged for
// the operator. Only this connection is closed.
func (c *conn) recoverPanic(r *Request, err *error) {
	p := recover()
	if p == nil {
		return
	}
	if _, ok := p.(invariants.Breach); ok { // only in builds for tests, which must not miss it
		panic(p)
	}
	*err = &endError{ClosedPanic, errPanic}
	n, ok := c.server.closeLogs[ClosedPanic].allow(time.Now())
	if !ok {
		return
	}
	c.server.log.Error("panic while handling a request",
		"key", r.Key, "version", r.Version, "correlation_id", r.CorrelationID, "client_id", r.ClientID,
		"listener", c.listener.Name, "remote", r.Conn.Remote.String(),
		"panic", p, "stack", string(debug.Stack()), "suppressed", n)
}
