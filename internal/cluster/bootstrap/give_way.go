package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// An only voter needs nobody to serve, so no majority keeps it from doing that on an empty disk, or on an old copy. This file makes it give
// way to the nodes that have the cluster's metadata. Identity decides.

// ListenBeforeFounding is how long a node without data waits for a call from the cluster that it may belong to, if its settings cannot tell
// it whom to ask. Nodes call a member that they miss at least once in watchInterval.
const ListenBeforeFounding = watchInterval * 3 / 2

// ErrRestart asks for another run of the node with the same settings. It is passed to Options.Fail.
var ErrRestart = errors.New("this node has run on an old copy of its metadata, and has to start again to get the newest")

func (n *Node) identity() Identity {
	i := Identity{
		Node: n.o.Node, Address: n.o.Address(), Directory: n.o.Dir.ID(), ConfiguredID: n.o.ClusterID, Image: n.quorum.Applied(),
	}
	i.ClusterID, i.Voters = n.knownCluster()
	i.Opened, i.OpenedTerm = n.quorum.Opened()
	return i
}

// Registered is peer.Options.Registered.
func (n *Node) Registered(other model.NodeID) peer.Registered {
	return registeredIn(n.quorum.Applied(), n.o.Node, other)
}

func (n *Node) isOnlyVoter() bool { return slices.Equal(n.voters(), []model.NodeID{n.o.Node}) }

// hasRun reports whether the metadata has the registration of this run, which may then have served.
func (n *Node) hasRun() bool {
	self := n.quorum.Applied().Brokers.ByID(n.o.Node)
	return self != nil && self.Incarnation == n.o.Incarnation
}

// electSelf starts the election of an only voter once the other nodes were asked about their metadata, until ctx ends. That is needed again
// after the node has got a copy.
func (n *Node) electSelf(ctx context.Context) {
	for {
		if n.isOnlyVoter() && n.quorum.Leader() == model.NoNode && n.MayHear(n.o.Node) {
			_ = n.quorum.Campaign(ctx) // fails only if the node stops
		}
		if retry.Sleep(ctx, surveyBackoff) != nil {
			return
		}
	}
}

// giveWay acts on a Hello which shows that this node lacks its cluster's metadata. It returns a rejection if this node has other metadata
// in its place, which must not reach the other node.
//
//   - A node without data founds no cluster, and asks the other node to admit it.
//   - A node on an old copy withdraws, and gets the newest metadata.
//   - A node that may have served clients stops for good, since it cannot merge what they have written.
func (n *Node) giveWay(i Identity, h peer.Hello) *peer.Rejection {
	_, configured := n.o.Peers[h.Node] // the agreement itself asks those
	switch oldCopy := n.ranBefore && !n.followed.Load() && i.IsOldCopy(h); {
	case i.ClusterID == "" && n.o.Agreement && !configured && i.BelongsTo(h):
		n.exists.Store(true)
		n.storeAddress(h)
		return nil
	case oldCopy && (!n.hasRun() || len(n.o.Registration().Endpoints) == 0):
		n.gaveWay.Store(true)
		n.storeAddress(h)
		proof := fmt.Sprintf("node %d has applied entry %d, and this node's log ended at %d", h.Node, h.Applied, i.Opened)
		_ = n.quorum.Outdated(n.o.Stopping, proof) // fails only if the node stops
	case oldCopy || i.IsSecondCluster(h):
		if n.halted.CompareAndSwap(false, true) {
			n.o.Fail(LeaveSecondCluster(n.o.FS, n.o.Dir.Path, h))
		}
	default:
		return nil
	}
	return GivesWay(n.o.Node)
}

const givesWayText = " has started on an empty data directory or on an old copy: see its log"

// GivesWay is the rejection by a node that has found out that its own metadata is not the cluster's.
func GivesWay(node model.NodeID) *peer.Rejection {
	return &peer.Rejection{Reason: fmt.Sprint("node ", node, givesWayText)}
}

// LeaveSecondCluster marks a data directory with which a node has served beside its own cluster, so that a restart does not serve again
// until that cluster's next call. h is the call. It returns the error with which the node stops.
func LeaveSecondCluster(fs vfs.FS, dir string, h peer.Hello) error {
	return markLeftOut(fs, dir, fmt.Errorf("this node has begun a second cluster, on a data directory that was empty or an old copy: "+
		"node %d has it as a member of cluster %s, with other metadata. Keep %s, which has what clients have written since, and %s. "+
		"To go on with the second cluster instead, stop the first one's nodes for good, and remove the file %s",
		h.Node, h.ClusterID, dir, lostDiskAdvice(h.To), filepath.Join(dir, leftOutFile)))
}
