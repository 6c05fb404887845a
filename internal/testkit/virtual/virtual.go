// Package virtual runs whole nodes for a test in virtual time, with their disks and their network in memory.
//
// It is brokertest for tests that wait for a node's timers, such as its retries and timeouts. These waits cost no real time, and
// a busy machine cannot make a timeout expire. Each single node and each cluster has a network of its own, so only its Client and
// its Dial reach it. All nodes stop when the test ends.
//
// Time passes only while all goroutines wait for channels, timers and the like. If one waits for a mutex whose holder needs time to
// pass, as a request does, the test hangs until go test's timeout.
package virtual

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

const (
	// Dir is the data directory of every node.
	Dir = "/data"
	// StoreURL is the remote.storage.url of nodes that are given a store.
	StoreURL = "file:///virtual"
)

const (
	// latency is the time that a message takes. It lets time pass while a client sends one request after the other.
	latency = time.Millisecond
	// clientMachine runs the clients. It is not inprocess.ClientMachine, which has no latency.
	clientMachine = inprocess.Machines - 1
	// startMax bounds how long a node may take to start or to stop.
	startMax = 30 * time.Second
	// clientTimeout bounds how long a client waits for a result.
	clientTimeout = time.Minute
	// metadataAge is how long clients cache metadata. It is short because tests poll for changes.
	metadataAge = 50 * time.Millisecond
)

// Test runs a test in a synctest bubble. Nodes can be started only inside it.
func Test(t *testing.T, test func(*testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // for goroutines that end with a timeout
		test(t)
	})
}

// Run is Test for a subtest.
func Run(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { Test(t, test) })
}

// Node is a running node.
type Node struct {
	Addr string // host:port of its default listener, in its network
	Disk vfs.FS

	t       *testing.T
	process *inprocess.Process
	clients *inprocess.Host
	done    chan error // nil once it has stopped
}

// Start runs a single node until the test ends or Stop. The options' Config is made from the settings, which are name=value.
// Without an FS the node gets an empty disk, and without a Logger it writes to the test's log.
func Start(t *testing.T, o broker.Options, settings ...string) *Node {
	t.Helper()
	n := launch(t, inprocess.NewNetwork(latency), 1, nil, o, settings)
	n.awaitReady()
	return n
}

// StartTogether is Start for all nodes of a cluster, each with options and settings of its own. Their ids count from 1.
func StartTogether(t *testing.T, options []broker.Options, settings [][]string) (nodes []*Node) {
	t.Helper()
	network := inprocess.NewNetwork(latency)
	for i, o := range options {
		nodes = append(nodes, launch(t, network, i+1, nil, o, settings[i]))
	}
	for _, n := range nodes {
		n.awaitReady()
	}
	return nodes
}

// launch starts a node of the cluster of ids, without waiting until it is ready.
func launch(t *testing.T, network *inprocess.Network, id int, ids []int, o broker.Options, settings []string) *Node {
	t.Helper()
	values := map[string]any{"log.dir": Dir}
	if o.Store != nil {
		values["remote.storage.url"] = StoreURL
	}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		values[name] = value
	}
	if o.FS == nil {
		o.FS = vfs.NewMem()
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.NewTextHandler(t.Output(), nil))
	}
	var err error
	o.Config, err = inprocess.Configure(id, ids, values)
	require.NoError(t, err)
	process, err := inprocess.NewProcess(network, o)
	require.NoError(t, err)
	done := make(chan error, 1)
	n := &Node{Addr: inprocess.ClientAddress(id), Disk: o.FS, t: t, process: process, clients: network.Attach(clientMachine), done: done}
	go process.Run(func(err error) { done <- err })
	t.Cleanup(func() {
		if n.done != nil {
			n.Stop()
		}
	})
	return n
}

// awaitReady waits until the node serves clients.
func (n *Node) awaitReady() {
	n.t.Helper()
	select {
	case <-n.process.Broker.Ready():
	case err := <-n.done:
		n.done = nil
		n.t.Fatalf("the node did not start: %v", err)
	case <-time.After(startMax):
		n.t.Fatal("the node did not start in time")
	}
}

// Stop shuts the node down gracefully. An error fails the test.
func (n *Node) Stop() {
	n.t.Helper()
	n.process.Stop()
	select {
	case err := <-n.done:
		if err != nil {
			n.t.Errorf("the node did not stop cleanly: %v", err)
		}
	case <-time.After(startMax):
		n.t.Fatal("the node did not stop in time")
	}
	n.done = nil
}

// Image is the metadata as the node has it.
func (n *Node) Image() *meta.Image { return n.process.Broker.Image() }

// Alarms returns the alarms that the node raises.
func (n *Node) Alarms() []nodeinfo.Alarm { return n.process.Broker.Alarms() }

