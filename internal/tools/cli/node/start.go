package node

import (
	"context"
	"math"
	"net"
	"slices"
	"strconv"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/platform/printable"
)

const startHint = `%s
This example has only the cluster's addresses. Add all other flags that the other nodes have, such as --config,
--override and --http-addr (with a port of its own on a shared machine), and choose the --data-dir:
  %s
--peers names a node that is up, with the port of its --raft-addr. Correct that port if the node has another.
If chronik-server init has prepared the cluster, use the settings that chronik-server init node writes instead.`

// raftPortDistance is how far the cluster port is above the Kafka port by default. Nodes do not tell clients their cluster port.
const raftPortDistance = 100

// noteStart says how to start a node, after the model of one that is up.
func (g *guide) noteStart(ctx context.Context, id int32) error {
	return g.await(ctx, func(s *survey.State) (bool, error) {
		if i := slices.IndexFunc(s.Nodes, survey.Node.Serves); i >= 0 {
			g.env.Notef(startHint, howToStart(s.Node(id), g.plan.Renews()), startCommand(id, s.Nodes[i]))
		}
		return true, nil
	})
}

// howToStart returns the first advice for a node that is not up. renews says that it is to return without its data.
func howToStart(n survey.Node, renews bool) string {
	const lost = "\nIf you no longer have that command, write a new one."
	switch {
	case renews:
		return "Start it with the very command that it had, but with an empty directory, with --peers, and without --bootstrap." + lost
	case n.State != "":
		return "Start it with the very command that it had." + lost
	}
	return "Start it with an empty directory, and without --bootstrap."
}

// startCommand returns the command that starts a node beside peer. If peer is on loopback, the node shares its machine, and
// their ports differ as their ids do. What is not known is a placeholder in capitals.
func startCommand(id int32, peer survey.Node) string {
	peerHost, port, _ := net.SplitHostPort(peer.Address)
	host, shift := "HOST", 0
	if peerHost == "localhost" || net.ParseIP(peerHost).IsLoopback() {
		host, shift = peerHost, int(id)-int(peer.ID)
	}
	return printable.Command("chronik-server --node-id %d --advertised-addr %s --kafka-port %s --data-dir ./data/node%d \\\n"+
		"    raft-cluster --raft-addr %s --peers %d@%s", id, host, shifted(port, shift), id,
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
