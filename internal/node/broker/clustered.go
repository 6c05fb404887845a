package broker

import (
	"cmp"
	"context"
	"errors"
	"net"
	"runtime"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/balancer"
	"github.com/chronik/chronik/internal/cluster/bootstrap"
	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/cluster/replication"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
)

// clustered is the cluster of a node with a cluster port.
type clustered struct {
	*Broker
	listener     net.Listener
	address      string // the advertised address of the cluster port
	bootstrap    *bootstrap.Node
	network      *peer.Network
	raft         *peer.Raft
	streams      *replication.Streams
	controller   *membership.ActiveController
	disconnected sync.Map // model.NodeID → when it was last found unreachable
	pinger       *membership.Pinger
}

const (
	// supervisorRetry is how long the active controller waits before it repeats an action that has had no effect.
	supervisorRetry = 500 * time.Millisecond
	// uncleanAfter is how long a partition waits for a clean election before
	// unclean.leader.election.enable allows an unclean one. Processes that were killed together
	// are back by then.
	uncleanAfter = 3 * time.Second
	// restartWait and recoveryWait bound how long an election after a crash waits for one more replica (controller.Timing).
	// A partition is to be served within 15 s of a majority's return, of which finding a controller takes up to four.
	restartWait  = 3 * time.Second
	recoveryWait = 10 * time.Second
)

// newClustered binds the cluster port and builds the components that use it.
func newClustered(ctx context.Context, b *Broker) (*clustered, error) {
	security, err := clusterTLS(b.config.Cluster, b.certificates)
	if err != nil {
		return nil, err
	}
	c := &clustered{Broker: b}
	if c.bootstrap, err = bootstrap.Open(ctx, c.bootstrapOptions(security)); err != nil {
		return nil, err
	}
	if c.listener, err = bindCluster(ctx, b.config.Cluster, b.listen.orTCP(net.ListenConfig{})); err != nil {
		return nil, err
	}
	c.address = clusterAddress(ctx, b.config.Cluster, c.listener, b.endpoints)
	c.network = peer.New(peer.Options{
		Node: b.config.NodeID, Listener: c.listener, Dial: b.dial,
		Addresses: c.bootstrap.Addresses, Hello: c.bootstrap.Hello, Registered: c.bootstrap.Registered, CheckPeer: c.bootstrap.CheckPeer,
		Obsolete: c.bootstrap.MetObsolete, TLS: security, ConnectionsMax: b.files.nodes(), Handler: peerHandler{c}, Logger: b.logger,
	})
	c.raft = peer.NewRaft(c.network, membership.KindRaft, membership.KindRaftPiece)
	c.streams = replication.New(replication.Options{
		Node: b.config.NodeID, Partitions: partitionLookup{b}, Logger: b.logger,
		Received: b.observability.replication.Received, Sent: b.countReplicated,
		ReceivedThrottled: b.observability.replication.ReceivedThrottled, SentThrottled: b.observability.replication.SentThrottled,
		Waiting: b.observability.replication.Waiting,
		Dial:    c.dialLeader, Shards: c.shards,
	})
	return c, nil
}

func (b *clustered) bootstrapOptions(security *peer.TLS) bootstrap.Options {
	c := b.config.Cluster
	peers := make(map[model.NodeID]string, len(c.Peers))
	for _, p := range c.Peers {
		peers[p.Node] = p.Address
	}
	return bootstrap.Options{
		Node: b.config.NodeID, Incarnation: b.incarnation, ClusterID: b.config.ClusterID,
		Peers: peers, Bootstrap: c.Bootstrap, Agreement: c.Agreement, Exists: c.Exists, AutoJoin: c.AutoJoin, Adopted: b.adoption != nil,
		Syntax: bootstrap.Syntax{
			Flags: c.Command, Peers: c.Option("peers"), QuorumVoters: c.PeersSetting != "peers", OneVoter: b.config.IfAlone != nil,
		},
		FS: b.fs, Dir: b.dir, TLS: security, Dial: b.dial, Store: b.ownStore,
		Address:      func() string { return b.address },
		Registration: b.registration, Stopping: b.stopping, Fail: b.failOrRestart, Logger: b.logger,
	}
}

