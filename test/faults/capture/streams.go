package capture

import (
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"
)

// Reader gets the bytes of one connection, each once and in order. It must copy what it keeps.
type Reader interface {
	Sent(data []byte) // by the client
	Received(data []byte)
}

// segment is a TCP segment.
type segment struct {
	from, to netip.AddrPort
	sequence uint32
	opens    bool // SYN
	data     []byte
}

// parse returns the TCP segment in an IPv4 packet, if it has one.
func parse(packet []byte) (s segment, ok bool) {
	const headerMin, protocolTCP, syn = 20, 6, 0x02 // both headers have that size without options
	if len(packet) < headerMin || packet[0]>>4 != 4 || packet[9] != protocolTCP {
		return s, false
	}
	begin, end := 4*int(packet[0]&0xf), int(binary.BigEndian.Uint16(packet[2:]))
	if end > len(packet) || begin+headerMin > end {
		return s, false
	}
	tcp := packet[begin:end]
	header := 4 * int(tcp[12]>>4)
	if header > len(tcp) {
		return s, false
	}
	return segment{
		from:     netip.AddrPortFrom(netip.AddrFrom4([4]byte(packet[12:])), binary.BigEndian.Uint16(tcp)),
		to:       netip.AddrPortFrom(netip.AddrFrom4([4]byte(packet[16:])), binary.BigEndian.Uint16(tcp[2:])),
		sequence: binary.BigEndian.Uint32(tcp[4:]), opens: tcp[13]&syn != 0, data: tcp[header:],
	}, true
}

// stream is one direction of a connection.
type stream struct {
	deliver     func([]byte)
	open        bool
	first, next uint32            // sequence numbers
	early       map[uint32][]byte // segments after a gap, by sequence number
}

// earlyMax is more segments than TCP sends after a lost one. Beyond it the gap is the capture's own, and is never filled.
const earlyMax = 4096

// add delivers what a segment adds to the stream. Cuts make TCP repeat and reorder segments.
func (s *stream) add(seg segment) {
	if seg.opens && !s.open {
		s.open, s.first, s.next, s.early = true, seg.sequence, seg.sequence+1, map[uint32][]byte{}
	}
	if !s.open || len(seg.data) == 0 {
		return
	}
	if !s.take(seg.sequence, seg.data) {
		if len(s.early) < earlyMax && len(seg.data) > len(s.early[seg.sequence]) {
			s.early[seg.sequence] = slices.Clone(seg.data)
		}
		return
	}
	for before := 0; before != len(s.early); {
		before = len(s.early)
		maps.DeleteFunc(s.early, s.take)
	}
}

// take delivers the new part of some data. It returns false if there is a gap before them.
func (s *stream) take(sequence uint32, data []byte) bool {
	known := int(int32(s.next - sequence)) // sequence numbers wrap around
	if known >= 0 && known < len(data) {
		s.deliver(data[known:])
		s.next += uint32(len(data) - known)
	}
	return known >= 0
}

type (
	ends       struct{ client, server netip.AddrPort }
	connection struct{ sent, received stream }
)

// connections has the connections from one address to a port, of those whose beginning was seen.
type connections struct {
	client    netip.Addr
	port      uint16
	newReader func() Reader
	all       map[ends]*connection
}

func (c *connections) add(packet []byte) {
	switch s, ok := parse(packet); {
	case !ok:
	case s.from.Addr() == c.client && s.to.Port() == c.port:
		key := ends{s.from, s.to}
		conn := c.all[key]
		if s.opens && (conn == nil || conn.sent.first != s.sequence) { // a client's port may be used again
			r := c.newReader()
			conn = &connection{sent: stream{deliver: r.Sent}, received: stream{deliver: r.Received}}
			c.all[key] = conn
		}
		if conn != nil {
			conn.sent.add(s)
		}
	default:
		if conn := c.all[ends{s.to, s.from}]; conn != nil {
			conn.received.add(s)
		}
	}
}
