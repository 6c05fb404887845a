package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/api"
	"github.com/chronik/chronik/internal/audit"
	"github.com/chronik/chronik/internal/config"
	"github.com/chronik/chronik/internal/controller"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/datadir"
	"github.com/chronik/chronik/internal/doctor/host"
	"github.com/chronik/chronik/internal/membership"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/nodeinfo/timeline"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/quorum"
	"github.com/chronik/chronik/internal/relay"
	"github.com/chronik/chronik/internal/sasl"
	"github.com/chronik/chronik/internal/server"
	"github.com/chronik/chronik/internal/settings"
	"github.com/chronik/chronik/internal/storage"
	"github.com/chronik/chronik/internal/vfs"
)

// Broker is one node. New, then Run once.
type Broker struct {
	config *config.Config
	logger *slog.Logger
	fs     vfs.FS // waits where a file cannot be opened: see again
	files  files

	// Built by Run, in this order.
	dirs           *datadir.Directories
	dir            *datadir.Directory // the data directory
	bound          []server.Listen
	endpoints      []meta.Endpoint
	disks          []*storage.Disk // see newDisks
	disk           *storage.Disk   // of the data directory
	cluster        cluster
	quorum         *quorum.Quorum
	router         *membership.Router
	member         *membership.Member
	partitions     *partition.Set
	relay          *relay.Relay
	shares         shares
	groups         *group.Coordinator
	transactions   *transaction.Coordinator
	internal       []coordinator.Topic
	audit          *audit.Log // nil: none
	handler        *api.Handler
	authenticators []*sasl.Authenticator
	server         *server.Server
	adminListener  net.Listener // of the admin listener; nil: none
	observability  observability

	full   chan struct{}              // capacity 1: a disk has become full
	review chan struct{}              // capacity 1: a kept topic may have to go
	placed atomic.Pointer[meta.Image] // the last that the partitions have applied

	incarnation model.Incarnation
	registered  atomic.Bool // set by the applier's goroutine: see apply

	patience patience
	turnover host.Turnover
	timeline *timeline.Timeline

	failed chan error // capacity 1: why the node has to stop
	ready  chan struct{}
	// stopping ends when the stop begins, which beginStop does.
	stopping  context.Context
	beginStop context.CancelFunc
}

// Options is what a Broker needs.
type Options struct {
	Config *config.Config
	Logger *slog.Logger
	// FS is the operating system's file system where nil.
	FS vfs.FS
}

// New returns a broker. It starts nothing and touches no file.
func New(o Options) (*Broker, error) {
	if o.Config == nil || o.Logger == nil {
		return nil, errors.New("broker: a Config and a Logger are needed")
	}
	if o.FS == nil {
		o.FS = vfs.OS()
	}
	b := &Broker{
		config: o.Config, logger: o.Logger, files: filesOf(filesMax()), incarnation: model.NewUUID(),
		full: make(chan struct{}, 1), review: make(chan struct{}, 1), failed: make(chan error, 1), ready: make(chan struct{}),
	}
	b.cluster, b.timeline = alone{b}, timeline.New(o.Config.NodeID)
	b.fs = vfs.NewPatient(o.FS, b.again)
	b.stopping, b.beginStop = context.WithCancel(context.Background())
	context.AfterFunc(b.stopping, b.beginToStop)
	return b, nil
}

// Ready is closed once clients are served.
func (b *Broker) Ready() <-chan struct{} { return b.ready }

// Endpoints are the addresses that clients are told; known once Ready is closed.
func (b *Broker) Endpoints() []meta.Endpoint { return b.endpoints }