// quorumOptions implements cluster.
func (b *clustered) quorumOptions(o *quorum.Options) {
	o.Voters, o.Join, o.Transport = b.bootstrap.InitialVoters(), b.bootstrap.Joins(), b.raft
	o.Repair, o.AwaitsCampaign = b.bootstrap.Repair(), true
	o.LeaderChanged = func() {
		b.member.LeaderChanged()
		b.bootstrap.MembersChanged()
	}
	o.Publish = func(delta meta.Delta, image *meta.Image) {
		if err := b.dirs.Joined(image.ClusterID); err != nil {
			b.fail(err)
			return
		}
		b.apply(delta, image)
	}
	o.Follow = func(delta meta.Delta, image *meta.Image) {
		b.controller.Apply(delta, image)
		if len(delta.Brokers) > 0 {
			b.bootstrap.MembersChanged()
		}
	}
	o.Lead = func(term uint64) {
		b.controller.Lead(term)
		b.mirrors.Lead(term)
	}
	o.Env = func() controller.Env {
		env := b.controllerEnv()
		env.Verdicts = b.controller.Verdicts()
		env.MovedFrom = b.bootstrap.MovedFrom()
		return env
	}
}

// newMember implements cluster.
func (b *clustered) newMember() (*membership.Router, *membership.Member) {
	c := b.config.Cluster
	b.pinger = membership.NewPinger(b.network, b.suspect)
	b.controller = membership.NewActiveController(membership.ActiveControllerOptions{
		Node: b.config.NodeID, Timing: controller.Timing{
			// No lease of an earlier controller outlasts this (quorum.Machine.Confirm).
			Session: c.Session, First: c.Session - c.Heartbeat*3/4, Retry: supervisorRetry, Unclean: uncleanAfter,
			Prefer: b.settings.In(new(meta.Image)).PreferAfter(), Restart: restartWait, Recovery: recoveryWait,
		},
		Quorum: b.quorum, Network: b.network, Elected: b.observability.elections.Observe, Unclean: b.observability.elections.Unclean,
		Settings: b.settings,
		Logger:   b.logger,
		Ask:      func(from model.NodeID, q controller.Question) { b.member.Ask(from, q) },
	})
	router := membership.NewRouter(b.quorum, b.network, b.controller.Decided, b.logger)
	return router, membership.New(membership.Options{
		Node: b.config.NodeID, Heartbeat: c.Heartbeat, Session: c.Session, Quorum: b.quorum,
		Others: b.bootstrap.Others, Waiting: b.reportWaiting, Lapsed: func() { b.partitions.LeaseLost() },
		Router: router, Network: b.network, Controller: b.controller, Partitions: partitionLookup{b.Broker}, Logger: b.logger,
		Disks: b.diskWatch, Fitness: b.fitness, Streams: b.streams,
	})
}

// checkMetadata implements cluster. It also sets aside the replicas that an earlier run has found damaged.
func (b *clustered) checkMetadata() error {
	if err := b.bootstrap.Attach(b.quorum, b.network); err != nil {
		return err
	}
	dropped, err := b.dirs.SetDamagedAside()
	if len(dropped) > 0 {
		b.logger.Warn("Set damaged replicas aside; they are replicated again from their leaders", "partitions", dropped)
	}
	return err
}

// partitionOptions implements cluster.
func (b *clustered) partitionOptions(o *partition.Options) {
	o.Peers, o.Controller, o.Lease = b.streams, b.member, b.member
}

// relayNetwork implements cluster.
func (b *clustered) relayNetwork() relay.Network { return b.network }

// join implements cluster: it connects to the other nodes, and founds or joins their cluster if necessary.
func (b *clustered) join(ctx context.Context, running *stages) error {
	select {
	case <-b.quorum.Recovered(): // handshakes are checked against the recovered metadata
	case <-ctx.Done():
		return ctx.Err()
	}
	running.start("network", b.network.Run)
	running.start("raft", func(ctx context.Context) error { return b.raft.Run(ctx, b.quorum) })
	running.start("replication", b.streams.Run)
	running.start("recovery watch", b.bootstrap.WatchForRecovery)
	if b.adoption != nil {
		return b.joinAdopted(ctx)
	}
	return b.bootstrap.Register(ctx, b.member)
}

