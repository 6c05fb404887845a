package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/platform/errno"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// preflightTimeout bounds how long a node asks its peers before it founds a cluster. It does not wait for
	// peers whose port refuses connections.
	preflightTimeout = 3 * time.Second
	// preflightBackoff is the pause before asking a peer again that has not answered, or does not know its own
	// cluster yet.
	preflightBackoff = 50 * time.Millisecond
)

// IsStandalone reports whether a data directory belongs to a cluster whose only voter is node, and not by a recovery.
// It writes nothing.
func IsStandalone(fsys vfs.FS, dir string, node model.NodeID) (bool, error) {
	stored, err := quorum.InspectLog(fsys, dir)
	if _, damaged := errors.AsType[*quorum.CorruptError](err); damaged || err == nil && len(stored.Voters) == 0 {
		return quorum.HasSpare(fsys, dir), nil // if the node was not standalone, its peer has a copy
	}
	return err == nil && slices.Equal(stored.Voters, []model.NodeID{node}) && stored.Era == 0, err
}

// Open inspects the data directory and decides whether the node founds a cluster or joins one. An empty directory
// founds one only if the options ask for that. It is called before the metadata quorum is opened.
//
// A node that is about to found a cluster asks its peers first, and Open fails if they reject it. A cluster that
// an earlier start has founded is then discarded, provided that no other node has taken part in it.
func Open(ctx context.Context, o Options) (*Node, error) {
	n := &Node{o: o, logger: o.Logger, emptied: make(chan *meta.Broker, 1)}
	n.contacts.turn, n.contacts.latest = make(chan struct{}, 1), make(map[model.NodeID]time.Time)
	n.contacts.changed = make(chan struct{}, 1)
	n.learned.Store(new(map[model.NodeID]string))
	n.blockers.Store(&blockers{disagreeing: model.NoNode, inCluster: model.NoNode})
	empty, err := o.Dir.Empty()
	if err == nil {
		n.ranBefore, err = o.Dir.HasRegistered()
	}
	switch cluster := o.Dir.ClusterID(); {
	case err != nil:
		return nil, fmt.Errorf("look into %s: %w", o.Dir.Path, err)
	case cluster == "" && o.Adopted:
		n.joins = true
	case cluster == "":
		if o.Bootstrap && len(o.Peers) == 0 { // it has no peer to ask first, so it waits for calls as the voters of an agreement do
			n.o.Bootstrap, n.o.Agreement = false, true
		}
		n.joins = !n.o.Bootstrap
		n.exists.Store(o.Exists)
		return n, n.prepareDirectory(ctx, empty)
	}
	return n, nil
}

// Joins is quorum.Options.Join: a quorum without metadata waits to be admitted, instead of founding a cluster.
func (n *Node) Joins() bool { return n.joins }

// prepareDirectory does the work of Open for a data directory that has no cluster id yet.
func (n *Node) prepareDirectory(ctx context.Context, empty bool) error {
	o := &n.o
	stored, err := quorum.InspectLog(o.FS, o.Dir.Path)
	if err != nil {
		return err
	}
	n.resumesJoin = stored.Promised && !o.Bootstrap
	voters := stored.Voters
	if len(voters) == 0 && o.Bootstrap {
		voters = n.InitialVoters()
	}
	var rejected error
	if !stored.Promised && len(voters) > 0 && len(o.Peers) > 0 {
		rejected = n.preflight(ctx, voters)
	}
	waitedToJoin := !empty && len(stored.Voters) == 0
	if rejected != nil && len(stored.Voters) > 0 || waitedToJoin && o.Bootstrap {
		if rejected != nil {
			n.logger.Warn("This node has bootstrapped a cluster that no other node has joined; it is forgotten",
				"voters", stored.Voters, "reason", rejected)
			if err := o.Dir.RenewID(); err != nil {
				return err
			}
		}
		if err := quorum.RemoveLog(o.FS, o.Dir.Path); err != nil {
			return err
		}
		empty = true
	}
	switch {
	case o.Bootstrap:
		return rejected
	case empty && len(o.Peers) == 0 && !o.Agreement:
		return fmt.Errorf("data directory %s is empty: give %s to begin a cluster, %s that name a node of the cluster to join, "+
			"or the --data-dir that this node had before", o.Dir.Path, o.Syntax.bootstrap(), o.Syntax.Peers)
	}
	return nil
}

