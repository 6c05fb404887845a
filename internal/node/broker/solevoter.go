package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"

	"github.com/chronik/chronik/internal/cluster/bootstrap"
	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/config"
)

// JoinedError ends the run of a single node that other brokers have joined, or ask to. Run another Broker with Config.
//
// The node does not run as a cluster from the start, because most nodes with such settings stay alone, and then need no lease
// and no elections (ADR 49).
type JoinedError struct{ Config *config.Config }

func (*JoinedError) Error() string { return "other brokers have joined this node" }

// hasMembers reports whether the metadata knows other nodes.
func (b standalone) hasMembers() bool {
	return len(b.quorum.Members().Learners) > 0 || b.quorum.Applied().Brokers.Len() > 1
}

// awaitBrokers listens at the controller listener's address, and ends the run when a broker asks to join. It only reads
// handshakes, and accepts none. The broker tries again, and then meets this node's cluster port.
func (b standalone) awaitBrokers(ctx context.Context, running *stages) {
	joined, refusal := b.config.Joined()
	if joined == nil {
		if refusal != nil {
			b.logger.Info("No other broker can join this node", "reason", refusal)
		}
		return
	}
	security, err := clusterTLS(joined.Cluster, newCertificates(b.logger))
	var listener net.Listener
	if err == nil {
		listener, err = bindCluster(ctx, joined.Cluster, b.listen.orTCP(net.ListenConfig{}))
	}
	if err != nil {
		b.logger.Info("No other broker can join this node", "reason", err)
		return
	}
	check := func(h peer.Hello) *peer.Rejection {
		switch cluster := b.dir.ClusterID(); {
		case h.Node == b.config.NodeID:
			return &peer.Rejection{Final: true, Reason: fmt.Sprintf("node %d is here already: give each node a node.id of its own", h.Node)}
		case h.ClusterID != "" && h.ClusterID != cluster || len(h.Voters) > 0:
			return &peer.Rejection{Final: true, Reason: fmt.Sprintf("node %d is the only voter of cluster %s, which node %d has never joined: "+
				"give all nodes the same controller.quorum.voters; if they have that, %s",
				b.config.NodeID, cluster, h.Node, bootstrap.LostVotersAdvice)}
		case refusal != nil:
			return &peer.Rejection{Final: true, Reason: refusal.Error()}
		}
		select {
		case b.joined <- &JoinedError{joined}:
			b.logger.Info("A broker asks to join; this node starts again as the controller of a cluster", "node", h.Node)
		default:
		}
		return &peer.Rejection{Reason: fmt.Sprintf("node %d is about to open its cluster port", b.config.NodeID)}
	}
	running.start("controller listener", peer.New(peer.Options{
		Node: b.config.NodeID, Listener: listener, TLS: security, CheckPeer: check, ConnectionsMax: joiningMax,
		Addresses: func(model.NodeID) []string { return nil }, Hello: func() peer.Hello { return peer.Hello{} },
		Logger: slog.New(slog.DiscardHandler), // health checks connect to this port, and a rejected node logs the reason itself
	}).Run)
}

// joiningMax bounds the connections to a single node's controller listener.
const joiningMax = 16

// Joined returns the configuration to go on with, if a run has ended with a JoinedError, or else nil.
func Joined(err error) *config.Config {
	if joined, ok := errors.AsType[*JoinedError](err); ok {
		return joined.Config
	}
	return nil
}