// registration starts fenced: the controller unfences the broker after its first heartbeat.
func (b *clustered) registration() controller.RegisterBroker {
	r := b.Broker.registration()
	r.Fenced, r.ClusterAddress = true, b.address
	// A node that has been a broker keeps its endpoints and its partitions, and serve refuses the role.
	if was := b.quorum.Applied().Brokers.ByID(r.Node); b.config.Cluster.ControllerOnly && (was == nil || was.ControllerOnly()) {
		r.Endpoints = nil
	}
	return r
}

// errBrokerAsController refuses the role of a dedicated controller to a node that clients know as a broker.
var errBrokerAsController = errors.New("process.roles is controller, but this node has been a broker, and may have replicas: " +
	"write process.roles=broker,controller. " +
	"To make it a controller, then empty it with chronik node drain ID, and start it with only the controller listener")

// serve implements cluster: it returns once the controller lets the node serve.
func (b *clustered) serve(ctx context.Context, running *stages) error {
	if b.config.Cluster.ControllerOnly && len(b.registration().Endpoints) > 0 {
		return errBrokerAsController
	}
	running.start("member", b.member.Run)
	running.start("producer-room", b.reportProducerRoom)
	running.start("elect after copy", func(ctx context.Context) error { return b.bootstrap.ElectAfterCopy(ctx, b.router) })
	if b.config.Cluster.AutoJoin {
		running.start("auto-join", func(ctx context.Context) error { return b.bootstrap.AutoJoin(ctx, b.router) })
	}
	select {
	case <-b.member.Unfenced():
	case <-ctx.Done():
		return ctx.Err()
	}
	// The controller's answer can arrive before the image that clients are shown, in which this node would still be down.
	if _, err := b.quorum.Await(ctx, b.isUnfencedIn); err != nil {
		return err
	}
	running.start("balancer", b.balance)
	return nil
}

func (b *clustered) balance(ctx context.Context) error {
	return balancer.Run(ctx, balancer.Options{
		Node: b.config.NodeID, Settings: b.settings, Quorum: b.quorum, Network: b.network,
		Verdicts: b.controller.Verdicts, Report: b.loadReport, Throttle: b.streams.Pace, Logger: b.logger,
	})
}

func (b *clustered) isUnfencedIn(image *meta.Image) bool {
	self := image.Brokers.ByID(b.config.NodeID)
	return self != nil && self.Incarnation == b.incarnation && !self.Fenced
}

// applied implements cluster.
func (b *clustered) applied(delta meta.Delta, image *meta.Image) { b.streams.Apply(delta, image) }

// close implements cluster.
func (b *clustered) close() {
	if b.controller != nil {
		b.controller.Lead(0) // stops its timer
	}
	_ = b.listener.Close() // closed by the network, if that has run
}

// partitionLookup finds the partitions that this node holds. Components that are built before
// the partitions use it.
type partitionLookup struct{ b *Broker }

// Find implements membership.Partitions and replication.Partitions.
func (l partitionLookup) Find(topic model.TopicID, number model.Partition) *partition.Partition {
	return l.b.partitions.Find(topic, number)
}

// All implements replication.Partitions.
func (l partitionLookup) All() func(yield func(*partition.Partition) bool) {
	return l.b.partitions.All()
}

// stream adapts a peer.Stream to replication.Stream.
type stream struct{ *peer.Stream }

// shards returns how many streams this node opens to each leader. They take at most an eighth of the connections between nodes.
func (b *clustered) shards() int {
	cores := min(cmp.Or(b.givenCores, runtime.GOMAXPROCS(0)), b.files.nodes()/4)
	return min(replication.ShardsFor(cores, b.Image().Brokers.WithoutControllers().Len()), peer.ShardsMax)
}

func (b *clustered) dialLeader(ctx context.Context, to model.NodeID, shard replication.Shard) (replication.Stream, error) {
	s, err := b.network.OpenShard(ctx, to, peer.Shard{Index: uint8(shard.Index), Count: uint8(shard.Count)})
	if err != nil {
		return nil, err
	}
	return stream{s}, nil
}

// Shard implements replication.Stream.
func (s stream) Shard() replication.Shard {
	shard := s.Peer().Shard
	return replication.Shard{Index: int(shard.Index), Count: max(int(shard.Count), 1)}
}

// Write implements replication.Stream.
func (s stream) Write(frame []byte) error { return s.Stream.Write(frame) }
