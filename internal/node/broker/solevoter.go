package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/chronik/chronik/internal/cluster/bootstrap"
	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/node/config"
)

// JoinedError ends the run of a single node that other brokers have joined, or ask to, and a run that bootstrap.ErrRestart ends.
// Run another Broker with Config.
//
// The node does not run as a cluster from the start, because most nodes with such settings stay alone, and then need no lease
// and no elections (ADR 49).
type JoinedError struct{ Config *config.Config }

func (*JoinedError) Error() string { return "other brokers have joined this node" }

// hasMembers reports whether the metadata knows other nodes.
func (b standalone) hasMembers() bool {
	return len(b.quorum.Members().Learners) > 0 || b.quorum.Applied().Brokers.Len() > 1
}

// failOrRestart is bootstrap.Options.Fail.
func (b *Broker) failOrRestart(err error) {
	if errors.Is(err, bootstrap.ErrRestart) {
		b.logger.Warn("This node starts again", "reason", err)
		err = &JoinedError{b.config}
	}
	b.fail(err)
}

// listenBeforeFounding keeps a single node from founding a cluster on an empty data directory, if other nodes have joined it before. It
// then returns a JoinedError, to go on as a node that asks to join.
func (b *Broker) listenBeforeFounding(ctx context.Context) error {
	joined, refusal := b.config.Joined()
	if joined == nil || refusal != nil || b.adoption != nil {
		return nil //nolint:nilerr // no broker can have joined
	}
	if has, err := datadir.HasClusterID(b.fs, b.config.DataDir); has || err != nil {
		return nil //nolint:nilerr // datadir.Open explains it
	}
	// A single node writes its cluster id first. So a metadata log is that of an earlier run which has asked to join.
	if _, err := b.fs.Stat(filepath.Join(b.config.DataDir, datadir.MetadataLog)); err == nil {
		return &JoinedError{joined}
	}
	if b.isCalled(ctx, joined, b.config.ClusterID) {
		joined.Cluster.Exists = true
		return &JoinedError{joined}
	}
	return nil
}

// listenForCopy returns a JoinedError if a single node whose metadata cannot be read has been joined by others, which can give it a copy.
func (b *Broker) listenForCopy(ctx context.Context) error {
	if joined, refusal := b.config.Joined(); joined != nil && refusal == nil && b.isCalled(ctx, joined, b.dir.ClusterID()) {
		return &JoinedError{joined}
	}
	return nil
}

// isCalled waits briefly for a call from this node's cluster, whose id may be "". The settings of an only voter name no node to ask.
func (b *Broker) isCalled(ctx context.Context, joined *config.Config, clusterID string) bool {
	listening, stop := context.WithTimeout(ctx, bootstrap.ListenBeforeFounding)
	defer stop()
	var called atomic.Bool
	self := bootstrap.Identity{Node: b.config.NodeID, Address: unboundClusterAddress(ctx, joined), ConfiguredID: clusterID}
	listener, err := b.newControllerListener(ctx, joined.Cluster, func(h peer.Hello) *peer.Rejection {
		if self.BelongsTo(h) {
			called.Store(true)
			stop()
		}
		return cmp.Or(self.Check(h, false), b.notOpenYet())
	})
	return err == nil && listener.Run(listening) == nil && called.Load() // awaitBrokers logs why it cannot listen
}

// awaitBrokers listens at the controller listener's address, and ends the run when a broker asks to join. The broker tries again, and then
// meets this node's cluster port. A call from the cluster that this node really belongs to stops the node.
func (b standalone) awaitBrokers(ctx context.Context, running *stages) {
	joined, refusal := b.config.Joined()
	if joined == nil {
		if refusal != nil {
			b.logger.Info("No other broker can join this node", "reason", refusal)
		}
		return
	}
	self := bootstrap.Identity{
		Node: b.config.NodeID, Address: unboundClusterAddress(ctx, joined), Directory: b.dir.ID(), ConfiguredID: b.config.ClusterID,
		ClusterID: b.dir.ClusterID(), Image: b.quorum.Applied(), Voters: b.quorum.Members().Voters,
	}
	self.Opened, self.OpenedTerm = b.quorum.Opened()
	var leave sync.Once
	listener, err := b.newControllerListener(ctx, joined.Cluster, func(h peer.Hello) *peer.Rejection {
		switch other := self.Check(h, true); {
		case h.Node == self.Node:
			return &peer.Rejection{Final: true, Reason: fmt.Sprintf("node %d is here already: give each node a node.id of its own", h.Node)}
		case refusal != nil: // the caller has not had to prove itself
			return &peer.Rejection{Final: !self.IsExpectedBy(h), Reason: refusal.Error()}
		case self.IsSecondCluster(h) || self.IsOldCopy(h):
			leave.Do(func() { b.fail(bootstrap.LeaveSecondCluster(b.fs, b.dir.Path, h)) })
			return bootstrap.GivesWay(self.Node)
		case other != nil:
			return other
		case len(h.Voters) > 0:
			return &peer.Rejection{Final: !self.IsExpectedBy(h), Reason: fmt.Sprintf("node %d is a single node, and node %d is no member of "+
				"its cluster: give all nodes the same controller.quorum.voters. If node %[2]d was removed from this cluster, "+
				"start it with a new data directory, and keep the old one", self.Node, h.Node)}
		}
		select {
		case b.joined <- &JoinedError{joined}:
			b.logger.Info("A broker asks to join; this node starts again as the controller of a cluster", "node", h.Node)
		default:
		}
		return b.notOpenYet()
	})
	if err != nil {
		b.logger.Info("No other broker can join this node", "reason", err)
		return
	}
	running.start("controller listener", listener.Run)
}

func (b *Broker) notOpenYet() *peer.Rejection {
	return &peer.Rejection{Reason: fmt.Sprintf("node %d is about to open its cluster port", b.config.NodeID)}
}

// newControllerListener binds the cluster port for a single node. It only reads handshakes, and reject must refuse them all.
func (b *Broker) newControllerListener(ctx context.Context, c *config.Cluster, reject func(peer.Hello) *peer.Rejection) (*peer.Network, error) {
	security, err := clusterTLS(c, newCertificates(b.logger))
	if err != nil {
		return nil, err
	}
	listener, err := bindCluster(ctx, c, b.listen.orTCP(net.ListenConfig{}))
	if err != nil {
		return nil, err
	}
	return peer.New(peer.Options{
		Node: b.config.NodeID, Listener: listener, TLS: security, CheckPeer: reject, ConnectionsMax: joiningMax,
		Addresses: func(model.NodeID) []string { return nil }, Hello: func() peer.Hello { return peer.Hello{} },
		Logger: slog.New(slog.DiscardHandler), // health checks connect to this port, and a rejected node logs the reason itself
	}), nil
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
