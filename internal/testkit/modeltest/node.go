package modeltest

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/inprocess"
)

// operatorMachine runs the operator's commands.
const (
	nodesMax        = 5
	operatorMachine = nodesMax + 1
	// secondSite is added to the ids of a second cluster. Every number of nodes divides it, so that ids wrap around alike.
	secondSite = 60
	// thirdSite is added to those of the end of a chain, which has three nodes.
	thirdSite = secondSite / 2
)

// node is a machine with a disk. It runs one broker process after another.
type node struct {
	id        int
	config    *config.Config
	process   *process            // the last one that was started
	kafkas    map[string][]string // the files that Kafka has left, by log directory; nil: it was not adopted, or is damaged
	earlier   *vfs.Mem            // a copy of the disk before the last start; nil: there was none, or the scenario needs none
	fullness  atomic.Int32
	harmed    atomic.Bool // its disk has ever been damaged or replaced
	cloned    bool        // it belongs to a clone
	outdated  bool        // see runOutdated
	olderCopy bool        // its clone's other nodes were copied at other moments, which it may log as an error

	cutFrom []*node // the other ends of the routes for which cut has marked it as faulty
	onlyCut bool    // it has had no other fault since it was last repaired
}

func (n *node) String() string { return strconv.Itoa(n.id) }

// process is one run of a broker, with the faults that are planned for it.
type process struct {
	*inprocess.Process

	planned atomic.Pointer[plannedCrash] // nil: none
	// failing is the I/O error that is planned, and failed the one that has happened; nil: none.
	failing, failed atomic.Pointer[plannedFailure]
	slowness        atomic.Pointer[slowness] // nil: none
	unreadable      atomic.Pointer[string]   // the file whose reads fail, or wholeDisk; nil: none
	readFailed      atomic.Bool              // a read has failed, so it may log errors
	mayStop         atomic.Bool              // a read has failed on a disk that is unreadable as a whole
	watch           *diskWatch
	store           *store // that it is configured with; nil: none
	outdated        bool   // as its node

	mu   sync.Mutex
	disk *vfs.Mem // what the next process finds
}

// plannedCrash is a crash that happens just before a write to a process's disk.
type plannedCrash struct {
	left    atomic.Int64 // disk writes until the crash
	victims []*process
	power   bool
	seed    uint64
	counts  func() bool // whether a write counts now; nil if all do
	then    func()      // may be nil
}