// Run serves until ctx ends, then stops in order and returns nil. It returns an
// error where the start fails, a component ends by itself, or the disk does.
func (b *Broker) Run(ctx context.Context) (err error) {
	began := time.Now()
	defer context.AfterFunc(ctx, b.beginToStop)()
	if err := b.settle(); err != nil {
		return err
	}
	secured, err := secureAll(b.config.Listeners, b.logger)
	if err != nil {
		return err
	}
	if b.dirs, err = datadir.Open(datadir.Options{
		FS: b.fs, Data: b.config.DataDir, Logs: b.config.LogDirs, Node: b.config.NodeID, Logger: b.logger,
		Clustered: b.config.Cluster != nil, ClusterID: b.config.ClusterID,
	}); err != nil {
		return err
	}
	b.dir = b.dirs.Data
	defer func() { err = errors.Join(err, b.dirs.Close()) }()
	if b.bound, err = bindAll(ctx, b.config.Listeners, secured, listenConfig(b.config.Sockets)); err != nil {
		return err
	}
	if err := b.newObservability(ctx); err != nil {
		return err
	}
	running := newStages(b.logger)
	if err := b.startOrFail(ctx, running); err != nil {
		return errors.Join(err, b.stop(running, false))
	}
	if ctx.Err() != nil { // stopped while it waited for other nodes
		return b.stop(running, true)
	}
	close(b.ready)
	b.logger.Info("chronik is ready", "node", b.config.NodeID, "listeners", advertised(b.endpoints),
		"data", b.config.DataDir, "admin", b.observability.address, "console", b.ConsoleURL(), "took", time.Since(began).Round(time.Millisecond))

	var failed error
	select {
	case <-ctx.Done():
	case <-running.ended:
		failed = running.failure()
	case failed = <-b.failed:
		b.partitions.Fail(storage.ErrFenced)
	}
	return errors.Join(failed, b.stop(running, failed == nil))
}

// startOrFail is start, which ends early where the node has to stop: it may be
// waiting for others.
func (b *Broker) startOrFail(ctx context.Context, running *stages) error {
	starting, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case err := <-b.failed:
			b.fail(err) // for Run, where the start has just ended
			cancel(err)
		case <-running.ended:
			cancel(running.failure())
		case <-starting.Done():
		}
	}()
	err := b.start(starting, running)
	switch cause := context.Cause(starting); {
	case ctx.Err() != nil:
		return nil
	case cause != nil:
		return cause
	}
	return err
}

// fail has the node stop; the first reason counts.
func (b *Broker) fail(err error) {
	select {
	case b.failed <- err:
	default:
	}
}

func advertised(endpoints []meta.Endpoint) []string {
	all := make([]string, len(endpoints))
	for i, e := range endpoints {
		all[i] = e.String()
	}
	return all
}

// start brings the components up; what it started is stopped by the caller also
// where it fails.
func (b *Broker) start(ctx context.Context, running *stages) error {
	if err := b.build(ctx); err != nil {
		return err
	}
	if b.observability.admin != nil {
		running.start("admin", b.observability.admin.Run)
	}
	running.start("disk", b.runDisks)
	running.start("partitions", b.partitions.Run)
	// The coordinators run before the metadata is applied: it tells them which
	// partitions to load.
	running.start("share states", b.shares.states.Run)
	running.start("groups", b.groups.Run)
	running.start("transactions", b.transactions.Run)
	running.start("quorum", b.quorum.Run)
	// Where there are others: network, raft, replication.
	if err := b.cluster.join(ctx, running); err != nil {
		return fmt.Errorf("register with the cluster: %w", err)
	}
	if err := b.dir.NoteBoot(); err != nil {
		return err
	}
	// Where there are others: member, yield, balancer.
	if err := b.cluster.serve(ctx, running); err != nil {
		return err
	}
	running.start("purge", b.purgeKept)
	running.start("queues", b.shares.queues.Run)
	b.startSecurity(running) // where they are set: audit, sasl, tokens
	running.start("server", b.server.Run)
	return nil
}

// followedShare of the memory is what logs that follow may keep in the page cache.
const followedShare = 64

// build makes the components, each of those that it works with, and starts none.
func (b *Broker) build(ctx context.Context) error {
	var err error
	if b.endpoints, err = endpoints(b.config.Listeners, b.bound); err != nil {
		return err
	}
	b.newDisks()
	if b.config.Cluster != nil {
		others, err := newClustered(ctx, b)
		if err != nil {
			return err
		}
		b.cluster = others
	}
	if b.quorum, err = quorum.New(b.quorumOptions()); err != nil {
		return err
	}
	b.router, b.member = b.cluster.newMember()
	if err := b.cluster.inspect(); err != nil {
		return err
	}
	b.partitions = partition.NewSet(b.partitionOptions())
	if err := b.loadPartitions(); err != nil {
		return err
	}
	b.relay = b.newRelay()
	b.shares = b.newShares()
	b.groups = group.New(b.groupOptions())
	b.transactions = transaction.New(b.transactionOptions())
	b.internal = b.internalTopics()
	if b.audit, err = b.newAudit(); err != nil {
		return err
	}
	b.handler = api.New(b.apiServices())
	if err := b.secureListeners(); err != nil {
		return err
	}
	if b.server, err = server.New(b.serverOptions()); err != nil {
		return err
	}
	if err := b.buildAdmin(); err != nil {
		return err
	}
	return b.server.Bind(ctx) // takes the bound listeners over
}

