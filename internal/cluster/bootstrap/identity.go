package bootstrap

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
)

// otherClusterText is in the rejection of a node with another cluster's data. Other releases match it: do not change it.
const otherClusterText = "data directory is of cluster "

// Identity is who a node is, by its settings and its disk. It decides whether another node is of the same cluster, and which of the two
// gives way if not (ADR 22).
type Identity struct {
	Node      model.NodeID
	Address   string // of the cluster port
	Directory model.DirectoryID
	// ConfiguredID is the cluster id that the operator has given, and ClusterID that of the node's data. Each may be "".
	ConfiguredID, ClusterID string
	// Image and Voters are the node's metadata. A node without a ClusterID needs neither.
	Image  *meta.Image
	Voters []model.NodeID
	// Opened and OpenedTerm are quorum.Quorum.Opened.
	Opened, OpenedTerm uint64
}

// registeredIn returns Hello.Registered for a handshake from one node to another.
func registeredIn(image *meta.Image, from, to model.NodeID) (r peer.Registered) {
	if b := image.Brokers.ByID(from); b != nil {
		r.Sender = b.Directory
	}
	if b := image.Brokers.ByID(to); b != nil {
		r.Receiver, r.ReceiverAddress = b.Directory, b.ClusterAddress
	}
	return r
}

// Check rejects a node of another cluster, and a new node that is meant for another. confirmed is as in localView.
func (i Identity) Check(h peer.Hello, confirmed bool) *peer.Rejection {
	own, theirs := cmp.Or(i.ClusterID, i.ConfiguredID), cmp.Or(h.ClusterID, h.ConfiguredID)
	switch {
	case i.isOtherCluster(h):
		// A node that finds another cluster at the address of one of its own members has nothing to correct, and must not stop.
		return &peer.Rejection{Final: confirmed && !i.IsExpectedBy(h), Reason: fmt.Sprintf(
			"node %d is of cluster %s, and node %d's "+otherClusterText+"%s, which was founded separately: keep both data directories, "+
				"and correct --peers or --data-dir on the node that has a wrong one. If node %[1]d has lost its directory: %[5]s",
			i.Node, own, h.Node, theirs, lostDiskAdvice(i.Node))}
	case own == "" || theirs == "" || i.ClusterID != "" && h.ClusterID != "" || model.SameClusterID(own, theirs):
		return nil
	case h.ClusterID == "":
		return &peer.Rejection{Final: confirmed && i.ClusterID != "", Reason: wrongIDReason(h.Node, theirs, i.Node, own)}
	}
	return &peer.Rejection{Reason: wrongIDReason(i.Node, own, h.Node, theirs)}
}

func wrongIDReason(node model.NodeID, configured string, other model.NodeID, cluster string) string {
	return fmt.Sprintf("node %d was given the cluster id %s, and node %d has %s: correct --peers on node %[1]d, "+
		"or, if both are meant to be one cluster, give it CLUSTER_ID=%[4]s", node, configured, other, cluster)
}

// lostDiskAdvice is the remedy for a member of a cluster that has started without its data directory.
func lostDiskAdvice(node model.NodeID) string {
	return fmt.Sprintf("start node %d with the data directory that it had before. If that is lost for good, and most voters have theirs, "+
		"run `chronik node replace %[1]d`, and start the node with a new directory. If most voters have lost theirs, stop those voters, "+
		"stop one node that has its data, leave the others running, and repeat that node's command with `recover` added", node)
}

// isOtherCluster reports whether both nodes have data, and of different clusters.
//
// The id does not settle that: with a fixed CLUSTER_ID, a voter that has lost its disk founds a second cluster under the same id. But
// directory ids are random, so two such clusters agree on the directory of neither node. In one cluster they agree on at least one: a
// node whose metadata lags does not know that the other was replaced, and is still known to it. A node that has set damaged replicas
// aside has a new directory id, and the old one in its registration.
func (i Identity) isOtherCluster(h peer.Hello) bool {
	if i.ClusterID == "" || h.ClusterID == "" {
		return false
	}
	if h.ClusterID != i.ClusterID {
		return true
	}
	ours, theirs := registeredIn(i.Image, i.Node, h.Node), h.Registered
	switch {
	case h.To != i.Node || !i.isSameEra(h): // checkEra decides between eras
		return false
	case ours.Sender.IsZero() || theirs.Sender.IsZero() || ours.Receiver.IsZero() && theirs.Receiver.IsZero(): // nothing to compare yet
		return false
	}
	return ours.Receiver != h.Directory && ours.Receiver != theirs.Sender && theirs.Receiver != i.Directory && theirs.Receiver != ours.Sender
}

func (i Identity) isSameEra(h peer.Hello) bool {
	return quorum.Era(h.Era) == quorum.EraOf(i.Image.Index)
}

func (i Identity) isOnlyVoter() bool { return slices.Equal(i.Voters, []model.NodeID{i.Node}) }

// IsExpectedBy reports whether the other node's cluster has a member with this node's id and address. A node that dials this one by
// mistake has another address in its metadata.
func (i Identity) IsExpectedBy(h peer.Hello) bool {
	return h.ClusterID != "" && h.To == i.Node && h.Registered.ReceiverAddress != "" && h.Registered.ReceiverAddress == i.Address
}

// BelongsTo reports whether this node is meant to be in the other node's cluster, and lacks the data directory that it has had there.
// The configured id says that, if there is one, and otherwise the address.
func (i Identity) BelongsTo(h peer.Hello) bool {
	switch {
	case h.ClusterID == "" || h.Node == i.Node || !i.Directory.IsZero() && h.Registered.Receiver == i.Directory:
		return false
	case i.ConfiguredID != "":
		return model.SameClusterID(i.ConfiguredID, h.ClusterID)
	}
	return i.IsExpectedBy(h)
}

// IsSecondCluster reports whether this node has founded a cluster in the place of its own, to which the other node belongs. Only a node
// that is still alone gives way. A cluster of several does not stop because a forgotten machine is switched on.
func (i Identity) IsSecondCluster(h peer.Hello) bool {
	return i.isOnlyVoter() && i.Image.Brokers.Len() <= 1 && i.isOtherCluster(h) && i.IsExpectedBy(h) && i.BelongsTo(h)
}

// IsOldCopy reports whether this node is the only voter by its metadata, and has started without an entry that the other node has applied.
// It proves that only while no node has followed this one since its start. A longer log with an earlier term was left behind before.
func (i Identity) IsOldCopy(h peer.Hello) bool {
	return i.isOnlyVoter() && i.ClusterID != "" && h.ClusterID == i.ClusterID && h.To == i.Node && i.isSameEra(h) && !i.isOtherCluster(h) &&
		h.Applied > i.Opened && h.AppliedTerm >= i.OpenedTerm
}
