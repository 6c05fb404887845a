package bootstrap

import (
	"fmt"
	"slices"
	"sync"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
)

// LostVotersAdvice is the remedy for a broker whose voters have begun another cluster.
const LostVotersAdvice = "start the voters on their old data directories. If those are lost, stop the voters, start all brokers but one, " +
	"and repeat that one's command with `recover` added. To begin anew, empty the brokers' data directories too"

// noteOwnCluster notes a node that is no configured voter, and has the metadata of the cluster that CLUSTER_ID names. An empty voter
// then founds no second cluster under that id. It asks the node to admit it, which succeeds if the cluster was recovered there.
func (n *Node) noteOwnCluster(h peer.Hello) {
	_, isVoter := n.o.Peers[h.Node]
	if n.o.Agreement && !isVoter && h.Node != n.o.Node && n.clusterID() == "" && h.ClusterID != "" && h.ClusterID == n.o.ClusterID && len(h.Voters) > 0 {
		n.exists.Store(true)
		n.storeAddress(h)
	}
}

// voterDisks notes, on a node without a vote, which voters still have the data directories that its metadata names.
//
// Voters that have all lost their directories begin a new cluster, and CLUSTER_ID gives it the old id. That happens when a compose
// file has volumes only for the brokers. The new metadata has none of this node's partitions, so the node must not take it.
//
// The zero value is ready, and safe for concurrent use.
type voterDisks struct {
	mu   sync.Mutex
	kept map[model.NodeID]bool // by the last handshake
}

// check rejects a voter with another directory, unless one of the others has kept its own: then this one was only replaced.
// The rejection is final once all voters have come with another directory.
func (d *voterDisks) check(self model.NodeID, voters []model.NodeID, image *meta.Image, h peer.Hello) *peer.Rejection {
	registered := image.Brokers.ByID(h.Node)
	if slices.Contains(voters, self) || !slices.Contains(voters, h.Node) || registered == nil || len(h.Voters) == 0 ||
		h.ClusterID != image.ClusterID || quorum.Era(h.Era) != quorum.EraOf(image.Index) {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.kept == nil {
		d.kept = make(map[model.NodeID]bool)
	}
	d.kept[h.Node] = registered.Directory == h.Directory
	if slices.ContainsFunc(voters, func(v model.NodeID) bool { return d.kept[v] }) {
		return nil
	}
	if slices.ContainsFunc(voters, func(v model.NodeID) bool { _, met := d.kept[v]; return !met }) {
		return &peer.Rejection{Reason: fmt.Sprintf("node %d has a new data directory, and node %d waits for a voter that has its old one", h.Node, self)}
	}
	return &peer.Rejection{Final: true, Reason: fmt.Sprintf("the voters %v all have new data directories, and so another cluster than node %d, "+
		"whose data is untouched: %s", voters, self, LostVotersAdvice)}
}
