package server

import (
	"context"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/acl"
)

// Request is one request as it came off a connection: its header parsed, its
// body not yet. Body is valid until the Reply has returned; the Request itself
// may be kept.
type Request struct {
	Key           int16
	Version       int16
	CorrelationID int32
	ClientID      string // "" where the client sent null
	Body          []byte
	Conn          *ConnInfo
	Received      time.Time // when its last byte had been read
	// OnWritten may be set by the Reply, to release the response's memory. It is called once, when the response has
	// been written or the connection has ended: an unread response takes as much memory as one that is being built. It
	// must not block.
	OnWritten func()
	// Yield may be set by the Reply of a low-priority response. It is called after every 256 KiB that the connection
	// has sent of such responses, and may pause so that the sending does not delay other clients.
	Yield func()

	// Bare marks a frame that ExpectBareToken has announced. Neither it nor its response has a header.
	Bare bool

	sendsFiles bool
	// inserts are what the Reply has inserted, in the order of their positions.
	inserts []insert
	buffers *buffers       // nil in a Request that a test made
	conn    *conn          // as buffers
	large   *largeResponse // nil: the response is a small one
}

// Insert adds bytes to the response without copying them, at the end of result, which is what the Reply has encoded so
// far. The server owns the bytes until OnWritten. A Reply may still return an error afterwards.
func (r *Request) Insert(result, bytes []byte) {
	if len(bytes) > 0 {
		r.inserts = append(r.inserts, insert{at: len(result), bytes: bytes, n: len(bytes)})
	}
}

// ConnState returns a variable that lasts as long as the connection, for the handler's own use. Only Replies and their
// Yield may use it.
func (r *Request) ConnState() *any {
	if r.conn == nil {
		return new(any)
	}
	return &r.conn.handlerState
}

// SendsFiles reports whether InsertFile may be used: the connection has no TLS, and the system has sendfile.
func (r *Request) SendsFiles() bool { return r.sendsFiles }

// InsertFile is Insert for n bytes of a file, starting at off. It panics unless SendsFiles.
func (r *Request) InsertFile(result []byte, f *os.File, off, n int64) {
	if !r.sendsFiles {
		panic("BUG: a file inserted where none can be sent")
	}
	if n > 0 {
		r.inserts = append(r.inserts, insert{at: len(result), file: f, off: off, n: int(n)})
	}
}

// WithInserts returns a copy of a Reply's result with the inserted bytes in place, as the client receives it.
func (r *Request) WithInserts(result []byte) []byte {
	var whole []byte
	from := 0
	for _, i := range r.inserts {
		whole, from = append(whole, result[from:i.at]...), i.at
		inserted := i.bytes
		if i.file != nil {
			inserted = make([]byte, i.n)
			if _, err := i.file.ReadAt(inserted, i.off); err != nil {
				panic(err)
			}
		}
		whole = append(whole, inserted...)
	}
	return append(whole, result[from:]...)
}

// Grow returns dst with room for n more bytes. A Reply should call it before it appends a large response, because Grow
// uses pooled buffers and append does not.
func (r *Request) Grow(dst []byte, n int) []byte { return r.buffers.grow(dst, n) }

// Buffer returns an empty pooled buffer with room for at least n bytes, for a Reply's own use. Release takes it back.
func (r *Request) Buffer(n int) []byte {
	if r.buffers == nil {
		return make([]byte, 0, n)
	}
	return r.buffers.get(n)[:0]
}

// Release takes back a buffer that nobody refers to any more.
func (r *Request) Release(buf []byte) {
	if r.buffers != nil {
		r.buffers.put(buf)
	}
}

// ConnInfo describes the connection that a request arrived on. It is immutable.
type ConnInfo struct {
	// Number counts connections in the order in which they were accepted, from 1.
	Number    int64
	Listener  string // name of the listener, such as PLAINTEXT
	Local     net.Addr
	Remote    net.Addr
	IP        netip.Addr // of Remote; invalid where the transport has none
	Principal model.Principal
	Claim     acl.Claim // the groups that the last login has given the principal
	// Authenticated means that the client has proved the principal, by SASL or a certificate. ByToken means that it has
	// used a delegation token.
	Authenticated, ByToken bool
	// Mechanism is the SASL mechanism of that proof, or empty.
	Mechanism string
}

// Reply finishes a request: it appends the response (header and body, without
// the frame's length) to dst and returns the result. It runs on the
// connection's writing goroutine, in the order of the requests, and may wait; ctx
// ends when the connection does or the server stops. It returns (nil, nil)
// where the request has no response (Produce with acks=0), and an error where
// the connection must be closed.
//
// Each Reply is called exactly once, so that it can release what Start has acquired. If the connection has already
// ended, ctx is done.
//
// The writer holds responses back to write several at once. Calling ctx.Done() tells it that the Reply is about to
// wait, and flushes them. A Reply that first checks whether it has to wait lets them be written together.
type Reply func(ctx context.Context, dst []byte) ([]byte, error)

// Handler answers requests.
type Handler interface {
	// Accepts reports whether key and version are served, without regard to
	// the body. A first request that is not accepted never gets more than the
	// pre-identification frame limit.
	Accepts(key, version int16) bool
	// Start begins a request. It is called in the order of arrival on the
	// connection's reading goroutine, and does only what must keep that order
	// (appending produced records); what waits, or is costly, belongs in the
	// Reply. An error closes the connection.
	Start(ctx context.Context, req *Request) (Reply, error)
}

// RefusalObserver may be implemented by a Handler. Refused gets the header of a large first request that the Handler
// does not accept, which is not read to its end and so never gets to Start.
type RefusalObserver interface {
	Refused(req *Request)
}

// Connection returns a context that ends with the request's connection. Unlike a Reply's, it may
// be kept.
func (r *Request) Connection() context.Context {
	if r.conn == nil {
		return context.Background()
	}
	return r.conn.ctx
}

// HungUp returns a channel that is closed when no more requests will be read from the connection.
// Those that were read may still be answered; see halfClosedMax.
func (r *Request) HungUp() <-chan struct{} {
	if r.conn == nil {
		return nil
	}
	return r.conn.hungUp()
}

// hungUp makes the channel when it is first asked for: few connections need it.
func (c *conn) hungUp() <-chan struct{} {
	c.end.Lock()
	defer c.end.Unlock()
	if c.end.signal == nil {
		c.end.signal = make(chan struct{})
		if c.end.err != nil {
			close(c.end.signal)
		}
	}
	return c.end.signal
}
