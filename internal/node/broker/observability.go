package broker

import (
	"context"
	"crypto/tls"
	"net"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/node/admin"
	"github.com/chronik/chronik/internal/node/api"
	"github.com/chronik/chronik/internal/node/metrics"
	"github.com/chronik/chronik/internal/platform/release"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// observability is what operators and Prometheus see of the node.
type observability struct {
	elections    *metrics.Elections
	replication  metrics.Replication
	traffic      *api.RackTraffic
	transactions *metrics.Transactions
	admin        *admin.Server // nil: the pages are not served
	address      string
	metrics      *metrics.Metrics // nil: the pages are not served
	interrupted  <-chan struct{}  // closed when the node is told to stop
	aborted      atomic.Bool      // Abort was called, so the node must not wait for a scrape
}

// newObservability creates the metrics and binds the admin listener. A failure to bind is an error only if the
// address was configured: another process may well have the default one.
func (b *Broker) newObservability(ctx context.Context) error {
	b.observability.elections, b.observability.transactions = metrics.NewElections(), metrics.NewTransactions()
	b.observability.traffic = api.NewRackTraffic(b.config.Rack)
	b.observability.interrupted = ctx.Done()
	c := b.config.Admin
	if c.Addr == "" {
		return nil
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", c.Addr)
	switch {
	case err != nil && c.Given:
		return addressError("the admin listener", c.Addr, err, "--admin-addr (admin.addr)")
	case err != nil:
		b.logger.Warn("Metrics and debug pages are not served: their default address is taken; choose one with --admin-addr",
			"address", c.Addr, "error", err)
		return nil
	}
	b.observability.address = listener.Addr().String()
	b.adminListener = listener
	return nil
}

// NewMetrics returns a source of the node's metrics, which also works without an admin listener. Other packages may call it once
// Ready is closed.
func (b *Broker) NewMetrics() (*metrics.Metrics, error) {
	return metrics.New(metrics.Sources{
		Alarms: b.Alarms,
		Node:   b.config.NodeID, Incarnation: b.incarnation, Version: release.Version,
		Image: b.quorum.Image, Quorum: b.quorum.Status, Server: b.server.Stats, Requests: b.handler.Stats,
		Commits: b.disk.CommitStats, Partitions: b.describePartitions, Groups: b.groups.Stats, Shares: b.shares.queues.Stats,
		Audit: b.audit, Budget: b.budget, Certificates: b.certificates.inUse, CommitStall: b.commitStall, Store: b.storeMetrics(),
		Producers:         b.producers,
		UnappliedSettings: b.dynamic.unapplied, HTTPMemory: b.httpMemory(),
		Mirrors: b.mirrorMetrics, Registry: b.registryMetrics, HTTP: b.http, Clients: b.handler.Telemetry.Stats,
		Disk:    metrics.Disk{Usage: func() (vfs.Usage, error) { return b.fs.Usage(b.dir.Path) }, Err: b.diskErr},
		LogDirs: b.logDirUsages(), LogFiles: b.disk.WriteFiles(), UserReplicasMax: b.replicasMax(),
		Elections: b.observability.elections, Replication: &b.observability.replication, Transactions: b.observability.transactions,
	})
}

// buildAdmin builds the admin listener's HTTP server, once all other components exist.
func (b *Broker) buildAdmin() error {
	if b.adminListener == nil {
		return nil
	}
	m, err := b.NewMetrics()
	if err != nil {
		return err
	}
	b.observability.metrics = m
	var secured *tls.Config
	if o := b.config.Admin.TLS; o != nil {
		store, err := b.certificates.open("the admin listener", *o)
		if err != nil {
			return err
		}
		secured = store.Config()
	}
	console, err := b.newConsole()
	if err != nil {
		return err
	}
	b.observability.admin, err = admin.New(admin.Options{
		Listeners: []net.Listener{b.adminListener}, Logger: b.logger, Node: b.config.NodeID, Incarnation: b.incarnation,
		Image: b.quorum.Image, Quorum: b.quorum.Status, Partitions: b.describePartitions, DiskErr: b.diskErr, Full: b.diskFull, Metrics: m,
		ConnectionsMax: b.files.admin(),
		Fitness:        b.fitnessReadiness,
		OutOfTouch:     func() bool { return b.member.OutOfTouch() && !b.stuck() }, // that is reported as what it is
		Groups:         b.groups,
		Changes:        b.handler.Changes,
		Console:        console,
		Host:           b.hostPage,
		Secured:        b.config.ClosesDebugPages(),
		ProxyProtocol:  b.proxyProtocol("admin", b.config.Admin.ProxyProtocol),
		TLS:            secured, TokenFile: b.config.Admin.TokenFile, Hosts: b.adminHosts(),
	})
	return err
}

// describePartitions implements metrics.Partitions: it yields this node's replicas, the offline ones last.
func (b *Broker) describePartitions(yield func(*metrics.Partition) bool) {
	var known []partition.Follower
	var open []producers.OpenTxn
	var d metrics.Partition
	for p := range b.partitions.All() {
		state, o := p.State(), p.Offsets()
		d = metrics.Partition{
			Topic: p.Name().Topic, Partition: p.Name().Partition,
			Leader: state.Leader, LeaderEpoch: state.LeaderEpoch, Replicas: state.Replicas, ISR: state.ISR, MinInsync: state.MinInsync,
			LacksSecondRack: state.LacksSecondRack,
			LogStart:        o.Start, HighWatermark: o.HighWatermark, LogEnd: o.End, Size: p.SizeBytes(),
			Directory: p.Directory(), Uncleanable: b.partitions.Cleaner.Uncleanable(p) != nil, Remote: b.reportRemote(p),
			Followers: d.Followers[:0],
		}
		if open = p.OpenTransactions(open[:0]); len(open) > 0 {
			d.Transactions, d.OldestSince = len(open), open[0].Since.Time()
			d.Late = !state.ReadOnly() && time.Since(d.OldestSince) > b.config.Transactions.LateAfter()
		}
		known = p.Followers(known[:0])
		for _, f := range known {
			follower := metrics.Follower{Node: f.Node, LogEnd: model.NoOffset, Down: f.Down, Stalled: f.Stalled}
			if f.Known {
				follower.LogEnd, follower.LastCaughtUp, follower.CaughtUp = f.End, f.CaughtUp, f.End >= o.End && !f.Down
			}
			d.Followers = append(d.Followers, follower)
		}
		if !yield(&d) {
			return
		}
	}
	image := b.quorum.Image()
	for name, why := range b.partitions.EachOffline {
		d = metrics.Partition{Topic: name.Topic, Partition: name.Partition, Leader: model.NoNode, Offline: why}
		if topic := image.Topics.ByName(name.Topic); topic != nil && int(name.Partition) < len(topic.Partitions) {
			p := &topic.Partitions[name.Partition]
			d.Leader, d.LeaderEpoch, d.Replicas, d.ISR = p.Leader, p.LeaderEpoch, p.Replicas, p.ISR
		}
		if !yield(&d) {
			return
		}
	}
}

// countReplicated counts bytes of batches that went to a follower.
func (b *Broker) countReplicated(follower model.NodeID, bytes int) {
	b.observability.replication.Sent(bytes)
	if traffic := b.observability.traffic; traffic != nil {
		traffic.Add(api.Replicated, b.quorum.Image().Brokers.RackOf(follower), bytes)
	}
}
