package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/bucket/restore"
	"github.com/chronik/chronik/internal/bucket/restorepoint"
	"github.com/chronik/chronik/internal/cluster/bootstrap"
	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/cluster/repair"
	"github.com/chronik/chronik/internal/coordinator"
	groupservice "github.com/chronik/chronik/internal/coordinator/group/service"
	schemastore "github.com/chronik/chronik/internal/coordinator/registry"
	txnservice "github.com/chronik/chronik/internal/coordinator/transaction/service"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/mirror"
	"github.com/chronik/chronik/internal/mirror/check"
	"github.com/chronik/chronik/internal/node/adopt/firststart"
	"github.com/chronik/chronik/internal/node/api"
	"github.com/chronik/chronik/internal/node/audit"
	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/node/httpapi"
	"github.com/chronik/chronik/internal/node/registry"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/node/timeline"
	"github.com/chronik/chronik/internal/platform/headroom"
	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/platform/vfs/diskwatch"
	"github.com/chronik/chronik/internal/security/sasl"
	"github.com/chronik/chronik/internal/security/sasl/kerberos"
)

// Broker is one node. Create it with New, and call Run once.
type Broker struct {
	config *config.Config
	// declared is what the node declares of config. settings gives what governs the cluster: all that acts for the cluster reads that.
	declared map[string]string
	settings meta.ClusterSettings

	logger *slog.Logger
	fs     vfs.FS // retries during shortages: see retryFileOperation
	files  fileLimit
	brake  headroom.Brake // of the listeners' reads

	givenCores    int                                                         // Options.Cores
	givenLogFiles int                                                         // Options.LogFilesMax
	replicasMax   func() int32                                                // userReplicasMax, computed once
	listen        listenFunc                                                  // nil means TCP
	dial          func(ctx context.Context, address string) (net.Conn, error) // nil means TCP

	dialSource func(ctx context.Context, address string) (net.Conn, error) // Options.DialSource
	givenStore objstore.Store                                              // Options.Store
	openOther  func(url string) (objstore.Store, error)                    // Options.OpenStore
	snapshots  quorum.SnapshotLimits                                       // Options.Snapshots

	consoleFactory ConsoleFactory // Options.Console

	// Built by Run, in this order.
	adoption       *firststart.Node // nil unless the data directory was Kafka's
	dirs           *datadir.Directories
	dir            *datadir.Directory // the data directory
	bound          []server.Listen
	endpoints      []meta.Endpoint
	disks          []*storage.Disk // see newDisks
	disk           *storage.Disk   // the data directory's disk
	cluster        cluster
	quorum         *quorum.Quorum
	router         *membership.Router
	member         *membership.Member
	tiered         *tiered // nil: the node has no object store
	partitions     *partition.Set
	relay          *relay.Relay
	repairs        *repair.Service
	restores       *restore.Service
	budget         *coordinator.Budget
	producers      *producers.Budget
	shares         shares
	groups         *groupservice.Coordinator
	transactions   *txnservice.Coordinator
	schemas        *schemastore.Registry
	registry       *registry.Service
	internal       []coordinator.Topic
	points         *restorepoint.Service // nil without an object store
	mirrors        *mirror.Service
	brokerLogins   atomic.Pointer[check.Logins] // on a dedicated controller: see forwardedJob
	audit          *audit.Log                   // nil: none
	handler        *api.Handler
	authenticators map[string]*sasl.Replaceable // by listener
	replays        kerberos.Replays
	dynamic        *dynamic
	server         *server.Server
	adminListener  net.Listener // nil if there is none
	httpListeners  []net.Listener
	http           *httpapi.Server // nil without http.addr
	observability  observability
	browsers       browsers
	certificates   *certificates

	purgeDue     chan struct{}              // capacity 1: a soft-deleted topic may be due for purging
	appliedImage atomic.Pointer[meta.Image] // the last image that the partitions have applied
	// applying is held while the components apply an image.
	applying sync.Mutex

	incarnation model.Incarnation
	registered  atomic.Bool // set by the applier's goroutine: see apply

	diskWatch *diskwatch.Watch
	shortage  shortage
	turnover  host.Turnover
	timeline  *timeline.Timeline

	failed chan error // capacity 1: why the node has to stop
	joined chan error // capacity 1: a JoinedError
	ready  chan struct{}
	// waiting has capacity 1: see Waiting.
	waiting chan struct{}
	// stopping is cancelled by beginStop.
	stopping  context.Context
	beginStop context.CancelFunc
}

