package capture

import (
	"encoding/binary"
	"math"
	"net/netip"
	"slices"
	"testing"
)

type transcript struct{ sent, received string }

func (r *transcript) Sent(data []byte)     { r.sent += string(data) }
func (r *transcript) Received(data []byte) { r.received += string(data) }

// packet builds a segment, which is a SYN if it has no data. The device has padded it.
func packet(from, to string, sequence uint32, data string) []byte {
	source, target := netip.MustParseAddrPort(from), netip.MustParseAddrPort(to)
	p := append(make([]byte, 40), data...)
	p[0], p[9], p[32] = 0x45, 6, 5<<4
	binary.BigEndian.PutUint16(p[2:], uint16(len(p)))
	copy(p[12:], source.Addr().AsSlice())
	copy(p[16:], target.Addr().AsSlice())
	binary.BigEndian.PutUint16(p[20:], source.Port())
	binary.BigEndian.PutUint16(p[22:], target.Port())
	binary.BigEndian.PutUint32(p[24:], sequence)
	if data == "" {
		p[33] = 0x02
	}
	return append(p, 0, 0)
}

func TestEachByteIsDeliveredOnceAndInOrder(t *testing.T) {
	const client, node, otherNode, peerPort = "10.0.0.254:5000", "10.0.0.1:9092", "10.0.0.2:5000", "10.0.0.1:9192"
	var got []*transcript
	c := connections{client: netip.MustParseAddr("10.0.0.254"), port: 9092, all: map[ends]*connection{}, newReader: func() Reader {
		got = append(got, new(transcript))
		return got[len(got)-1]
	}}
	for _, p := range [][]byte{
		packet(client, node, 7, "its beginning was not seen"),
		packet(otherNode, node, 0, ""), packet(client, peerPort, 0, ""), []byte("no IP packet"),

		packet(client, node, 100, ""), packet(client, node, 100, ""), packet(node, client, math.MaxUint32-2, ""),
		packet(client, node, 101, "ab"), packet(client, node, 101, "ab"), // repeated
		packet(client, node, 107, "gh"), packet(client, node, 105, "ef"), // after a gap
		packet(client, node, 102, "bcd"), // overlapping
		packet(node, client, 0, "yz"), packet(node, client, math.MaxUint32-1, "wx"),

		packet(client, node, 900, ""), packet(client, node, 901, "the port is used again"),
	} {
		c.add(p)
	}
	want := []transcript{{"abcdefgh", "wxyz"}, {"the port is used again", ""}}
	if !slices.EqualFunc(got, want, func(a *transcript, b transcript) bool { return *a == b }) {
		t.Errorf("got %d connections: %+v", len(got), *got[0])
	}
}
