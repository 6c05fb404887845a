package harness

import (
	"errors"
	"io"
	"net"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// DisconnectTimeout is how soon the cluster port must disconnect a client that is not a node. It is far below the timeout
// for a silent connection.
const DisconnectTimeout = time.Second

// RefusesKafkaClient checks that the cluster port disconnects a Kafka client promptly.
func RefusesKafkaClient(c *Check, n *cluster.Node) {
	conn, err := net.Dial("tcp", n.ClusterAddr)
	c.NoError(err)
	defer conn.Close()
	c.NoError(conn.SetDeadline(time.Now().Add(DisconnectTimeout)))
	r := kmsg.NewPtrApiVersionsRequest()
	_, err = conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("interop")).AppendRequest(nil, r, 1))
	c.NoError(err)
	ExpectDisconnect(c, conn)
}

// ExpectDisconnect checks that the other side closes a connection, cleanly or not.
func ExpectDisconnect(c *Check, conn net.Conn) {
	if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
		c.Failf("%s does not hang up within %s", conn.RemoteAddr(), DisconnectTimeout)
	}
}