// Options configure a Broker.
type Options struct {
	Config *config.Config
	Logger *slog.Logger
	// FS is the file system; nil means the operating system's.
	FS vfs.FS
	// Listen opens the listeners for clients and the cluster port, and Dial connects to other nodes. nil means
	// TCP.
	Listen func(ctx context.Context, address string) (net.Listener, error)
	Dial   func(ctx context.Context, address string) (net.Conn, error)
	// DialSource connects to the brokers of mirrors' sources; nil means TCP.
	DialSource func(ctx context.Context, address string) (net.Conn, error)
	// Store, if not nil, is used in place of the object store at remote.storage.url.
	Store objstore.Store
	// OpenStore, if not nil, opens the object stores at other URLs.
	OpenStore func(url string) (objstore.Store, error)
	// Snapshots says how often the metadata is snapshotted; zero means quorum.DefaultSnapshotLimits.
	Snapshots quorum.SnapshotLimits
	// LogFilesMax is how many files the logs may keep open; 0 means their share of the process's limit.
	LogFilesMax int
	// Cores is how many cores the replication streams are divided for; 0 means those that the process uses.
	Cores int
	// Console builds the web console if Config enables it; nil means that no console is served.
	Console ConsoleFactory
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
		config: o.Config, logger: o.Logger, listen: o.Listen, dial: o.Dial, files: fileLimitOf(filesMax()), incarnation: model.NewUUID(),
		purgeDue: make(chan struct{}, 1), failed: make(chan error, 1), joined: make(chan error, 1), ready: make(chan struct{}),
		waiting: make(chan struct{}, 1), givenStore: o.Store, dialSource: o.DialSource, snapshots: o.Snapshots,
		consoleFactory: o.Console, openOther: o.OpenStore, givenLogFiles: o.LogFilesMax, givenCores: o.Cores,
	}
	b.declared = o.Config.Declared()
	b.settings = meta.NewClusterSettings(o.Config.NodeID, b.declared)
	b.replicasMax = sync.OnceValue(b.userReplicasMax)
	b.cluster, b.timeline, b.certificates = standalone{b}, timeline.New(o.Config.NodeID), newCertificates(o.Logger)
	b.diskWatch = diskwatch.New(o.FS, append([]string{o.Config.DataDir}, o.Config.LogDirs...))
	b.fs = vfs.NewRetrying(b.diskWatch.FS(), b.retryFileOperation)
	b.stopping, b.beginStop = context.WithCancel(context.Background())
	context.AfterFunc(b.stopping, b.startShortageTimeout)
	return b, nil
}

// Ready is closed once clients are served.
func (b *Broker) Ready() <-chan struct{} { return b.ready }

// Endpoints returns the advertised addresses. They are valid once Ready is closed.
func (b *Broker) Endpoints() []meta.Endpoint { return b.endpoints }

// Image returns the metadata as this node has it. It may be called once Ready is closed.
func (b *Broker) Image() *meta.Image { return b.quorum.Image() }

