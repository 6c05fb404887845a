package membership

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// leavingInterval is how often a leaving broker asks whether it may stop. Its partitions
	// can be without a leader for part of this time.
	leavingInterval = 10 * time.Millisecond
	// waitingLogInterval is how often a start that waits for other nodes logs that.
	waitingLogInterval = 2 * time.Second
)

// Options configure a Member.
type Options struct {
	Node model.NodeID
	// Heartbeat is the interval between heartbeats. Session is how long the controller waits for one before it
	// fences the broker.
	Heartbeat, Session time.Duration
	Quorum             *quorum.Quorum
	// Others returns the other nodes that this one knows of.
	Others     func() iter.Seq[model.NodeID]
	Router     *Router
	Network    Network
	Controller *ActiveController
	Partitions Partitions
	// Disks are reported in heartbeats. It may be nil.
	Disks Disks
	// Fitness returns the node's report for heartbeats, except for what Disks and Streams tell. It and Streams may both be nil.
	Fitness func() controller.Fitness
	Streams Streams
	// Waiting is called repeatedly while a start waits for other nodes. It may be nil.
	Waiting func()
	// Lapsed is called when the lease and all backing have expired, and the grace period is over.
	Lapsed func()
	Logger *slog.Logger
}

// Member is this broker's side of cluster membership: its registration, heartbeats, lease and backing. It implements
// partition.Controller and partition.Lease.
type Member struct {
	o         Options
	answers   electionAnswers
	proposals isrProposals
	beatNow   chan struct{}      // capacity 1: send a heartbeat now
	beatAfter chan time.Duration // capacity 1: the delay before the next heartbeat
	unfenced  chan struct{}      // closed when the controller has let the broker serve
	mayStop   chan struct{}      // closed when the controller allows the shutdown
	revoked   chan struct{}      // capacity 1: the lease has ended early, because the node is stuck
	judged    chan struct{}      // capacity 1: the verdict has changed
	overdue   *time.Timer        // fires when the controller's answer is overdue
	inTime    chan struct{}      // capacity 1: an answer has come in time
	peers     peerCheck
	checking  atomic.Bool // checkRegistration is in progress
	events    eventLogger // used only by the goroutine that applies metadata

	mu struct {
		sync.Mutex
		lease     replica.Lease
		backing   replica.Backing
		renewed   chan struct{}     // closed when the lease or a backing is renewed
		heard     time.Time         // when the heartbeat was sent that last renewed the lease
		epoch     model.BrokerEpoch // 0: not registered yet
		serves    bool              // the image says that the broker is not fenced
		leaving   bool
		answered  time.Time // send time of the newest answered heartbeat, or else the time of registration
		unfenced  bool
		mayStop   bool
		yielding  bool               // HeartbeatAnswer.Yield
		verdict   controller.Verdict // HeartbeatAnswer.Verdict
		mustApply uint64             // HeartbeatAnswer.MustApply
		guess     model.NodeID       // the addressee of heartbeats while the disk hangs
		hung      bool               // the broker was fenced because it was stuck, and still is fenced
	}
}

// New returns a Member that has not registered.
func New(o Options) *Member {
	m := &Member{
		o: o, beatNow: make(chan struct{}, 1), beatAfter: make(chan time.Duration, 1),
		unfenced: make(chan struct{}), mayStop: make(chan struct{}), revoked: make(chan struct{}, 1),
		judged: make(chan struct{}, 1), inTime: make(chan struct{}, 1), overdue: time.NewTimer(0),
		events: newEventLogger(o.Node, o.Logger, o.Partitions),
	}
	m.peers.o, m.peers.changed, m.peers.wake = &m.o, m.heartbeatNow, make(chan struct{}, 1)
	m.answers.wake, m.answers.mu.asker = make(chan struct{}, 1), model.NoNode
	m.proposals.wake, m.proposals.mu.changes = make(chan struct{}, 1), make(map[partitionKey]controller.ISRChange)
	m.overdue.Stop() // until the first answer
	m.answers.promised.Promises = replica.NewPromises(o.Node, time.Now(), o.leaseLength())
	m.mu.lease, m.mu.backing = replica.NewLease(o.leaseLength()), replica.NewBacking(o.leaseLength())
	m.mu.renewed = make(chan struct{})
	return m
}

// signal wakes the goroutine that receives from c, which has capacity 1. It never blocks.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// ErrReplaced means that another process has registered with this node's id.
var ErrReplaced = errors.New("another process has registered as this node; give each node a --node-id (node.id) of its own")

