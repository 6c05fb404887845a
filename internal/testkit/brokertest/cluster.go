package brokertest

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// clusterSize is how many nodes the clusters of tests have.
const clusterSize = 3

// longSessionTimeout keeps nodes on a busy machine from being fenced for late heartbeats. Tests do not need the timeout: a
// killed process is noticed by its closed connections.
const longSessionTimeout = "broker.session.timeout.ms=9000"

// layout holds the directories and Raft ports of a cluster's nodes, indexed by id - 1.
type layout struct {
	dirs [clusterSize]string
	raft [clusterSize]string // ports of the loopback address
}

// newLayout reserves ports: nodes have to know each other's before they start.
func newLayout(t testing.TB) layout {
	t.Helper()
	var l layout
	root := t.TempDir()
	for i := range l.dirs {
		l.dirs[i] = filepath.Join(root, fmt.Sprint("node", i+1))
		l.raft[i] = FreePort(t)
	}
	return l
}

// peers returns the value of a node's peers setting.
func (l *layout) peers(id int) string {
	var peers []string
	for i, port := range l.raft {
		if i+1 != id {
			peers = append(peers, fmt.Sprintf("%d@127.0.0.1:%s", i+1, port))
		}
	}
	return strings.Join(peers, ",")
}

// Cluster is a cluster of three brokers in the test's process.
type Cluster struct {
	Nodes [clusterSize]*Broker // nil: not started
	// Stores has the object store that each node gets at its next start; nil: none, unless a setting names one.
	Stores [clusterSize]objstore.Store
	// Disks has the file system that each node gets at its next start; nil: a CachedDisk.
	Disks [clusterSize]vfs.FS

	t        testing.TB
	layout   layout
	settings []string
	logger   *slog.Logger
}

// StartCluster starts the nodes in some order, and returns when all serve clients. They
// stop with the test.
func StartCluster(t testing.TB, logger *slog.Logger, order []int, settings ...string) *Cluster {
	t.Helper()
	c := &Cluster{t: t, layout: newLayout(t), settings: settings, logger: logger}
	c.Start(order...)
	return c
}

// StartTieredCluster is StartCluster for three nodes with an object store, such as a memstore.
func StartTieredCluster(t testing.TB, logger *slog.Logger, store objstore.Store, settings ...string) *Cluster {
	t.Helper()
	c := StartCluster(t, logger, nil, settings...)
	c.Stores = [...]objstore.Store{store, store, store}
	c.Start(1, 2, 3)
	return c
}

// Start starts nodes, one right after the other, and returns when they serve clients.
func (c *Cluster) Start(ids ...int) {
	c.t.Helper()
	for _, id := range ids {
		o := broker.Options{Logger: c.logger.With("on", id), Store: c.Stores[id-1], FS: c.Disks[id-1]}
		c.Nodes[id-1] = launchWith(c.t, c.layout.dirs[id-1], o, append([]string{
			"node.id=" + strconv.Itoa(id), "raft.addr=127.0.0.1:" + c.layout.raft[id-1], "peers=" + c.layout.peers(id), "bootstrap=true",
			longSessionTimeout,
		}, c.settings...)...)
	}
	for _, id := range ids {
		c.Nodes[id-1].awaitReady()
	}
}

// Stop shuts nodes down gracefully, all at the same time.
func (c *Cluster) Stop(ids ...int) {
	c.t.Helper()
	for _, id := range ids {
		c.Nodes[id-1].stop()
	}
	for _, id := range ids {
		c.Nodes[id-1].Stop()
	}
}

// Client is a client that knows all nodes; closed with the test.
func (c *Cluster) Client(opts ...kgo.Opt) *testclient.Client {
	c.t.Helper()
	var seeds []string
	for _, b := range c.Nodes {
		if b != nil {
			seeds = append(seeds, b.Addr)
		}
	}
	return Client(c.t, "", append(opts, kgo.SeedBrokers(seeds...))...)
}
