package bootstrap

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Options configure a Node.
type Options struct {
	Node        model.NodeID
	Incarnation model.Incarnation
	// Peers are the configured cluster ports of other nodes: all voters of a new cluster, or any nodes of an
	// existing one.
	Peers map[model.NodeID]string
	// Bootstrap founds a cluster of this node and its peers if the data directory is empty.
	Bootstrap bool
	// Agreement founds one once all peers report an empty data directory and the same voters.
	Agreement bool
	// Exists is set if a node of this node's cluster has called already, so that an empty data directory founds none.
	Exists bool
	// Adopted is set if the data directory was Kafka's. The caller then gives the quorum its initial metadata before
	// Register, and this package founds nothing.
	Adopted bool
	// AutoJoin is set if Node.AutoJoin runs.
	AutoJoin bool
	// ClusterID is the id of the only cluster that a new node founds or joins. With "" it joins any, or chooses a random id.
	ClusterID string
	Syntax    Syntax

	FS  vfs.FS
	Dir *datadir.Directory
	// TLS and Dial are as in peer.Options.
	TLS  *peer.TLS
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// Store returns the node's object store, or nil. It is not called before the network runs.
	Store func() objstore.Store
	// Address returns the advertised address of this node's cluster port. Open does not call it.
	Address func() string
	// Registration returns this node's registration. It is not called before Attach.
	Registration func() controller.RegisterBroker
	// Stopping ends when the node begins to stop.
	Stopping context.Context
	// Fail stops the node. It must not block.
	Fail   func(error)
	Logger *slog.Logger
}

// Syntax is how the operator has configured this node, so that advice names the settings in use.
type Syntax struct {
	// Flags means that the node was started by the raft-cluster command, and not with a file of settings.
	Flags bool
	// Peers is the flag or setting that gives the peers, such as "--peers".
	Peers string
	// QuorumVoters means that the peers come from controller.quorum.voters.
	QuorumVoters bool
	// OneVoter means that the only peer is the only voter, which may be running as a standalone node.
	OneVoter bool
}

func (s Syntax) bootstrap() string {
	if s.Flags {
		return "--bootstrap"
	}
	return "bootstrap=true"
}

// recoverAdvice says how to run the recovery on this node.
func (s Syntax) recoverAdvice() string {
	const advice = "stop this node, leave the others running, and repeat this node's command with `recover` "
	if s.Flags {
		return advice + "in place of `raft-cluster`"
	}
	return advice + "added"
}

// Node is this node's side of founding and joining a cluster. After Attach its methods may be called concurrently.
type Node struct {
	o       Options
	logger  *slog.Logger
	quorum  *quorum.Quorum
	network *peer.Network
	joins   bool // the node must ask for admission: it has no metadata and does not bootstrap, or a crash interrupted its join
	// resumesJoin is set if the node has been in a quorum with others, and stopped before it learned the cluster id. The voters in its
	// snapshot may be long outdated, so it must not pass for their founder.
	resumesJoin bool

	// learned are the addresses from the last join response, or from learnAddress; the map is immutable. A joining node needs them: it
	// has to answer the leader before it gets the metadata with the leader's address.
	learned    atomic.Pointer[map[model.NodeID]string]
	blockers   atomic.Pointer[blockers] // of the last attempt to found a cluster by agreement
	rejections rejections
	duplicates duplicateIDs
	emptied    chan *meta.Broker // capacity 1: a voter for AutoJoin to demote

	ranBefore     bool   // an earlier run on this directory has applied its registration
	loggedAtStart uint64 // Hello.Logged before the quorum ran
	registered    atomic.Bool
	exists        atomic.Bool // this node has no data, and a node of its cluster has called: see giveWay
	followed      atomic.Bool // another node may have got metadata from a leader of this run
	gaveWay       atomic.Bool // this node has withdrawn as an only voter
	halted        atomic.Bool // the node stops, and takes no part in the quorum: it is left out, or has met an obsolete node
	obsolete      sync.Map    // the peer.ObsoleteErrors that were logged
	contacts      contacts
	start         wholeStart
	storedEra     atomic.Uint32 // the object store has the notice of this era, or of a later one
	copies        membership.Copies
	unreached     atomic.Pointer[[]model.NodeID] // by the last round of fetchCopy
}

// Register founds or joins a cluster if necessary, and returns once member has registered the node. The network
// and the quorum must be running.
func (n *Node) Register(ctx context.Context, member *membership.Member) error {
	if n.isOnlyVoter() && !n.MayHear(n.o.Node) && (n.halted.Load() || n.o.Stopping.Err() != nil) { // its quorum needs no messages
		<-ctx.Done() // the node stops
		return ctx.Err()
	}
	// The others dial less often the longer they have failed to reach this node.
	for node := range n.Others() {
		n.network.Send(node, membership.KindStarted, nil)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	admitted := make(chan struct{})
	go n.join(ctx, admitted)
	go n.found(ctx)
	go n.electSelf(ctx)
	if err := member.Register(ctx, n.o.Registration()); err != nil {
		return explainUnmigrated(err)
	}
	if n.joins && !slices.Contains(n.voters(), n.o.Node) { // see awaitsAdmission; no request removes a voter
		select {
		case <-admitted:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	n.registered.Store(true)
	return n.checkCaughtUp()
}

// MaybeCampaign starts an election if there is no leader and this node is the voter with the lowest id. It is
// called when another voter comes up, so that a starting cluster need not wait for an election timeout. Voters that
// have a leader refuse their vote. An only voter is left to electSelf.
func (n *Node) MaybeCampaign() error {
	voters := n.voters()
	if n.quorum.Leader() != model.NoNode || len(voters) < 2 || voters[0] != n.o.Node {
		return nil
	}
	return n.quorum.Campaign(n.o.Stopping)
}

// InitialVoters returns the configured voters of a new cluster, sorted: this node and its peers.
func (n *Node) InitialVoters() []model.NodeID {
	all := append(slices.Collect(maps.Keys(n.o.Peers)), n.o.Node)
	slices.Sort(all)
	return all
}

// voters returns the quorum's current voters, sorted. A node without metadata has none.
func (n *Node) voters() []model.NodeID {
	return slices.Sorted(slices.Values(n.quorum.Members().Voters))
}

// clusterID returns the id of this node's cluster, or "" if it has none yet. The data directory gets the id a
// moment after the metadata.
func (n *Node) clusterID() string { return cmp.Or(n.o.Dir.ClusterID(), n.quorum.Applied().ClusterID) }
