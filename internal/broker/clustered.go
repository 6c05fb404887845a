package broker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/controller"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/membership"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/peer"
	"github.com/chronik/chronik/internal/quorum"
	"github.com/chronik/chronik/internal/relay"
	"github.com/chronik/chronik/internal/replication"
)

// clustered is the cluster of a node that has others beside it, or lets them in.
type clustered struct {
	*Broker
	listener   net.Listener
	network    *peer.Network
	joins      bool   // there is no metadata here yet: it waits to be let into a cluster
	address    string // of the cluster port, as other nodes are told
	learned    learnedAddresses
	founding   founding
	rejections rejections
	raft       *peer.Raft
	streams    *replication.Streams
	office     *membership.Office
	suspects   suspects
	namesakes  namesakes
	presence   *membership.Presence
}

const (
	// supervisorRetry is when the active controller repeats what has had no effect.
	supervisorRetry = 500 * time.Millisecond
	// uncleanAfter is how long a partition waits for a clean election before
	// unclean.leader.election.enable allows an unclean one. Processes that were killed together
	// are back by then.
	uncleanAfter = 3 * time.Second
	// farewell is how long connected clients are still answered after leadership was handed
	// over. They are told the new leader, and go there at once. A client whose connection just
	// ends waits before it looks for the leader.
	farewell = 500 * time.Millisecond
	// handOverMax bounds how long a stop waits for others to take over.
	handOverMax = 3 * time.Second
	// lookForMajorityEvery is longer than a normal stop takes, in which others take over.
	lookForMajorityEvery = 200 * time.Millisecond
)

// newClustered binds the cluster port and makes what speaks over it.
func newClustered(ctx context.Context, b *Broker) (*clustered, error) {
	secrets, err := clusterTLS(b.config.Cluster.TLS, b.logger)
	if err != nil {
		return nil, err
	}
	c := &clustered{Broker: b}
	if c.joins, err = c.checkBegin(ctx, secrets); err != nil {
		return nil, err
	}
	if c.listener, err = bindCluster(ctx, b.config.Cluster); err != nil {
		return nil, err
	}
	c.address = clusterAddress(b.config.Cluster, c.listener, b.endpoints)
	c.network = peer.New(peer.Options{
		Node: b.config.NodeID, Listener: c.listener, Addresses: c.addresses, Hello: c.hello, Judge: c.judge,
		TLS: secrets, ConnectionsMax: b.files.nodes(), Handler: peerHandler{c}, Logger: b.logger,
	})
	c.raft = peer.NewRaft(c.network, membership.KindRaft, membership.KindRaftPiece)
	c.streams = replication.New(replication.Options{
		Node: b.config.NodeID, Partitions: partitionLookup{b}, Logger: b.logger,
		Received: b.observability.replication.Received, Sent: b.observability.replication.Sent,
		ReceivedThrottled: b.observability.replication.ReceivedThrottled, SentThrottled: b.observability.replication.SentThrottled,
		Waiting: b.observability.replication.Waiting,
		Dial: func(ctx context.Context, to model.NodeID) (replication.Stream, error) {
			s, err := c.network.OpenStream(ctx, to)
			if err != nil {
				return nil, err
			}
			return stream{s}, nil
		},
	})
	return c, nil
}

// quorumOptions implements cluster.
func (b *clustered) quorumOptions(o *quorum.Options) {
	o.Voters, o.Join, o.Transport = b.firstVoters(), b.joins, b.raft
	o.LeaderChanged = func() { b.member.LeaderChanged() }
	o.Publish = func(delta meta.Delta, image *meta.Image) {
		if err := b.dirs.Joined(image.ClusterID); err != nil {
			b.fail(err)
			return
		}
		b.apply(delta, image)
	}
	o.Follow = func(delta meta.Delta, image *meta.Image) { b.office.Apply(delta, image) }
	o.Lead = func(term uint64) { b.office.Lead(term) }
	o.Env = func() controller.Env {
		env := b.controllerEnv()
		env.Heard = b.office.Supports
		return env
	}
}

