package broker

import (
	"context"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/cluster/bootstrap"
	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/node/api"
)

// cluster is the part of a node's start and stop that depends on other nodes. It is implemented by clustered, for
// a node with a cluster port, and by standalone. The methods are in the order in which they are called.
type cluster interface {
	// quorumOptions and partitionOptions add what these components need to reach other nodes. Without that they
	// run standalone.
	quorumOptions(o *quorum.Options)
	// newMember makes the Member, which registers the node, and the Router, which takes commands
	// to the controller.
	newMember() (*membership.Router, *membership.Member)
	// checkMetadata refuses metadata that does not fit the configuration. Nothing runs yet.
	checkMetadata() error
	partitionOptions(o *partition.Options)
	// relayNetwork returns the connections to the other nodes; nil on a standalone node.
	relayNetwork() relay.Network
	// join returns once the node has registered, and has applied that.
	join(ctx context.Context, running *stages) error
	// serve returns once the node may serve clients.
	serve(ctx context.Context, running *stages) error
	// applied is called with new metadata after the partitions have applied it.
	applied(delta meta.Delta, image *meta.Image)
	// stuckNodes returns the nodes that are fenced because their disks hang, or they apply no metadata. Only the active controller
	// knows them.
	stuckNodes() (hung, stale []int32)
	// cutOff reports whether this node is the active controller, and hears no broker.
	cutOff() bool
	// handOver moves leadership to other nodes, and waits for that for a limited time.
	handOver()
	// close releases what no stage owns.
	close()
	api.Others
}

// standalone is the cluster of a single node. It has no cluster port, needs nobody's permission to serve, and
// never hands leadership over.
type standalone struct{ *Broker }

func (standalone) partitionOptions(*partition.Options) {}
func (standalone) relayNetwork() relay.Network         { return nil }
func (standalone) applied(meta.Delta, *meta.Image)     {}
func (standalone) ControllerSilent() bool              { return false }
func (standalone) cutOff() bool                        { return false }
func (standalone) stuckNodes() (hung, stale []int32)   { return nil, nil }
func (standalone) handOver()                           {}
func (standalone) close()                              {}
func (standalone) Suspected(model.NodeID) bool         { return false }
func (standalone) CheckPresence(model.NodeID)          {}
func (standalone) OutOfTouch() bool                    { return false }

func (b standalone) quorumOptions(o *quorum.Options) { o.Join = b.adoption != nil }

func (b standalone) newMember() (*membership.Router, *membership.Member) {
	router := membership.NewRouter(b.quorum, nil, func(context.Context, any) error { return nil }, b.logger)
	return router, membership.New(membership.Options{
		Node: b.config.NodeID, Quorum: b.quorum, Router: router, Partitions: partitionLookup{b.Broker}, Logger: b.logger,
	})
}

// checkMetadata refuses the metadata of a cluster with other voters: without them there is no majority.
func (b standalone) checkMetadata() error {
	if b.hasMembers() {
		if joined, refusal := b.config.Joined(); refusal != nil {
			return fmt.Errorf("other brokers have joined this node: %w", refusal)
		} else if joined != nil {
			return &JoinedError{joined}
		}
	}
	voters := b.quorum.Members().Voters
	if slices.Equal(voters, []model.NodeID{b.config.NodeID}) || len(voters) == 0 && b.adoption != nil {
		return nil
	}
	slices.Sort(voters)
	return fmt.Errorf("data directory %s belongs to a cluster of the nodes %v: start it with raft-cluster and its --peers, "+
		"or write them in peers", b.dir.Path, voters)
}

func (b standalone) join(ctx context.Context, _ *stages) error {
	if b.adoption != nil {
		return b.joinAdopted(ctx)
	}
	return b.member.Register(ctx, b.registration())
}

func (b standalone) serve(ctx context.Context, running *stages) error {
	b.awaitBrokers(ctx, running)
	return b.leadLostPartitions(ctx)
}

// newRelay is called once the partitions are built.
func (b *Broker) newRelay() *relay.Relay {
	return &relay.Relay{
		Node: b.config.NodeID, Image: b.quorum.Image, AwaitImage: b.quorum.Await, Newest: b.router.Newest,
		Partitions: b.partitions, Network: b.cluster.relayNetwork(),
	}
}

// chooseConfig checks the configuration against the data directory, before anything is written.
func (b *Broker) chooseConfig() error {
	if err := b.openAdoption(); err != nil {
		return err
	}
	if b.config.IfAlone != nil {
		standalone, err := bootstrap.IsStandalone(b.fs, b.config.DataDir, b.config.NodeID)
		if err != nil {
			return err
		}
		if standalone {
			return b.config.IfAlone
		}
	}
	if err := b.config.Refused(); err != nil {
		return err
	}
	return b.checkMigration()
}
