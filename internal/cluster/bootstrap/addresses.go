package bootstrap

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// addressBook has what a node knows about the addresses of the cluster ports.
//
// A copy of a node has the addresses of the original cluster in its metadata, and that cluster cannot tell it from the real node. So it
// is the copy that must not dial them (ADR 41).
type addressBook struct {
	node    model.NodeID
	address string // this node's own
	brokers meta.Brokers
	// peers are configured, and learned were given by other nodes in this run.
	peers, learned map[model.NodeID]string
}

// movedAway reports whether this node has left the registered addresses behind: it listens at another one itself, and neither its peers
// nor the nodes that it has met are at theirs. So it is with a copy of a cluster, and with a cluster that moves as a whole. A node that
// moves alone has a peer that has stayed, and one with outdated peers has stayed itself.
func (a addressBook) movedAway() bool {
	if self := a.brokers.ByID(a.node); self == nil || self.ClusterAddress == a.address || len(a.peers) == 0 {
		return false
	}
	for b := range a.brokers.All() {
		if b.ClusterAddress != "" && (b.ClusterAddress == a.peers[b.ID] || b.ClusterAddress == a.learned[b.ID]) {
			return false
		}
	}
	return true
}

// of returns a node's addresses: the registered one, the learned one, and the configured one, in this order.
func (a addressBook) of(node model.NodeID) []string {
	var registered string
	if b := a.brokers.ByID(node); b != nil && !a.movedAway() {
		registered = b.ClusterAddress
	}
	var all []string
	for _, address := range [...]string{registered, a.learned[node], a.peers[node]} {
		if address != "" && !slices.Contains(all, address) {
			all = append(all, address)
		}
	}
	return all
}

func (n *Node) addressBook() addressBook {
	return addressBook{
		node: n.o.Node, address: n.o.Address(), brokers: n.quorum.Applied().Brokers, peers: n.o.Peers, learned: *n.learned.Load(),
	}
}

// Addresses returns the known addresses of a node's cluster port. It is peer.Options.Addresses.
func (n *Node) Addresses(node model.NodeID) []string { return n.addressBook().of(node) }

// MovedFrom is controller.Env.MovedFrom.
func (n *Node) MovedFrom() string {
	if book := n.addressBook(); book.movedAway() {
		return book.brokers.ByID(n.o.Node).ClusterAddress
	}
	return ""
}

// learnAddress notes where a node of this cluster listens. The node may have moved, and has to be reached before it can register again.
// Its registration does not show that: it is not fenced if the cluster has had no controller since.
func (n *Node) learnAddress(h peer.Hello) {
	if h.ClusterID != "" && h.ClusterID == n.clusterID() && h.Node != n.o.Node {
		n.storeAddress(h)
	}
}

func (n *Node) storeAddress(h peer.Hello) {
	for h.Address != "" {
		before := n.learned.Load()
		next := map[model.NodeID]string{}
		maps.Copy(next, *before)
		next[h.Node] = h.Address
		if n.learned.CompareAndSwap(before, &next) {
			return
		}
	}
}

// Others returns the other nodes that this one knows of, in no particular order.
func (n *Node) Others() iter.Seq[model.NodeID] {
	all := make(map[model.NodeID]string)
	maps.Copy(all, n.o.Peers)
	maps.Copy(all, *n.learned.Load())
	for other := range n.quorum.Applied().Brokers.All() {
		all[other.ID] = other.ClusterAddress
	}
	delete(all, n.o.Node)
	return maps.Keys(all)
}

// withAddresses formats nodes as id@address.
func (n *Node) withAddresses(nodes ...model.NodeID) []string {
	all := make([]string, 0, len(nodes))
	for _, node := range nodes {
		all = append(all, fmt.Sprintf("%d@%s", node, cmp.Or(append(n.Addresses(node), "?")...)))
	}
	return all
}