// ErrRemoved means that the node was unregistered while it ran.
var ErrRemoved = errors.New("this node was unregistered from the cluster (kafka-cluster unregister): leave it stopped, " +
	"or restart it to join again")

// Register registers this incarnation with the controller. It returns once the registration is applied locally,
// with every partition open.
//
// It fills in Previous, the epoch of the registration that is replaced. At the first attempt the local image may
// be too old for that. The refusal returns only after this node has applied the metadata that caused it, so the
// second attempt has the right epoch.
func (m *Member) Register(ctx context.Context, command controller.RegisterBroker) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go m.reportWaiting(ctx)
	for {
		command.Previous = m.registered().Epoch
		_, err := m.o.Router.Submit(ctx, command)
		refused, ok := errors.AsType[*wire.Error](err)
		switch {
		case err == nil:
			return m.adoptRegistration(command.Incarnation)
		case ok && refused.Code == wire.CodeOf(kerr.DuplicateBrokerRegistration) && m.registered().Epoch != command.Previous:
		case ok, ctx.Err() != nil, errors.Is(err, quorum.ErrStopped):
			return err
		default:
			m.o.Logger.Debug("registration did not get through; it is sent again", "error", err)
			_ = retry.Sleep(ctx, routeRetryBackoff)
		}
	}
}

// reportWaiting calls Waiting until ctx ends.
func (m *Member) reportWaiting(ctx context.Context) {
	if m.o.Waiting == nil {
		return
	}
	ticker := time.NewTicker(waitingLogInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			m.o.Waiting()
		}
	}
}

// registered returns this node's newest registration in the image, or a zero Broker.
func (m *Member) registered() meta.Broker {
	if b := m.o.Quorum.Image().Brokers.ByID(m.o.Node); b != nil {
		return *b
	}
	return meta.Broker{}
}

// adoptRegistration takes the broker epoch from the image, unless another incarnation has registered since.
func (m *Member) adoptRegistration(own model.Incarnation) error {
	b := m.registered()
	if b.Incarnation != own {
		return ErrReplaced
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.epoch, m.mu.answered = b.Epoch, time.Now()
	return nil
}

// Run renews the lease and sends the partitions' messages to the controller until ctx ends.
// ErrReplaced and ErrRemoved are final.
func (m *Member) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return m.heartbeatLoop(ctx) })
	g.Go(func() error { m.watchLease(ctx); return nil })
	g.Go(func() error { m.keepBacking(ctx); return nil })
	if m.o.Fitness != nil {
		g.Go(func() error { m.peers.run(ctx); return nil })
	}
	g.Go(func() error {
		m.events.redundancy.run(ctx, m.o.Quorum.Image, func() int { return len(m.o.Quorum.Members().Voters) })
		return nil
	})
	g.Go(func() error { m.answerLoop(ctx); return nil })
	g.Go(func() error { m.proposals.run(ctx, m.submitProposals); return nil })
	return g.Wait()
}

// Applied is called, by one goroutine, with each image that this node has applied. If the image unfences the
// broker, the next heartbeat is sent at once.
func (m *Member) Applied(image *meta.Image) {
	m.events.apply(image, time.Now())
	signal(m.answers.wake) // the image may end the hold on an answer
	b := image.Brokers.ByID(m.o.Node)
	m.mu.Lock()
	serves := b != nil && !b.Fenced && b.Epoch == m.mu.epoch
	justUnfenced := serves && !m.mu.serves
	m.mu.serves = serves
	m.mu.Unlock()
	if justUnfenced {
		m.heartbeatNow()
	}
}

// Unfenced is closed when the controller has let this broker serve.
func (m *Member) Unfenced() <-chan struct{} { return m.unfenced }

// Leave performs the controlled shutdown: it moves leadership to other brokers where possible, and then has this
// broker fenced, so that no client is sent to it any more. It returns when that is done, or when ctx ends.
func (m *Member) Leave(ctx context.Context) error {
	m.mu.Lock()
	epoch := m.mu.epoch
	m.mu.leaving = true
	m.mu.Unlock()
	if epoch == 0 {
		return nil
	}
	ticker := time.NewTicker(leavingInterval)
	defer ticker.Stop()
	for {
		m.heartbeatNow()
		select {
		case <-m.mayStop:
			if _, err := m.o.Router.Submit(ctx, controller.FenceBroker{Node: m.o.Node, Epoch: epoch}); err != nil {
				return fmt.Errorf("leave the cluster's brokers: %w", err)
			}
			return nil
		case <-ticker.C:
		case <-ctx.Done():
			return fmt.Errorf("hand leadership over: %w", ctx.Err())
		}
	}
}
