package observer

import (
	"encoding/binary"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Connection follows one connection from its first byte. It is safe for concurrent use.
type Connection struct {
	observer *Observer

	mu             sync.Mutex
	sent, received frames
	awaited        map[int32]exchange // by correlation id
	fetched        positions
}

// NewConnection begins to follow a connection.
func (o *Observer) NewConnection() *Connection {
	return &Connection{observer: o, awaited: map[int32]exchange{}, fetched: positions{}}
}

// Sent takes the next bytes from the client.
func (c *Connection) Sent(data []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sent.add(data, c.readRequest)
}

// Received takes the next bytes from the broker, and checks the responses that they complete.
func (c *Connection) Received(data []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.received.add(data, c.readResponse)
}

// readRequest keeps a request until its response, unless it is malformed or of another API.
func (c *Connection) readRequest(frame []byte) {
	r := kbin.Reader{Src: frame}
	key, version, id, client := kmsg.Key(r.Int16()), r.Int16(), r.Int32(), r.NullableString()
	if _, checked := kafkaCodes[key]; !checked {
		return
	}
	e := exchange{observer: c.observer, request: key.Request()}
	if client != nil {
		e.client = *client
	}
	e.request.SetVersion(version)
	if e.request.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	if version > e.request.MaxVersion() || e.request.ReadFrom(r.Src) != nil {
		return
	}
	if produce, ok := e.request.(*kmsg.ProduceRequest); !ok || produce.Acks != 0 {
		c.awaited[id] = e
	}
}

func (c *Connection) readResponse(frame []byte) {
	r := kbin.Reader{Src: frame}
	id := r.Int32()
	e, awaited := c.awaited[id]
	if !awaited {
		return
	}
	delete(c.awaited, id)
	resp := e.request.ResponseKind()
	if resp.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	if err := resp.ReadFrom(r.Src); err != nil {
		e.report(Unreadable, "%d bytes: %v", len(frame), err)
		return
	}
	e.check(resp, c.fetched)
}

// frames has the beginning of a frame that is not complete yet.
type frames []byte

// add visits each frame that the data completes, without its size. No frame is overwritten later, so decoded messages may refer to it.
func (f *frames) add(data []byte, visit func([]byte)) {
	const sizeBytes = 4
	rest := append(*f, data...)
	for len(rest) >= sizeBytes {
		end := sizeBytes + int64(binary.BigEndian.Uint32(rest))
		if int64(len(rest)) < end {
			break
		}
		visit(rest[sizeBytes:end])
		rest = rest[end:]
	}
	if len(rest) == 0 {
		rest = nil // or an idle connection would hold its last frame
	}
	*f = rest
}

// Wrap returns a client's new connection, with all that passes it observed.
func (o *Observer) Wrap(conn net.Conn) net.Conn { return wrapped{conn, o.NewConnection()} }

type wrapped struct {
	net.Conn
	observed *Connection
}

func (w wrapped) Write(data []byte) (int, error) {
	w.observed.Sent(data) // first, since another goroutine may read the response before the write returns
	return w.Conn.Write(data)
}

func (w wrapped) Read(data []byte) (int, error) {
	n, err := w.Conn.Read(data)
	w.observed.Received(data[:n])
	return n, err
}
