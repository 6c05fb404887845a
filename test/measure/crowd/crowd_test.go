package crowd

import (
	"encoding/binary"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/testkit/require"
)

// fakeNode starts a server that answers each request with a frame of the given size, including its prefix. It closes a
// connection after requestsMax requests, or never for 0.
func fakeNode(t *testing.T, bytes, requestsMax int) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	var serving sync.WaitGroup
	serve := func(conn net.Conn) {
		defer conn.Close()
		for n := 1; requestsMax == 0 || n <= requestsMax; n++ {
			var size [4]byte
			if _, err := io.ReadFull(conn, size[:]); err != nil {
				return
			}
			if _, err := io.CopyN(io.Discard, conn, int64(binary.BigEndian.Uint32(size[:]))); err != nil {
				return
			}
			answer := make([]byte, bytes)
			binary.BigEndian.PutUint32(answer, uint32(bytes-4))
			if _, err := conn.Write(answer); err != nil {
				return
			}
		}
	}
	serving.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			serving.Go(func() { serve(conn) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		serving.Wait()
	})
	return l.Addr().String()
}

// One of the two connections is closed by its node.
func TestIdleConnectionsAnswerOrAreCounted(t *testing.T) {
	var c Crowd
	addrs := []string{fakeNode(t, 100, 0), fakeNode(t, 100, 1)}
	t.Cleanup(c.Close) // before the nodes wait for its connections
	for _, addr := range addrs {
		require.NoError(t, c.Join(t.Context(), addr))
	}
	if answered, err := c.Ask(t.Context()); answered != 1 || err == nil {
		t.Errorf("%d answer, %v", answered, err)
	}
	for want, drain := range []time.Duration{time.Millisecond, time.Minute} { // only the open one is drained for all of that time
		one := Crowd{conns: c.conns[want : want+1]}
		if gone, err := one.Gone(drain); gone != want || err != nil {
			t.Errorf("connection %d: %d are gone, %v", want, gone, err)
		}
	}
}

// Two consumers are served, and the third gets fewer bytes than it tries to read.
func TestReadersTakeALittle(t *testing.T) {
	var c Crowd
	addrs := []string{fakeNode(t, 1<<20, 0), fakeNode(t, 100, 1+pipelinedFetches), fakeNode(t, 1<<20, 0)}
	t.Cleanup(c.Close) // before the nodes wait for its connections
	for _, addr := range addrs {
		require.NoError(t, c.Stall(t.Context(), addr, "topic", 0))
	}
	if served, err := c.Take(); served != 2 || err != nil {
		t.Errorf("%d were served, %v", served, err)
	}
}
