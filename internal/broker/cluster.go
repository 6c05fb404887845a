package broker

import (
	"context"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/api"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/membership"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/quorum"
	"github.com/chronik/chronik/internal/relay"
)

// cluster is what a node does because of the other nodes of its cluster. A node that has others,
// or lets them in, is clustered; one by itself is alone. Methods are in the order of their calls.
type cluster interface {
	// quorumOptions, partitionOptions and transactionOptions add what these components need of
	// other nodes. Without that they take the node to be alone.
	quorumOptions(o *quorum.Options)
	// newMember makes the Member, which registers the node, and the Router, which takes commands
	// to the controller.
	newMember() (*membership.Router, *membership.Member)
	// inspect refuses metadata that does not fit the configuration. Nothing runs yet.
	inspect() error
	partitionOptions(o *partition.Options)
	// relayNetwork is the way to the other nodes; nil where there are none.
	relayNetwork() relay.Network
	transactionOptions(o *transaction.Options)
	// join returns once the node has registered, and has applied that.
	join(ctx context.Context, running *stages) error
	// serve returns once the node may serve clients.
	serve(ctx context.Context, running *stages) error
	// applied is told of new metadata that the partitions have applied.
	applied(delta meta.Delta, image *meta.Image)
	// handOver lets other nodes take over leadership, and waits for that for a while.
	handOver()
	// close ends what is not a stage.
	close()
	api.Others
}

// alone is the cluster of a node by itself. It has no port for others, serves without asking
// anybody, and leads for good.
type alone struct{ *Broker }

func (alone) quorumOptions(*quorum.Options)           {}
func (alone) partitionOptions(*partition.Options)     {}
func (alone) transactionOptions(*transaction.Options) {}
func (alone) relayNetwork() relay.Network             { return nil }
func (alone) serve(context.Context, *stages) error    { return nil }
func (alone) applied(meta.Delta, *meta.Image)         {}
func (alone) handOver()                               {}
func (alone) close()                                  {}
func (alone) Suspected(model.NodeID) bool             { return false }
func (alone) CheckPresence(model.NodeID)              {}
func (alone) OutOfTouch() bool                        { return false }

func (b alone) newMember() (*membership.Router, *membership.Member) {
	router := membership.NewRouter(b.quorum, nil, func(any) {}, b.logger)
	return router, membership.New(membership.Options{
		Node: b.config.NodeID, Quorum: b.quorum, Router: router, Partitions: partitionLookup{b.Broker}, Logger: b.logger,
	})
}

// inspect refuses the metadata of a cluster with other voters: without them there is no majority.
func (b alone) inspect() error {
	voters := b.quorum.Members().Voters
	if slices.Equal(voters, b.firstVoters()) {
		return nil
	}
	slices.Sort(voters)
	return fmt.Errorf("data directory %s is of a cluster of the nodes %v: start it with raft-cluster and its --peers, or write them in peers", b.dir.Path, voters)
}

func (b alone) join(ctx context.Context, _ *stages) error {
	return b.member.Register(ctx, b.registration())
}

// newRelay is called once the partitions are built.
func (b *Broker) newRelay() *relay.Relay {
	return &relay.Relay{
		Node: b.config.NodeID, Image: b.quorum.Image, AwaitImage: b.quorum.Await, Newest: b.router.Newest,
		Partitions: b.partitions, Network: b.cluster.relayNetwork(),
	}
}

// firstVoters are the nodes that begin a cluster, as configured.
func (b *Broker) firstVoters() []model.NodeID {
	all := []model.NodeID{b.config.NodeID}
	if b.config.Cluster != nil {
		for _, p := range b.config.Cluster.Peers {
			all = append(all, p.Node)
		}
	}
	slices.Sort(all)
	return all
}