// preflight asks the peers whether they would accept this node as a founder with these voters. It returns the
// first final rejection.
func (n *Node) preflight(ctx context.Context, voters []model.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, preflightTimeout)
	defer cancel()
	voters = slices.Sorted(slices.Values(voters))
	network := peer.New(peer.Options{
		Node: n.o.Node, TLS: n.o.TLS, Dial: n.o.Dial, Logger: n.logger,
		Addresses: func(node model.NodeID) []string { return []string{n.o.Peers[node]} },
		Hello: func() peer.Hello {
			return peer.Hello{Directory: n.o.Dir.ID(), Incarnation: n.o.Incarnation, Voters: voters, ConfiguredID: n.o.ClusterID}
		},
	})
	running, stop := context.WithCancel(context.Background())
	var ended sync.WaitGroup
	ended.Go(func() { _ = network.Run(running) }) // it has no listener that could fail
	defer func() { stop(); ended.Wait() }()

	g, ctx := errgroup.WithContext(ctx)
	for node := range n.o.Peers {
		g.Go(func() error { return n.tryHandshake(ctx, network, node) })
	}
	return g.Wait()
}

// tryHandshake returns an error if a peer finally rejects this node. It returns nil if the peer accepts it, is
// down, or does not decide in time.
func (n *Node) tryHandshake(ctx context.Context, network *peer.Network, node model.NodeID) error {
	for {
		stream, err := network.OpenStream(ctx, node)
		if err == nil {
			stream.Close()
			return nil
		}
		if r, rejected := errors.AsType[*peer.Rejection](err); rejected && r.Final {
			return n.rejectedBy(node, r)
		}
		if obsolete, ok := errors.AsType[*peer.ObsoleteError](err); ok {
			return obsolete
		}
		if errno.Is(err, syscall.ECONNREFUSED) {
			return nil
		}
		if retry.Sleep(ctx, preflightBackoff) != nil {
			return nil //nolint:nilerr // the end of ctx is no failure
		}
	}
}

// Attach gives the node its quorum and its network, neither of which runs yet. It refuses a configuration that does
// not fit the voters in the metadata:
//
//   - A node that has begun to found a cluster with some voters does not found one with others.
//   - A standalone node does not become one of several by --peers. The peers would found a cluster without it,
//     unless they found one by agreement.
func (n *Node) Attach(q *quorum.Quorum, network *peer.Network) error {
	n.quorum, n.network = q, network
	o, voters := &n.o, n.voters()
	n.joins = (len(voters) == 0 || n.resumesJoin && n.clusterID() == "") && q.Withdrawn() == nil
	n.loggedAtStart = n.logged()
	standalone := slices.Equal(voters, []model.NodeID{o.Node}) && q.Applied().Brokers.Len() <= 1 && quorum.EraOf(q.Applied().Index) == 0
	switch {
	case !n.joins && n.clusterID() == "" && !slices.Equal(voters, n.InitialVoters()):
		return fmt.Errorf("%s and --node-id give the nodes %v, and data directory %s belongs to a cluster of the nodes %v: correct %s, "+
			"or choose another --data-dir", o.Syntax.Peers, n.InitialVoters(), o.Dir.Path, q.Members().Voters, o.Syntax.Peers)
	case standalone && !o.Agreement && len(o.Peers) > 0:
		return n.standaloneError()
	}
	return nil
}

func (n *Node) standaloneError() error {
	self := fmt.Sprintf("%d@%s", n.o.Node, n.o.Address())
	const join = "data directory %s belongs to a standalone node: to have it join a cluster, give it a new directory, and keep this one, " +
		"which has the only copy of its records; to have others join it, "
	if n.o.Syntax.Flags {
		return fmt.Errorf(join+"start it without --peers, and them without --bootstrap and with --peers %s", n.o.Dir.Path, self)
	}
	return fmt.Errorf(join+"write peers=%s here and there, and leave bootstrap out there", n.o.Dir.Path, self)
}
