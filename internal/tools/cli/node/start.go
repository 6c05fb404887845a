package node

import (
	"context"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"

	"github.com/chronik/chronik/internal/client/admin/survey"
)

const startHint = `Start it with an empty directory, the settings of the other nodes, and without --bootstrap. For example:
  %s
--peers names a node that is up, with the port of its --raft-addr. Correct that port if the node has another.
If chronik-server init has prepared the cluster, use the settings that chronik-server init node writes instead.`

// raftPortDistance is how far the cluster port is above the Kafka port by default. Nodes do not tell clients their cluster port.
const raftPortDistance = 100

// noteStart says how to start a node, after the model of one that is up.
func (g *guide) noteStart(ctx context.Context, id int32) error {
	return g.await(ctx, func(s *survey.State) (bool, error) {
		if i := slices.IndexFunc(s.Nodes, survey.Node.Serves); i >= 0 {
			g.env.Notef(startHint, startCommand(id, s.Nodes[i]))
		}
		return true, nil
	})
}

// startCommand returns the command that starts a node beside peer. If peer is on loopback, the node shares its machine, and
// their ports differ as their ids do. What is not known is a placeholder in capitals.
func startCommand(id int32, peer survey.Node) string {
	peerHost, port, _ := net.SplitHostPort(peer.Address)
	host, shift := "HOST", 0
	if peerHost == "localhost" || net.ParseIP(peerHost).IsLoopback() {
		host, shift = peerHost, int(id)-int(peer.ID)
	}
	return fmt.Sprintf("chronik-server --node-id %d --advertised-addr %s --kafka-port %s --data-dir ./data/node%[1]d \\\n"+
		"    raft-cluster --raft-addr %[4]s --peers %d@%s", id, host, shifted(port, shift),
		net.JoinHostPort(host, shifted(port, shift+raftPortDistance)), peer.ID, net.JoinHostPort(peerHost, shifted(port, raftPortDistance)))
}

// shifted adds to a port. It returns a placeholder if the sum is no port.
func shifted(port string, by int) string {
	n, err := strconv.Atoi(port)
	if err != nil || n+by < 1 || n+by > math.MaxUint16 {
		return "PORT"
	}
	return strconv.Itoa(n + by)
}
