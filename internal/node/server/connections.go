package server

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// softwareBytesMax bounds the name and the version that a connection keeps.
const softwareBytesMax = 128

// Software is the library of a client, as it has named it in ApiVersions (KIP-511). It is empty if it has not.
type Software struct{ Name, Version string }

// identity is who is at the other end of a connection.
type identity struct {
	*ConnInfo
	// User is the principal as text. It is empty until a connection of a SASL listener has authenticated.
	User string
	// ClientID is that of the last request, cut to cachedClientIDMax bytes.
	ClientID string
	Software Software
}

// Connection describes an open connection at one time.
type Connection struct {
	identity
	// Active is when a request was last answered.
	Opened, Active                    time.Time
	Requests, BytesRead, BytesWritten int64
}

// published is what other goroutines may know of a connection. A request takes its lock only if the identity changes.
type published struct {
	opened                            time.Time
	requests, bytesRead, bytesWritten atomic.Int64
	mu                                struct {
		sync.Mutex
		identity // the reader may read without the lock what only it writes, which is all but Software
	}
}

// publish makes the connection's identity known to Connections. Only the reader calls it.
func (c *conn) publish(clientID string) {
	clientID = clientID[:min(len(clientID), cachedClientIDMax)]
	known := &c.published.mu
	if known.ConnInfo == c.info && known.ClientID == clientID {
		return
	}
	known.Lock()
	defer known.Unlock()
	if known.ConnInfo != c.info && c.state != stateAuthenticating {
		known.User = c.info.Principal.String()
	}
	known.ConnInfo, known.ClientID = c.info, strings.Clone(clientID)
}

// SetSoftware records the library of the request's client.
func (r *Request) SetSoftware(name, version string) {
	if r.conn == nil {
		return
	}
	short := func(s string) string { return strings.Clone(s[:min(len(s), softwareBytesMax)]) }
	known := &r.conn.published.mu
	known.Lock()
	defer known.Unlock()
	known.Software = Software{short(name), short(version)}
}

// Software returns what SetSoftware has recorded for the request's connection.
func (r *Request) Software() Software {
	if r.conn == nil {
		return Software{}
	}
	return r.conn.identity().Software
}

func (c *conn) identity() identity {
	c.published.mu.Lock()
	defer c.published.mu.Unlock()
	return c.published.mu.identity
}

// Address is the client's address and port. It is invalid where the transport has none.
func (i *ConnInfo) Address() netip.AddrPort {
	if tcp, ok := i.Remote.(*net.TCPAddr); ok {
		return netip.AddrPortFrom(i.IP, uint16(tcp.Port))
	}
	return netip.AddrPort{}
}

// Connections yields the open connections, in no particular order.
func (s *Server) Connections(yield func(Connection) bool) {
	for _, c := range s.openConns() {
		u := &c.published
		if !yield(Connection{
			identity: c.identity(), Opened: u.opened, Active: time.Unix(0, c.lastWrite.Load()),
			Requests: u.requests.Load(), BytesRead: u.bytesRead.Load(), BytesWritten: u.bytesWritten.Load(),
		}) {
			return
		}
	}
}

// openConns returns the open connections. It holds the server's lock only to copy a pointer for each.
func (s *Server) openConns() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.AppendSeq(make([]*conn, 0, len(s.mu.conns)), maps.Keys(s.mu.conns))
}
