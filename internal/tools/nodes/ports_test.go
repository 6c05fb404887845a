package nodes

import (
	"fmt"
	"net"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

// FreePort returns no port twice, and none that is in use or whose admin port is.
func TestFreePortsAreUnused(t *testing.T) {
	busy := firstPort + int(portCursor+2)%(lastPort-firstPort)
	pages := firstPort + int(portCursor+4)%(lastPort-firstPort) + AdminPortOffset
	for _, port := range []int{busy, pages} {
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			t.Skipf("somebody else listens on %d: %v", port, err)
		}
		defer l.Close()
	}
	seen := map[int]bool{busy: true, pages - AdminPortOffset: true}
	for range 10 {
		port, err := FreePort()
		require.NoError(t, err)
		if seen[port] || port < firstPort || port >= lastPort {
			t.Errorf("%d is not to be given", port)
		}
		seen[port] = true
	}
}

// Another process whose cursor passes the same port must not get it, although nobody listens there yet.
func TestAGivenPortIsReserved(t *testing.T) {
	port, err := FreePort()
	require.NoError(t, err)
	portCursor = uint32(port - firstPort - 1 + lastPort - firstPort)
	again, err := FreePort()
	require.NoError(t, err)
	if again == port {
		t.Errorf("port %d was given twice", port)
	}
}

func TestPortsAboveAreReservedToo(t *testing.T) {
	port, err := FreePort(1, 200)
	require.NoError(t, err)
	if other := new(claims); other.add(port+1) || other.add(port+200) || port+200 >= lastPort {
		t.Errorf("the ports above %d are not reserved", port)
	}
}
