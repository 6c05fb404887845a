package brokertest

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// ClusterSize is how many nodes the clusters of tests have.
const ClusterSize = 3

// LongSessionTimeout keeps nodes on a busy machine from being fenced for late heartbeats. Tests do not need the timeout: a
// killed process is noticed by its closed connections.
const LongSessionTimeout = "broker.session.timeout.ms=9000"

// Layout holds the directories and Raft ports of a cluster's nodes, indexed by id - 1.
type Layout struct {
	Dirs [ClusterSize]string
	Raft [ClusterSize]string // ports of the loopback address
}

// NewLayout reserves ports: nodes have to know each other's before they start.
func NewLayout(t testing.TB) Layout {
	t.Helper()
	var l Layout
	root := t.TempDir()
	for i := range l.Dirs {
		l.Dirs[i] = filepath.Join(root, fmt.Sprint("node", i+1))
		l.Raft[i] = FreePort(t)
	}
	return l
}

// Peers returns the value of a node's peers setting.
func (l *Layout) Peers(id int) string {
	var peers []string
	for i, port := range l.Raft {
		if i+1 != id {
			peers = append(peers, fmt.Sprintf("%d@127.0.0.1:%s", i+1, port))
		}
	}
	return strings.Join(peers, ",")
}

// Cluster is a cluster of three brokers in the test's process.
type Cluster struct {
	Nodes [ClusterSize]*Broker // nil: not started
	// Stores has the object store that each node gets at its next start; nil: none, unless a setting names one.
	Stores [ClusterSize]objstore.Store
	// Disks has the file system that each node gets at its next start; nil: a CachedDisk.
	Disks [ClusterSize]vfs.FS
	// Layout has the directories and ports. It, the settings and the logger apply from each node's next start on.
	Layout   Layout
	Settings []string
	Logger   *slog.Logger

	t testing.TB
}

// StartCluster starts the nodes in some order, and returns when all serve clients. They
// stop with the test.
func StartCluster(t testing.TB, logger *slog.Logger, order []int, settings ...string) *Cluster {
	t.Helper()
	if slices.ContainsFunc(settings, func(s string) bool {
		return strings.Contains(s, "authorizer.class.name") || strings.Contains(s, "SASL_")
	}) {
		settings = append([]string{ClusterSecret}, settings...)
	}
	c := &Cluster{t: t, Layout: NewLayout(t), Settings: settings, Logger: logger}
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
		o := broker.Options{Logger: c.Logger.With("on", id), Store: c.Stores[id-1], FS: c.Disks[id-1]}
		c.Nodes[id-1] = LaunchWith(c.t, c.Layout.Dirs[id-1], o, append([]string{
			"node.id=" + strconv.Itoa(id), "raft.addr=127.0.0.1:" + c.Layout.Raft[id-1], "peers=" + c.Layout.Peers(id), "bootstrap=true",
			LongSessionTimeout,
		}, c.Settings...)...)
	}
	for _, id := range ids {
		c.Nodes[id-1].AwaitReady()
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

// StartThreeNodes starts a cluster whose nodes must not log an error.
func StartThreeNodes(t *testing.T, settings ...string) *Cluster {
	t.Helper()
	return StartCluster(t, StrictLogger(t), []int{1, 2, 3}, settings...)
}

// ClusterSecret is the setting that StartCluster gives to nodes with logins or ACLs.
const ClusterSecret = "cluster.secret=known to the nodes of a test"
