package bootstrap

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Siblings finds other nodes that would have met this one in ZooKeeper, and that begin a cluster as it does. Their settings do not
// name each other, so two of them would be two clusters behind one list of bootstrap servers (ADR 49).
//
// Each such node answers at a UDP port that follows from ZooKeeper's address. It opens the port before it asks, so of two nodes at
// least one hears the other. A question is the key, a newline and the asker's token. The answer repeats it after a prefix.
type Siblings struct {
	question []byte
	keyBytes int
	port     uint16
	// answering is nil if another process has the port.
	answering net.PacketConn
	running   sync.WaitGroup
}

const (
	// A node asks siblingRounds times, siblingPause apart, since a datagram may be lost.
	siblingRounds = 3
	siblingPause  = 60 * time.Millisecond
	// answerPrefix keeps an answer from being taken for a question.
	answerPrefix = "here "
	// datagramBytesMax is more than any address of ZooKeeper needs.
	datagramBytesMax = 4096
)

// ListenForSiblings opens the port, and answers those that have the same key until Close. Unless shared is set, that is only on loopback.
func ListenForSiblings(ctx context.Context, key string, port uint16, shared bool) *Siblings {
	key = "chronik " + key + "\n"
	s := &Siblings{question: []byte(key + model.NewUUID().String()), keyBytes: len(key), port: port}
	host := "127.0.0.1"
	if shared {
		host = ""
	}
	if conn, err := new(net.ListenConfig).ListenPacket(ctx, "udp4", fmt.Sprintf("%s:%d", host, port)); err == nil {
		s.answering = conn
		s.running.Go(s.answer)
	}
	return s
}

// answer answers the questions of other nodes until the port is closed.
func (s *Siblings) answer() {
	got := make([]byte, datagramBytesMax)
	for {
		n, from, err := s.answering.ReadFrom(got)
		if err != nil {
			return
		}
		if bytes.HasPrefix(got[:n], s.question[:s.keyBytes]) && !bytes.Equal(got[:n], s.question) {
			_, _ = s.answering.WriteTo(append([]byte(answerPrefix), got[:n]...), from) // it asks again
		}
	}
}

// Close closes the port, and waits for its goroutine.
func (s *Siblings) Close() {
	if s.answering != nil {
		_ = s.answering.Close() // nothing is buffered
	}
	s.running.Wait()
}

// Find asks on this machine, and by broadcast in the given networks. It returns the address of a sibling, or "" if none answers.
func (s *Siblings) Find(ctx context.Context, networks []netip.Prefix) (string, error) {
	var to []netip.Addr
	if s.answering == nil {
		to = append(to, netip.AddrFrom4([4]byte{127, 0, 0, 1}))
	}
	for _, network := range networks {
		if network.Addr().Is4() && network.Bits() < 31 {
			to = append(to, broadcastOf(network))
		}
	}
	if len(to) == 0 {
		return "", nil
	}
	conn, err := new(net.ListenConfig).ListenPacket(ctx, "udp4", ":0")
	if err != nil {
		return "", err
	}
	defer conn.Close() //nolint:errcheck // nothing is buffered
	got := make([]byte, datagramBytesMax)
	for range siblingRounds {
		for _, address := range to {
			_, _ = conn.WriteTo(s.question, net.UDPAddrFromAddrPort(netip.AddrPortFrom(address, s.port))) // not every network has broadcasts
		}
		if err := conn.SetReadDeadline(time.Now().Add(siblingPause)); err != nil {
			return "", err
		}
		if n, from, err := conn.ReadFrom(got); err == nil && string(got[:n]) == answerPrefix+string(s.question) {
			host, _, err := net.SplitHostPort(from.String())
			return host, err
		}
	}
	return "", nil
}

// broadcastOf returns the last address of an IPv4 network: 172.18.255.255 for 172.18.0.3/16.
func broadcastOf(network netip.Prefix) netip.Addr {
	address := network.Addr().As4()
	for bit := network.Bits(); bit < 32; bit++ {
		address[bit/8] |= 0x80 >> (bit % 8)
	}
	return netip.AddrFrom4(address)
}
