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
If chronik-server init has prepared the cluster, use the settings that chronik-server init node writes instead.`

// noteStart says how to start a node, after the model of one that is up.
func (g *guide) noteStart(ctx context.Context, id int32) error {
	return g.await(ctx, func(s *survey.State) (bool, error) {
		i := slices.IndexFunc(s.Nodes, survey.Node.Serves)
		if i >= 0 {
			g.env.Notef(startHint, startCommand(id, s.Nodes[i], g.raftAddress(ctx, s.Nodes[i].ID)))
		}
		return true, nil
	})
}

// raftAddress returns a node's setting raft.addr, or "" if it cannot be read.
func (g *guide) raftAddress(ctx context.Context, id int32) string {
	ctx, cancel := context.WithTimeout(ctx, g.env.Timeout())
	defer cancel()
	described, _ := g.cluster.DescribeBrokerConfigs(ctx, id) // the hint then has placeholders
	for _, node := range described {
		for _, c := range node.Configs {
			if c.Key == "raft.addr" {
				return c.MaybeValue()
			}
		}
	}
	return ""
}

// startCommand returns the command that starts a node beside peer, whose raft.addr is raftAddress. If peer is on loopback, the
// node shares its machine, and the ports differ as the ids do. What is not known is a placeholder in capitals.
func startCommand(id int32, peer survey.Node, raftAddress string) string {
	peerHost, kafkaPort, _ := net.SplitHostPort(peer.Address)
	host, shift := "HOST", 0
	if peerHost == "localhost" || net.ParseIP(peerHost).IsLoopback() {
		host, shift = peerHost, int(id)-int(peer.ID)
	}
	raftHost, raftPort, _ := net.SplitHostPort(raftAddress)
	if raftHost != "" && !net.ParseIP(raftHost).IsUnspecified() {
		peerHost = raftHost
	}
	return fmt.Sprintf("chronik-server --node-id %d --advertised-addr %s --kafka-port %s --data-dir ./data/node%[1]d \\\n"+
		"    raft-cluster --raft-addr %[4]s --peers %d@%s", id, host, shifted(kafkaPort, shift),
		net.JoinHostPort(host, shifted(raftPort, shift)), peer.ID, net.JoinHostPort(peerHost, shifted(raftPort, 0)))
}

// shifted adds to a port. It returns a placeholder if either is no port.
func shifted(port string, by int) string {
	n, err := strconv.Atoi(port)
	if err != nil || n == 0 || n+by < 1 || n+by > math.MaxUint16 {
		return "PORT"
	}
	return strconv.Itoa(n + by)
}