// newMember implements cluster.
func (b *clustered) newMember() (*membership.Router, *membership.Member) {
	c := b.config.Cluster
	b.presence = membership.NewPresence(b.network, b.suspects.add)
	b.office = membership.NewOffice(membership.OfficeOptions{
		Node: b.config.NodeID, Timing: controller.Timing{
			// No lease of an earlier controller outlasts this (quorum.Machine.Confirm).
			Session: c.Session, First: c.Session - c.Heartbeat*3/4, Retry: supervisorRetry, Prefer: c.PreferAfter, Unclean: uncleanAfter,
		},
		Quorum: b.quorum, Network: b.network, Elected: b.observability.elections.Observe, Unclean: b.observability.elections.Unclean, UncleanByDefault: c.UncleanElections,
		Logger: b.logger,
		Ask:    func(from model.NodeID, q controller.Question) { b.member.Ask(from, q) },
	})
	router := membership.NewRouter(b.quorum, b.network, b.office.Decided, b.logger)
	return router, membership.New(membership.Options{
		Node: b.config.NodeID, Heartbeat: c.Heartbeat, Session: c.Session, Quorum: b.quorum,
		Others: b.others, Waiting: b.awaited, Lapsed: func() { b.partitions.Lapsed() },
		Router: router, Network: b.network, Office: b.office, Partitions: partitionLookup{b.Broker}, Logger: b.logger,
	})
}

// inspect implements cluster. It also sets copies aside that an earlier run has found damaged.
func (b *clustered) inspect() error {
	b.joins = len(b.quorum.Members().Voters) == 0
	if err := b.checkVoters(); err != nil {
		return err
	}
	dropped, err := b.dirs.DropCondemned()
	if len(dropped) > 0 {
		b.logger.Warn("Set damaged copies aside; they are copied anew from their leaders", "partitions", dropped)
	}
	return err
}

// partitionOptions implements cluster.
func (b *clustered) partitionOptions(o *partition.Options) {
	o.Peers, o.Controller, o.Lease, o.Damaged = b.streams, b.member, b.member, b.giveUp
}

// relayNetwork implements cluster.
func (b *clustered) relayNetwork() relay.Network { return b.network }

// transactionOptions implements cluster.
func (b *clustered) transactionOptions(o *transaction.Options) { o.Network = b.network }

// giveUp stops the node because a copy is damaged that other nodes have too. They take over, and
// the next start copies it anew.
func (b *clustered) giveUp(name model.TopicPartition, why error) {
	if err := b.dir.Condemn(name.String()); err != nil {
		b.fail(errors.Join(err, why))
		return
	}
	b.fail(fmt.Errorf("the copy of %s here is damaged: %w; start the node again, which sets it aside and copies it from another node", name, why))
}

// join implements cluster: it connects to the others, and has them let the node in where it
// is not of their cluster yet.
func (b *clustered) join(ctx context.Context, running *stages) error {
	select {
	case <-b.quorum.Recovered(): // by which others are judged
	case <-ctx.Done():
		return ctx.Err()
	}
	running.start("network", b.network.Run)
	running.start("raft", func(ctx context.Context) error { return b.raft.Run(ctx, b.quorum) })
	running.start("replication", b.streams.Run)
	b.announce()
	seeking, found := context.WithCancel(ctx)
	defer found()
	go b.seek(seeking)
	go b.found(seeking)
	return b.member.Register(ctx, b.registration())
}

// registration is this run's: the controller has the node serve once it has heard of it.
func (b *clustered) registration() controller.RegisterBroker {
	r := b.Broker.registration()
	r.Fenced, r.ClusterAddress = true, b.address
	return r
}

// serve implements cluster: it returns once the controller lets the node serve.
func (b *clustered) serve(ctx context.Context, running *stages) error {
	running.start("member", b.member.Run)
	running.start("yield", b.yieldWhileFull)
	select {
	case <-b.member.Unfenced():
	case <-ctx.Done():
		return ctx.Err()
	}
	if b.config.Cluster.Balancer.Enable {
		running.start("balancer", (&balancing{b: b}).run)
	}
	return nil
}

// applied implements cluster.
func (b *clustered) applied(delta meta.Delta, image *meta.Image) { b.streams.Apply(delta, image) }

// close implements cluster.
func (b *clustered) close() {
	if b.office != nil {
		b.office.Lead(0) // no alarm outlives the node
	}
	_ = b.listener.Close() // closed by the network, if that has run
}