// settingsOf returns what a node's file has, in a cluster with some store. Intervals are short, so that retention and compaction
// run within seconds of virtual time: even idle nodes cost CPU time for each heartbeat.
func (w *world) settingsOf(n *node, s *store) map[string]any {
	id, cluster := n.id, w.cluster
	dirs := logDirs(cluster["log-dirs"])
	values := map[string]any{
		"log.dir": dirs[0], "log.dirs": strings.Join(dirs, ","),
		"auto.create.topics.enable": false, "auto.leader.rebalance.enable": false,
		"log.retention.check.interval.ms": 700, "log.cleaner.backoff.ms": 600, "log.cleaner.min.cleanable.ratio": 0.01,
		"producer.id.expiration.check.interval.ms": 700,
		"log.segment.delete.delay.ms":              1000, "log.cleaner.delete.retention.ms": 1000,
		"log.roll.ms":                             cluster["internal-segment-ms"],
		"replica.lag.time.max.ms":                 cluster["lag-ms"],
		"log.flush.offset.checkpoint.interval.ms": cluster["checkpoint-ms"],
		"log.dir.reserve.bytes":                   cluster["reserve-kib"] << 10,
	}
	if s != nil && cluster["tiered"] != allTiered { // a mirror gets no such settings from a source without a store
		values["log.remote.storage.enable"], values["log.local.retention.ms"] = true, 0
	}
	if s != nil {
		maps.Copy(values, map[string]any{
			"remote.storage.url": s.url, "remote.sweep.interval.ms": sweepInterval.Milliseconds(),
			"remote.storage.object.bytes":     cluster["object-bytes"],
			"remote.log.cache.bytes":          cluster["cache-bytes"],
			"remote.log.copy.interval.ms":     cluster["copy-ms"],
			"remote.storage.lag.max.ms":       cluster["bucket-lag-ms"],
			"remote.restore.secret.key":       "the secret of all sides",
			"remote.restore.retention.ms":     cluster["points-ms"],
			"log.retention.check.interval.ms": cluster["retention-check-ms"], // it also paces evictions
			"delete.topic.grace.ms":           cluster["grace-ms"],
		})
	}
	if after := cluster["producer-expiration-ms"]; after > 0 { // otherwise idle producers give way to new ones
		values["producer.id.expiration.ms"] = after
	}
	if states := cluster["producer-states"]; states > 0 {
		values["producer.state.max.bytes.per.user"] = states * producers.StateBytes
	}
	if racks := cluster["racks"]; racks > 0 {
		values["broker.rack"], values["replica.selector.class"] = id%racks, "org.apache.kafka.common.replica.RackAwareReplicaSelector"
	}
	if cluster["mirrored"]+cluster["staged"]+cluster["sides"] > 0 {
		values["delete.topic.grace.ms"] = mirroredGrace.Milliseconds()
	}
	if cluster["sides"] > 0 {
		values["authorizer.class.name"], values["super.users"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "User:ANONYMOUS"
	}
	if cluster["logins"] == 1 {
		maps.Copy(values, loginSettings(id))
		values["allow.everyone.if.no.acl.found"] = cluster["sides"] == 0 // there is no authorizer then
	}
	maps.Copy(values, w.defaults)
	if len(w.controllers) > 0 {
		return w.withRole(n, values)
	}
	return values
}

// load turns a node's settings into its configuration.
func (w *world) load(n *node, values map[string]any) *config.Config {
	var ids []int
	for _, other := range w.nodes {
		ids = append(ids, other.id)
	}
	c, err := inprocess.Configure(n.id, ids, values)
	if err != nil {
		w.fail(kindNode, "node %d cannot be configured: %v", n.id, err)
	}
	if c.Cluster != nil {
		c.Cluster.AutoJoin = w.harmsDisks
	}
	return c
}

// configFor returns a node's configuration in a cluster with some store.
func (w *world) configFor(n *node, s *store) *config.Config {
	c := w.load(n, w.settingsOf(n, s))
	if c.Cluster != nil && n.config != nil && len(w.controllers) == 0 { // see putDisk
		c.Cluster.Bootstrap, c.Cluster.Agreement = n.config.Cluster.Bootstrap, n.config.Cluster.Agreement
	}
	return c
}

// reconfigureAll gives all nodes the cluster's present settings, from their next start on.
func (w *world) reconfigureAll() {
	for _, n := range w.members() {
		n.config = w.configFor(n, w.store)
	}
}

// snapshotLimits has the metadata snapshotted after so many entries, or as usual if that is 0. Few entries are kept, so that a node
// that was away needs the leader's snapshot.
func snapshotLimits(entries int) quorum.SnapshotLimits {
	limits := quorum.DefaultSnapshotLimits()
	if entries > 0 {
		limits.Entries, limits.Keep = entries, 2
	}
	return limits
}

func (w *world) newDisk() *vfs.Mem {
	if w.cluster["windows"] == 1 {
		return vfs.NewWindowsMem()
	}
	return vfs.NewMem()
}

// launch starts a process on a node that is down. It does not wait until the broker is ready.
func (w *world) launch(n *node) {
	old := n.process
	old.mu.Lock()
	disk := old.disk
	old.mu.Unlock()
	old.watch.seeStart(disk)
	if w.harmsDisks {
		n.earlier = disk.Clone()
	}
	w.launchOn(n, disk)
}

func (w *world) launchOn(n *node, disk *vfs.Mem) {
	p := &process{disk: disk, store: w.store, outdated: n.outdated}
	p.watch = &diskWatch{world: w, disk: disk, changes: map[logChange]bool{}}
	reserved := new(reservedSpace)
	faulty := vfs.NewFaulty(disk, func(op vfs.Op) error { return cmp.Or(p.beforeDiskOperation(op), w.refuseIfFull(n, disk, op, reserved)) })
	fs := sizedFS{faulty, uint64(w.cluster["volume-kib"]) << 10, &n.fullness}
	var err error
	p.Process, err = inprocess.NewProcess(w.network, broker.Options{
		DialSource: func(ctx context.Context, address string) (net.Conn, error) { return p.Host.Dial(ctx, address) },
		OpenStore:  func(url string) (objstore.Store, error) { return w.openStore(url, n.id, p) },
		Config:     n.config, Logger: slog.New(&nodeLog{world: w, node: n, process: p}),
		FS: fs, Store: w.viewOf(p.store, n.id, p), Snapshots: snapshotLimits(w.cluster["snapshot-entries"]),
		LogFilesMax: w.cluster["log-files"],
		Cores:       4 * n.id, // so that nodes differ in the number of their streams
	})
	if err != nil {
		w.fail(kindNode, "node %d cannot be made: %v", n.id, err)
	}
	n.process = p
	w.processes.Go(func() {
		p.Run(func(err error) {
			if failure := p.failed.Load(); failure != nil {
				p.crash(failure.power, failure.seed)
			}
			if err != nil && !p.Killed() && !p.mayStop.Load() {
				w.report(kindNode, "node %d has stopped: %v", n.id, err)
			}
		})
	})
}

func (p *process) beforeDiskOperation(op vfs.Op) error {
	if !p.Running() {
		return nil
	}
	p.watch.see(op)
	if err := p.failRead(op); err != nil || !op.Kind.Changes() {
		return err
	}
	p.awaitDisk(op)
	if plan := p.planned.Load(); plan != nil {
		plan.countDown()
	}
	return p.injectFailure(op)
}

// countDown counts a disk write, and crashes the victims if it is the last.
func (c *plannedCrash) countDown() {
	if c.counts != nil && !c.counts() || c.left.Add(-1) != 0 {
		return
	}
	for _, victim := range c.victims {
		if victim.Running() {
			victim.crash(c.power, c.seed)
		}
	}
	if c.then != nil {
		c.then()
	}
}

// crash ends the process at once. A power loss also drops some unsynced data, chosen by seed.
func (p *process) crash(power bool, seed uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.Killed() || power {
		p.Kill(power) // first, so that nothing is acknowledged that the copy of the disk lacks
		p.disk = p.disk.Clone()
	}
	if power {
		loss := []float64{1, 0.5, 0.5}[seed%3]
		p.disk = p.disk.CrashClone(rand.New(rand.NewPCG(seed, 0)), vfs.CrashOptions{NameLoss: loss, DataLoss: loss})
	}
	p.setSlowness(nil)
}

// nodeLog is a process's slog.Handler. It writes to the trace, and reports each error as a failure, unless the disk
// has failed, or it is about damage that the scenario has done,
// a move to a full disk, a halt of a mirror, whose cause the model checks, or an unclean election, which the model has asked for.
type nodeLog struct {
	world   *world
	node    *node
	process *process
	attrs   string
}

func (l *nodeLog) Enabled(_ context.Context, level slog.Level) bool {
	return (level >= slog.LevelInfo || l.world.trace != nil) && !l.process.Killed()
}

func (l *nodeLog) Handle(_ context.Context, r slog.Record) error {
	l.world.seeLogged(r.Message)
	if r.Level < slog.LevelError && l.world.trace == nil {
		return nil
	}
	text := r.Message + l.attrs
	r.Attrs(func(a slog.Attr) bool {
		text += " " + a.String()
		return true
	})
	l.world.tracef("        node %d %s %s", l.node.id, r.Level, text)
	begins := func(prefixes ...string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(r.Message, prefix) })
	}
	provoked := begins("A mirrored partition has halted", "A topic is no longer mirrored", "Unclean election", "Elected leader uncleanly")
	provoked = provoked || l.node.fullness.Load() == exhausted && strings.Contains(text, syscall.ENOSPC.Error()) &&
		begins("Moving a partition to another log directory failed")
	damaged := l.node.harmed.Load() && begins("A replica lacks records", "This node's metadata is damaged", "The journal is damaged",
		"The journal has records of a partition whose directory is missing") ||
		l.world.harmsDisks && begins("Refused to drop committed records")
	failed := l.process.failed.Load() != nil || l.process.readFailed.Load() || l.node.olderCopy
	if r.Level >= slog.LevelError && !l.expectedOfStore(text) && !damaged && !provoked && !l.process.Killed() && !failed {
		l.world.report(kindNode, "node %d has logged an error: %s", l.node.id, text)
	}
	return nil
}

// expectedOfStore reports whether an error follows from what the scenario has done to the object store.
func (l *nodeLog) expectedOfStore(text string) bool {
	s := l.process.store
	switch {
	case s == nil:
		return false
	case s.garbles.Load() && strings.Contains(text, "is damaged"):
		return true
	case strings.HasPrefix(text, lossMessage):
		return l.world.losesRecords.Load() || l.node.cloned
	case strings.HasPrefix(text, "an object in the store is missing or damaged"):
		swept := (s.hangs.Load() || s.outruns.Load()) && strings.Contains(text, objstore.ErrNotFound.Error())
		return s.everHarmed.Load() || l.process.outdated || swept
	default:
		return false
	}
}

func (l *nodeLog) WithAttrs(attrs []slog.Attr) slog.Handler {
	with := *l
	for _, a := range attrs {
		with.attrs += " " + a.String()
	}
	return &with
}

func (l *nodeLog) WithGroup(string) slog.Handler { return l }