// Dial connects to an address in the node's network. It is the DialSource of a node that mirrors this one.
func (n *Node) Dial(ctx context.Context, address string) (net.Conn, error) {
	return n.clients.Dial(ctx, address)
}

// Options returns those of a client.Cluster that reaches the node.
func (n *Node) Options() client.Options {
	return client.Options{
		Servers: []string{n.Addr}, Timeout: clientTimeout,
		Dial: func(ctx context.Context, _, address string) (net.Conn, error) { return n.Dial(ctx, address) },
	}
}

// Client is a client of the node, closed with the test.
func (n *Node) Client(opts ...kgo.Opt) *testclient.Client {
	n.t.Helper()
	c := testclient.New(n.t, append([]kgo.Opt{
		kgo.SeedBrokers(n.Addr), kgo.MetadataMinAge(metadataAge), kgo.DisableClientMetrics(), kgo.Dialer(n.Options().Dial),
		kgo.WithHooks(&idLoader{t: n.t, turn: make(chan struct{}, 1)}),
	}, opts...)...)
	c.Timeout = clientTimeout
	return c
}

// idLoader is a hook that gets a client's producer id before a record is buffered. franz-go holds a mutex while it asks for the
// id, and time in a bubble would stand still for ever if its goroutine for a second node waited for that mutex.
type idLoader struct {
	t      *testing.T
	turn   chan struct{} // capacity 1
	client *kgo.Client
}

func (l *idLoader) OnNewClient(c *kgo.Client) { l.client = c }

func (l *idLoader) OnProduceRecordBuffered(*kgo.Record) {
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	_, _, _ = l.client.ProducerID(l.t.Context()) // the record gets the error too
}

// clusterSize is how many nodes a cluster has.
const clusterSize = 3

// Cluster is a cluster of three nodes. Its arrays are indexed by id - 1.
type Cluster struct {
	Nodes [clusterSize]*Node
	// Controller is nil unless the cluster has a dedicated controller.
	Controller *Node
	// Stores has the object store that each node gets at its next start.
	Stores [clusterSize]objstore.Store
	// Settings has what each node gets at its next start, after the settings of all.
	Settings [clusterSize][]string

	t        *testing.T
	network  *inprocess.Network
	logger   *slog.Logger
	settings []string
	peers    []int // the nodes that begin the cluster together
}

// NewCluster returns a cluster with an object store, none of whose nodes is started.
func NewCluster(t *testing.T, logger *slog.Logger, store objstore.Store, settings ...string) *Cluster {
	return &Cluster{
		Stores: [...]objstore.Store{store, store, store}, t: t, network: inprocess.NewNetwork(latency), logger: logger, settings: settings,
		peers: []int{1, 2, 3},
	}
}

// StartCluster is NewCluster, and starts all nodes.
func StartCluster(t *testing.T, logger *slog.Logger, store objstore.Store, settings ...string) *Cluster {
	t.Helper()
	c := NewCluster(t, logger, store, settings...)
	c.Start(1, 2, 3)
	return c
}

// Start starts nodes on the disks that they have had, and returns when they serve clients.
func (c *Cluster) Start(ids ...int) {
	c.t.Helper()
	for _, id := range ids {
		o := broker.Options{Logger: c.logger.With("on", id), Store: c.Stores[id-1]}
		if stopped := c.Nodes[id-1]; stopped != nil {
			o.FS = stopped.Disk
		}
		c.Nodes[id-1] = launch(c.t, c.network, id, c.peers, o, slices.Concat(c.settings, c.Settings[id-1]))
	}
	for _, id := range ids {
		c.Nodes[id-1].awaitReady()
	}
}

// Stop shuts nodes down gracefully, all at the same time.
func (c *Cluster) Stop(ids ...int) {
	c.t.Helper()
	for _, id := range ids {
		c.Nodes[id-1].process.Stop()
	}
	for _, id := range ids {
		c.Nodes[id-1].Stop()
	}
}

// SetCut cuts or repairs the routes between two nodes.
func (c *Cluster) SetCut(a, b int, cut bool) {
	c.network.SetCut(a, b, cut)
	c.network.SetCut(b, a, cut)
}

// SetSilent cuts a node off from all other nodes and from the clients, or repairs that. To them, it is like a process that is paused.
func (c *Cluster) SetSilent(id int, silent bool) {
	for _, other := range []int{1, 2, 3, clientMachine} {
		if other != id {
			c.SetCut(id, other, silent)
		}
	}
}

// SetDelay adds to the latency of all routes of a node.
func (c *Cluster) SetDelay(id int, delay time.Duration) { c.network.SetDelay(id, delay) }

// Client is a client that knows all nodes, closed with the test.
func (c *Cluster) Client(opts ...kgo.Opt) *testclient.Client {
	c.t.Helper()
	return c.Nodes[0].Client(append(opts, kgo.SeedBrokers(c.Nodes[0].Addr, c.Nodes[1].Addr, c.Nodes[2].Addr))...)
}
