package bootstrap

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
)

// knownCluster returns the cluster id and the voters that count in a handshake. A node that waits to join has no voters.
func (n *Node) knownCluster() (cluster string, voters []model.NodeID) {
	cluster, voters = n.clusterID(), n.voters()
	if n.joins && cluster == "" {
		// The leader's snapshot may be older than the cluster id. Its voters would make this node look like a founder.
		voters = nil
	}
	return cluster, voters
}

// Hello returns what this node says about itself in a handshake.
func (n *Node) Hello() peer.Hello {
	cluster, voters := n.knownCluster()
	applied, term := n.quorum.LastApplied()
	configured := n.o.ClusterID
	if cluster != "" {
		configured = ""
	}
	return peer.Hello{
		ClusterID: cluster, ConfiguredID: configured, Directory: n.o.Dir.ID(), Incarnation: n.o.Incarnation, Voters: voters,
		Logged: n.logged(), Address: n.o.Address(), State: n.state(), Applied: applied, AppliedTerm: term,
		Era: uint32(quorum.EraOf(n.quorum.Applied().Index)), // last, so that it is as new as the rest
	}
}

// CheckPeer decides whether another node may talk to this one. It is peer.Options.CheckPeer.
func (n *Node) CheckPeer(h peer.Hello) *peer.Rejection {
	i := n.identity()
	v := localView{
		node: n.o.Node, cluster: i.ClusterID, confirmed: n.quorum.Image().ClusterID != "", voters: i.Voters, brokers: i.Image.Brokers,
		liveness: func(node model.NodeID) liveness { return n.duplicates.liveness(node, n.ping) },
	}
	_, v.term = n.quorum.LastApplied()
	if r := checkEra(i.Image, h, v.confirmed); r != nil {
		return r
	}
	if r := cmp.Or(n.giveWay(i, h), i.Check(h, v.confirmed)); r != nil {
		return r
	}
	n.learnAddress(h)
	if h.Purpose == peer.PurposeCheck {
		return n.answerCheck(h, v.term)
	}
	if n.o.AutoJoin {
		v.demote = n.demoteLater
	}
	r := v.check(h)
	if r == nil && (h.ClusterID == "" || n.quorum.Leader() == n.o.Node) { // it may apply a snapshot before MayHear gets its answer
		n.followed.Store(true)
	}
	return r
}

// localView is what this node knows about its cluster from its own disk. It decides which nodes may connect, from
// the first moment on, when it may lack the cluster's latest decisions.
type localView struct {
	node      model.NodeID
	cluster   string // "": not known yet
	confirmed bool   // this node has heard from a majority of the voters
	voters    []model.NodeID
	brokers   meta.Brokers
	term      uint64 // of the last applied entry
	// liveness reports whether an unfenced voter is alive; nil counts as dead.
	liveness func(model.NodeID) liveness
	// demote, if not nil, has the quorum demote a voter that has lost its data.
	demote func(*meta.Broker)
}

// check returns nil if the node may talk to this one. A rejection is final only if this node has heard from a
// majority since its start. Until then this node may be the one that is wrong.
//
// Identity.Check has passed. So a node with a cluster id is, or was, a member. It is accepted: it may know newer members
// than we do, and a removed member does no harm (quorum.Machine.ChangeMembers). The exceptions are a node whose log is
// older than one that it has had, until it has withdrawn from the quorum (rejectOutdated), and one that a recovery has left out (checkEra).
//
// A node without a cluster id is new, or has lost its data. A new node joins, or founds a cluster with the voters
// that both nodes were given. A voter that has lost its data is rejected: it has forgotten its vote and the
// metadata that it acknowledged, and could complete a majority that does not know what was committed. A voter that
// has never registered has nothing to forget.
func (v localView) check(h peer.Hello) *peer.Rejection {
	reject := func(format string, args ...any) *peer.Rejection {
		return &peer.Rejection{Final: v.confirmed, Reason: fmt.Sprintf(format, args...)}
	}
	joins, founds := h.ClusterID == "" && len(h.Voters) == 0, h.ClusterID == "" && len(h.Voters) > 0
	before := v.brokers.ByID(h.Node)
	emptied := slices.Contains(v.voters, h.Node) && before != nil && before.Directory != h.Directory
	switch {
	case h.Node == v.node:
		return reject("node %d is here already: give each node a --node-id of its own", h.Node)
	case emptied && (joins || founds):
		return v.rejectEmptyVoter(h.Node, before)
	case founds && v.cluster != "" && !slices.Equal(h.Voters, v.voters):
		return reject("this is cluster %s, whose voters are %v, and node %d was to begin one with the voters %v: "+
			"start it without --bootstrap to have it join, or correct --node-id and --peers",
			v.cluster, v.voters, h.Node, h.Voters)
	case v.cluster == "" && len(v.voters) > 0 && len(h.Voters) > 0 && !slices.Equal(h.Voters, v.voters):
		return reject("the nodes %v begin a cluster, and node %d was given %v: correct --node-id or --peers", v.voters, h.Node, h.Voters)
	}
	return rejectOutdated(h, before, v.term)
}

// rejectEmptyVoter rejects a voter that has lost its data. If the real voter still answers, the connecting node is
// another one that uses its id by mistake.
func (v localView) rejectEmptyVoter(node model.NodeID, registered *meta.Broker) *peer.Rejection {
	r := &peer.Rejection{Final: v.confirmed, Reason: membership.EmptyVoterReason(node)}
	if v.demote != nil {
		v.demote(registered)
		r.Final, r.Reason = false, fmt.Sprintf("node %d has lost its data, and can join once the other voters have removed its vote", node)
	}
	if registered.Fenced || v.liveness == nil {
		return r
	}
	switch v.liveness(node) {
	case alive:
		r.Reason = fmt.Sprintf("this is cluster %s, whose node %d is there, at %s, with its data: correct --peers, "+
			"if they name nodes of another cluster by mistake, or else give this node a --node-id of its own",
			v.cluster, node, registered.ClusterAddress)
	case livenessUnknown:
		r.Final, r.Reason = false, fmt.Sprintf("node %d comes with an empty data directory, "+
			"and the cluster is still checking whether the registered node is gone", node)
	case dead:
	}
	return r
}