// loadPartitions loads the durable state of all partitions. If some of it is damaged, the
// directory has lost data, and gets another id: the cluster then does not count its copies
// before their leaders have completed them.
func (b *Broker) loadPartitions() error {
	err := b.partitions.Load()
	if !errors.Is(err, partition.ErrNormalEpochs) {
		return err
	}
	b.logger.Warn("The data directory is damaged; its copies count again when their leaders have completed them", "error", err)
	return b.dir.Renew()
}

// registration is this run's. A node that is alone serves at once.
func (b *Broker) registration() controller.RegisterBroker {
	return controller.RegisterBroker{
		Node: b.config.NodeID, ClusterID: b.dir.ClusterID(), Incarnation: b.incarnation, Directory: b.dir.ID(),
		Endpoints: b.endpoints, Rack: b.config.Rack, Unclean: b.dir.Rebooted,
		Relaxed:  settings.Layers{Static: b.config.Static}.FlushRelaxed(false),
		Supports: meta.Supported,
	}
}

// stop ends what was started, in reverse. It marks the stop as clean if everything was flushed,
// and the logs had been closed in order or recovered. A node that still waited for others has
// not recovered its logs: they are as the last crash has left them.
func (b *Broker) stop(running *stages, clean bool) error {
	if clean && started(b.ready) {
		b.cluster.handOver()
	}
	marked := clean && (started(b.ready) || b.dirs.Clean())
	// Clients that wait for news would keep the server draining.
	b.beginStop()
	// Server, member, replication, network, quorum, groups, partitions: with the quorum
	// ends what would open logs and give roles.
	errs := []error{running.stopTo("disk")}
	if b.partitions != nil {
		errs = append(errs, b.partitions.Close())
	}
	b.cluster.close()
	if b.quorum != nil {
		errs = append(errs, b.quorum.Close())
	}
	for _, disk := range b.disks {
		if err := disk.Checkpoint(); err != nil && clean {
			errs = append(errs, err)
		}
	}
	errs = append(errs, running.stop())
	if b.adminListener != nil {
		_ = b.adminListener.Close() // closed by the admin server, if that has run
	}
	if b.server == nil {
		for _, l := range b.bound {
			errs = append(errs, l.Listener.Close())
		}
	} else if !started(b.ready) {
		errs = append(errs, b.server.Close())
	}
	err := errors.Join(errs...)
	if err == nil && clean {
		err = b.dirs.MarkClean(started(b.ready))
	}
	switch {
	case err != nil || !clean:
	case marked:
		b.logger.Info("stopped cleanly")
	default:
		b.logger.Info("stopped before the logs were recovered; the next start does that")
	}
	return err
}

func started(ready <-chan struct{}) bool {
	select {
	case <-ready:
		return true
	default:
		return false
	}
}

// apply hands new metadata on. Partitions come first: coordinators load from them.
//
// Images without this run's registration are history, which the quorum replays. Their roles were
// an earlier run's, and their leader epochs may be older than those in the logs. So nothing is
// applied before the registration, and then everything at once (replication.md: a broker takes no
// role before it has applied its registration).
func (b *Broker) apply(delta meta.Delta, image *meta.Image) {
	if !b.registered.Load() {
		self := image.Brokers.ByID(b.config.NodeID)
		if self == nil || self.Incarnation != b.incarnation {
			return
		}
		b.registered.Store(true)
		delta = meta.Diff(nil, image)
	}
	b.timeline.Follow(time.Now(), delta, image)
	b.partitions.Apply(delta, image)
	b.placed.Store(image)
	b.cluster.applied(delta, image)
	b.member.Applied(image)
	b.noteTurnover(delta, image)
	if len(delta.Kept)+len(delta.Configs) > 0 {
		b.reviewKept()
	}
	b.shares.states.TopicsDeleted(delta.Deleted)
	b.shares.states.TopicsDeleted(delta.Purged)
	b.groups.TopicsChanged(delta, image)
}
