package interop

import (
	"fmt"
	"net"
	"strconv"

	"github.com/chronik/chronik/internal/tools/nodes"
)

// loopback is the host of all listeners.
const loopback = "127.0.0.1"

func local(port int) string { return net.JoinHostPort("localhost", strconv.Itoa(port)) }

// freeAddress returns host with a free port.
func (c *check) freeAddress(host string) string {
	port, err := nodes.FreePort()
	c.NoError(err)
	return fmt.Sprint(host, ":", port)
}

func listens(addr string) bool {
	conn, err := net.Dial("tcp", addr)
	return err == nil && conn.Close() == nil
}
