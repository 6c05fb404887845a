package harness

import (
	"fmt"
	"net"
	"strconv"

	"github.com/chronik/chronik/internal/tools/nodes"
)

// Loopback is the IPv4 loopback address.
const Loopback = "127.0.0.1"

// LocalAddress returns localhost with the given port.
func LocalAddress(port int) string { return net.JoinHostPort("localhost", strconv.Itoa(port)) }

// FreeAddress returns host with a free port.
func (c *Check) FreeAddress(host string) string {
	port, err := nodes.FreePort()
	c.NoError(err)
	return fmt.Sprint(host, ":", port)
}

// Listens reports whether addr accepts TCP connections.
func Listens(addr string) bool {
	conn, err := net.Dial("tcp", addr)
	return err == nil && conn.Close() == nil
}
