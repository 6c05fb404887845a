package bootstrap

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Rejected stops this node if another node's rejection shows that it is misconfigured. It is called only until
// this node has registered: a member of a running cluster carries on without the other node. A node that is
// rejected as outdated withdraws from the quorum.
func (n *Node) Rejected(node model.NodeID, r *peer.Rejection) {
	if isOutdated(r) {
		_ = n.quorum.Outdated(n.o.Stopping, r.Reason) // fails only if the node stops
	}
	if n.rejections.isFatal(node, r, n.Addresses(node), n.o.Peers) {
		n.o.Fail(n.rejectedBy(node, r))
	}
}

func (n *Node) rejectedBy(node model.NodeID, r *peer.Rejection) error {
	return fmt.Errorf("node %d at %s does not accept this node: %s", node, r.Address, n.o.explain(r.Reason))
}

// explain fits another node's reason for a rejection to this node. It names an empty data directory by its absolute path,
// because the usual cause is a relative one and another working directory.
func (o *Options) explain(reason string) string {
	reason = o.Syntax.translate(reason)
	if before, after, empty := strings.Cut(reason, membership.EmptyDirectoryText); empty {
		if path, err := filepath.Abs(o.Dir.Path); err == nil {
			return before + membership.EmptyDirectoryText + " (" + path + ")" + after
		}
	}
	return reason
}

// translate rewrites another node's advice, which always names flags, to the settings that this node was started with.
func (s Syntax) translate(advice string) string {
	return strings.NewReplacer("--bootstrap", s.bootstrap(), "--peers", s.Peers).Replace(advice)
}

// rejections decides whether final rejections by other nodes end this node's start. An address may be stale: a
// node of another cluster, with the same id, may listen there today. So a rejection counts as follows.
//
//   - At an address that only the metadata or another node has given, it does not end the start: the operator
//     cannot correct that address.
//   - At an address in --peers, it ends the start if no other address of that node is known. Either --peers, or
//     this node's directory or id, has to be corrected.
//   - If other addresses are known, it ends the start once all of several nodes in --peers have rejected this one.
//     This detects a data directory of another cluster, whose metadata has other addresses.
//   - A node that has not proved itself ends the start only once all in --peers have failed to. Otherwise one node without
//     the secret would stop the others.
//
// The zero value is ready, and safe for concurrent use.
type rejections struct {
	mu sync.Mutex
	by map[model.NodeID]bool // the peers that have rejected this node at their configured address
}

// isFatal records a rejection by a node, and reports whether it ends the start. known are all
// addresses of that node.
func (r *rejections) isFatal(node model.NodeID, by *peer.Rejection, known []string, peers map[model.NodeID]string) bool {
	if configured, ok := peers[node]; !ok || configured != by.Address || !by.Final && !by.Unproved {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.by == nil {
		r.by = make(map[model.NodeID]bool)
	}
	r.by[node] = true
	all, only := len(r.by) == len(peers), isOnly(known, by.Address)
	return only && (by.Final || all) || all && len(peers) > 1
}

func isOnly(known []string, address string) bool { return len(known) == 1 && known[0] == address }