// announce tells the other nodes that this one is there: they try less often the
// longer they could not reach it.
func (b *clustered) announce() {
	for node := range b.others() {
		b.network.Send(node, membership.KindStarted, nil)
	}
}

// maybeCampaign has the first of the voters call an election if there is no leader. It is called
// when another voter comes up, so that a starting cluster need not wait for a timeout. Voters that
// have a leader refuse their vote.
func (b *clustered) maybeCampaign() error {
	voters := b.quorum.Members().Voters
	if b.quorum.Leader() != model.NoNode || len(voters) == 0 || slices.Min(voters) != b.config.NodeID {
		return nil
	}
	return b.quorum.Campaign(b.stopping)
}

// campaignAgain is when the first of the voters that are left calls an election again
// that it did not win: others may not have known yet that the leader is gone.
func campaignAgain() []time.Duration {
	return []time.Duration{20 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond, 200 * time.Millisecond}
}

// replaceLeader has another node lead the metadata quorum if the leader is gone. It is called when
// the leader's connection has ended; only a refused connection proves that the leader is gone.
func (b *clustered) replaceLeader(gone model.NodeID) {
	ctx, cancel := context.WithTimeout(b.stopping, time.Second)
	defer cancel()
	if !errors.Is(b.network.Probe(ctx, gone), peer.ErrRefused) || b.quorum.LeaderGone(ctx, gone) != nil {
		return
	}
	left := slices.DeleteFunc(slices.Clone(b.quorum.Members().Voters), func(n model.NodeID) bool { return n == gone })
	if len(left) == 0 || slices.Min(left) != b.config.NodeID {
		return
	}
	for _, wait := range campaignAgain() {
		if b.quorum.Campaign(ctx) != nil {
			return
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
		if leader := b.quorum.Leader(); leader != model.NoNode && leader != gone {
			return
		}
	}
}

// handOver implements cluster: it has other nodes lead what this one leads, the metadata quorum last.
func (b *clustered) handOver() {
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), handOverMax)
	defer cancel()
	ctx, alone := context.WithCancelCause(ctx)
	looked := make(chan struct{})
	go func() {
		defer close(looked)
		b.lookForMajority(ctx, alone)
	}()
	defer func() {
		alone(nil)
		<-looked
	}()
	err := b.member.Leave(ctx)
	switch {
	case err != nil && errors.Is(context.Cause(ctx), errNoMajority):
		b.logger.Info("Stopping without having handed over", "reason", errNoMajority)
		return
	case err != nil:
		b.logger.Warn("Stopping without having handed over: no controller has answered in time", "error", err)
		return
	}
	if ended := b.office.Ended(); ended != nil && len(b.quorum.Members().Voters) > 1 {
		if err := b.quorum.Yield(ctx); err == nil {
			select {
			case <-ended:
			case <-ctx.Done():
				b.logger.Info("No other voter has taken the metadata quorum over")
			}
		}
	}
	b.logger.Info("Handed leadership over", "took", time.Since(began).Round(time.Millisecond))
	if b.server.Stats().Connections > 0 {
		<-time.After(farewell)
	}
}

var errNoMajority = errors.New("most of the voters are stopped already, so that nobody can take over")

// lookForMajority ends a stopping node's wait for others once the rest has no majority. When all
// nodes are stopped together, the last ones would wait in vain.
func (b *clustered) lookForMajority(ctx context.Context, alone context.CancelCauseFunc) {
	look := time.NewTicker(lookForMajorityEvery)
	defer look.Stop()
	for {
		select {
		case <-look.C:
		case <-ctx.Done():
			return
		}
		voters := b.quorum.Members().Voters
		left := len(voters)
		for _, node := range voters {
			if node != b.config.NodeID && errors.Is(b.network.Probe(ctx, node), peer.ErrRefused) {
				left--
			}
		}
		if left <= len(voters)/2 {
			alone(errNoMajority)
			return
		}
	}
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

// stream is a peer.Stream of frames in one piece.
type stream struct{ *peer.Stream }

// Write implements replication.Stream.
func (s stream) Write(frame []byte) error { return s.Stream.Write(frame) }
