package peer

import (
	"net"
	"slices"
	"sync"
	"time"
)

// handshakeGrace is how long a handshake is safe from newer ones.
const handshakeGrace = 500 * time.Millisecond

// handshakes bounds the accepted connections that are in their handshake. The oldest gives way to a new one, so that
// clients that connect to the wrong port and send nothing do not keep the nodes out.
type handshakes struct {
	most int

	mu  sync.Mutex
	all []handshaking // the oldest first
}

type handshaking struct {
	conn  net.Conn
	since time.Time
}

// begin adds a connection, and reports whether there is room for it.
func (h *handshakes) begin(conn net.Conn) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.all) >= h.most {
		if time.Since(h.all[0].since) < handshakeGrace {
			return false
		}
		closeConn(h.all[0].conn)
		h.all = slices.Delete(h.all, 0, 1)
	}
	h.all = append(h.all, handshaking{conn, time.Now()})
	return true
}

// end removes a connection, unless it has given way.
func (h *handshakes) end(conn net.Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.all = slices.DeleteFunc(h.all, func(other handshaking) bool { return other.conn == conn })
}