// Run serves until ctx ends, then stops in order and returns nil. It returns an error if the start fails, a
// component ends by itself, or a disk fails.
func (b *Broker) Run(ctx context.Context) (err error) {
	began := time.Now()
	defer context.AfterFunc(ctx, b.startShortageTimeout)()
	if err := b.chooseConfig(); err != nil {
		return err
	}
	secured, err := b.loadListenerTLS()
	if err != nil {
		return err
	}
	if err := b.listenBeforeFounding(ctx); err != nil || ctx.Err() != nil {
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
	if err := bootstrap.CheckNotLeftOut(b.fs, b.dir.Path); err != nil {
		return err
	}
	if b.bound, err = bindAll(ctx, b.config.Listeners, secured, b.listen.orTCP(listenConfig(b.config.Sockets))); err != nil {
		return err
	}
	if err := b.newObservability(ctx); err != nil {
		return err
	}
	running := newStages(b.logger)
	if err := b.startOrFail(ctx, running); Joined(err) != nil {
		return cmp.Or(b.stop(running, true), err)
	} else if err != nil {
		return errors.Join(err, b.stop(running, false))
	}
	if ctx.Err() != nil { // stopped while it waited for other nodes
		return b.stop(running, true)
	}
	close(b.ready)
	b.logger.Info("chronik is ready", "node", b.config.NodeID, "listeners", advertised(b.endpoints),
		"data", b.config.DataDir, "admin", b.observability.address, "console", b.ConsoleURL(), "http", b.HTTPURL(),
		"took", time.Since(began).Round(time.Millisecond))

	var failed error
	select {
	case <-ctx.Done():
	case joined := <-b.joined:
		return cmp.Or(b.stop(running, true), joined)
	case <-running.ended:
		failed = running.failure()
	case failed = <-b.failed:
		b.partitions.Fail(storage.ErrFenced)
	}
	return errors.Join(failed, b.stop(running, failed == nil))
}

// startOrFail is start, but returns early if the node has to stop, since start may wait for other nodes
// indefinitely.
func (b *Broker) startOrFail(ctx context.Context, running *stages) error {
	starting, cancel := context.WithCancelCause(ctx)
	watched := make(chan error)
	go func() {
		var cause error
		select {
		case cause = <-b.failed:
			b.fail(cause) // put back for Run, in case the start has just succeeded
		case <-running.ended:
			cause = running.failure()
		case <-starting.Done():
		}
		cancel(cause)
		watched <- cause
	}()
	err := b.start(starting, running)
	cancel(nil)
	switch cause := <-watched; { // the stages are not stopped before their failure is taken
	case ctx.Err() != nil:
		return nil //nolint:nilerr // the node was told to stop, which is no failure
	case cause != nil:
		return cause
	}
	return err
}

// fail makes the node stop; the first reason counts.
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

// start starts the components. The caller stops what was started, also if it fails.
func (b *Broker) start(ctx context.Context, running *stages) error {
	if err := b.build(ctx); err != nil {
		return err
	}
	if b.observability.admin != nil {
		running.start("admin", b.observability.admin.Run)
	}
	if len(b.certificates.ports) > 0 { // before the node waits for others, which an expired certificate may keep away
		running.start("certificates", b.certificates.warnOfExpiry)
	}
	running.start("disk", b.runDisks)
	running.start("disk watch", b.diskWatch.Run)
	running.start("fitness", b.watchFitness)
	if b.tiered != nil {
		running.start("remote reads", b.tiered.bucket.Run)
	}
	running.start("partitions", b.partitions.Run)
	running.start("repairs", b.repairs.Run)
	running.start("restore", b.restores.Run)
	// The coordinators run before the metadata is applied: it tells them which
	// partitions to load.
	running.start("share states", b.shares.states.Run)
	running.start("groups", b.groups.Run)
	running.start("transactions", b.transactions.Run)
	running.start("schemas", b.schemas.Run)
	running.start("quorum", b.quorum.Run)
	// In a cluster: network, raft, replication.
	if err := b.cluster.join(ctx, running); err != nil {
		return fmt.Errorf("register with the cluster: %w", err)
	}
	if err := b.reportIncomplete(ctx); err != nil {
		return err
	}
	if err := b.dir.NoteBoot(); err != nil {
		return err
	}
	if err := b.checkStoreRefusal(); err != nil {
		return err
	}
	if err := b.startDynamic(ctx, running); err != nil {
		return err
	}
	if err := b.startDeclaring(ctx, running); err != nil {
		return err
	}
	// In a cluster: member, balancer.
	if err := b.cluster.serve(ctx, running); err != nil {
		return err
	}
	b.startTiering(running) // if configured: copier, restore points
	running.start("mirrors", b.mirrors.Run)
	running.start("purge", b.purgeSoftDeleted)
	running.start("offline logs", b.retryOffline)
	running.start("traffic history", b.handler.SampleTraffic)
	running.start("queues", b.shares.queues.Run)
	b.startSecurity(running) // if configured: audit, sasl, tokens
	if b.config.Memory.AvailableBytes > 0 {
		running.start("connections", b.fitConnections)
	}
	b.startFirstTopics(ctx, running)
	running.start("server", b.server.Run)
	if b.http != nil {
		running.start("http", b.http.Run)
	}
	return nil
}

// followedShare is the fraction of the memory (1/64) that follower replicas may keep in the page cache.
const followedShare = 64

// build creates the components in the order of their dependencies, and starts none.
func (b *Broker) build(ctx context.Context) error {
	var err error
	if b.endpoints, err = endpoints(b.config.Listeners, b.bound); err != nil {
		return err
	}
	b.newDisks()
	if err := b.replayJournals(); err != nil {
		return err
	}
	if b.config.Cluster != nil {
		others, err := newClustered(ctx, b)
		if err != nil {
			return err
		}
		b.cluster = others
	}
	if err := b.openQuorum(ctx); err != nil {
		return err
	}
	b.router, b.member = b.cluster.newMember()
	if err := b.cluster.checkMetadata(); err != nil {
		return err
	}
	if err := b.openTiering(ctx); err != nil {
		return err
	}
	b.partitions = partition.NewSet(b.partitionOptions())
	if err := b.partitions.Load(); err != nil {
		return err
	}
	b.relay = b.newRelay()
	b.repairs = repair.New(b.relay, b.disks, b.logger)
	b.restores = b.newRestores()
	b.budget = coordinator.NewBudget(b.config.CoordinatorUserBytesMax, b.logger.With("component", "groups"))
	b.shares = b.newShares()
	b.groups = groupservice.New(b.groupOptions())
	b.transactions = txnservice.New(b.transactionOptions())
	b.schemas, b.registry = b.newRegistry()
	b.internal = b.internalTopics()
	b.mirrors = b.newMirrors()
	b.buildTiering()
	b.mirrors.Shorten = b.shortenRemoteLog
	if b.audit, err = b.newAudit(); err != nil {
		return err
	}
	b.dynamic = b.newDynamic()
	b.handler = api.New(b.apiServices())
	if err := b.secureListeners(); err != nil {
		return err
	}
	if b.server, err = server.New(b.serverOptions()); err != nil {
		return err
	}
	if err := b.buildHTTP(ctx); err != nil {
		return err
	}
	if err := b.buildAdmin(); err != nil {
		return err
	}
	return b.server.Bind(ctx) // takes the bound listeners over
}

// registration returns this incarnation's registration. It is unfenced, as suits a standalone node.
func (b *Broker) registration() controller.RegisterBroker {
	return controller.RegisterBroker{
		Node: b.config.NodeID, ClusterID: b.dir.ClusterID(), Incarnation: b.incarnation, Directory: b.dir.ID(),
		Endpoints: b.endpoints, Rack: b.config.Rack, Unclean: b.dir.Rebooted,
		Relaxed:  settings.Layers{Static: b.config.Static}.FlushRelaxed(false),
		Supports: meta.Supported, IgnoresCase: b.partitions.Dirs.IgnoresCase(), UserReplicasMax: b.replicasMax(),
	}
}

// stop stops what was started, in reverse order. It writes the clean-shutdown marker if everything was flushed,
// and the logs were either recovered or clean at the start. A node that was still waiting for others has not
// recovered its logs: they are as the last crash left them.
func (b *Broker) stop(running *stages, clean bool) error {
	if clean && started(b.ready) {
		b.cluster.handOver()
	}
	marked := clean && (b.recovered() || b.dirs.Clean())
	// Long polls of clients would keep the server from draining.
	b.beginStop()
	// Server, member, replication, network, quorum, groups, partitions. Once the quorum has stopped, nothing opens
	// logs or changes roles any more.
	errs := []error{running.stopTo("disk")}
	if b.partitions != nil {
		errs = append(errs, b.partitions.Close())
	}
	b.cluster.close()
	if b.quorum != nil {
		errs = append(errs, b.quorum.Close())
	}
	for _, disk := range b.disks {
		if err := disk.AdvanceRecoveryPoints(); err != nil && clean {
			errs = append(errs, err)
		}
	}
	if b.diskErr() != nil {
		_ = b.dir.ForgetBoot() // the disk may refuse even that
	}
	b.exposeDiskFailure()
	errs = append(errs, running.stop())
	if b.adminListener != nil {
		_ = b.adminListener.Close() // closed by the admin server, if that has run
	}
	for _, l := range b.httpListeners {
		_ = l.Close() // likewise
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
		err = b.dirs.MarkClean(b.recovered())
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

// apply passes new metadata to the components. Partitions come first, since coordinators load from them.
//
// Images without this incarnation's registration are history that the quorum replays. Their roles belong to an
// earlier incarnation, and their leader epochs may be older than those in the logs. So nothing is applied before
// the registration, and then everything at once (a broker takes no role before it has applied its
// registration).
//
// Invariant: the metadata version is at least meta.Required in every image that is applied, and whenever clients are served. A
// controller migrates older metadata together with the registration, or else refuses that. Until then no log is open, and start
// waits in cluster.join. So no component has to ask whether the version allows a feature.
func (b *Broker) apply(delta meta.Delta, image *meta.Image) {
	b.applying.Lock()
	defer b.applying.Unlock()
	if !b.registered.Load() {
		self := image.Brokers.ByID(b.config.NodeID)
		if self == nil || self.Incarnation != b.incarnation {
			return
		}
		if image.Version < meta.Required {
			panic(fmt.Sprintf("broker: BUG: the node is registered under %s %s", meta.Feature, image.Version))
		}
		b.registered.Store(true)
		delta = meta.Diff(nil, image)
	}
	b.timeline.Apply(time.Now(), delta, image)
	b.enableJournals()
	if len(delta.Configs) > 0 || b.appliedImage.Load() == nil {
		b.applyColdReadLimit(image)
	}
	b.restores.Apply(image)
	b.member.Applying(delta, image)
	b.partitions.Apply(delta, image)
	b.applyTiering(delta, image)
	b.mirrors.Apply(delta, image)
	b.appliedImage.Store(image)
	b.cluster.applied(delta, image)
	b.member.Applied(image)
	b.recordTurnover(delta, image)
	if len(delta.SoftDeleted)+len(delta.Configs) > 0 {
		b.wakePurger()
	}
	b.shares.states.TopicsDeleted(delta.Deleted)
	b.shares.states.TopicsDeleted(delta.Purged)
	b.groups.TopicsChanged(delta, image)
}
