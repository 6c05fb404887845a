//go:build linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	launcher "github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/nets"
	"github.com/chronik/chronik/test/faults/mount"
)

// Cluster is three brokers, and perhaps dedicated controllers.
type Cluster struct {
	Nodes       []*Node // the brokers, node 1 first
	Controllers []*Node // if there are any, they are the only voters

	netMu sync.Mutex
	net   *nets.Network

	standbys []*Standby // that were started

	options    Options
	peers      []string       // the voters, as id@host:port
	controller *launcher.Node // nil unless StartController has added one for a while
}

// Options say what to run, and where.
type Options struct {
	Target Target
	// Nodes is the number of brokers, and Controllers that of dedicated controllers.
	Nodes, Controllers int
	// Work is the directory for logs and disks. It is created if necessary.
	Work string
	// Disk is the command that serves a disk; its store and its directory are appended.
	Disk []string
	// Settings are added to those of each node, as name=value. BrokerSettings are not given to dedicated controllers.
	Settings, BrokerSettings []string
	// Racks puts each node into a rack of its own, so that commits need two racks (ADR 43).
	Racks bool
}

// Each node has its own network namespace, so all use the same ports.
const (
	clientPort = 9092
	peerPort   = 9192
)

// SpareIDs is the number of ids between those of the brokers and those of the dedicated controllers: one for the standby, and one for
// StartController or StartSuccessor.
const SpareIDs = 2

// stopMax is how long a node may take to shut down cleanly.
const stopMax = 30 * time.Second

// New makes the networks and the disks, and starts nothing.
func New(o Options) (*Cluster, error) {
	network, err := nets.New(o.Nodes + SpareIDs + o.Controllers)
	if err != nil {
		return nil, err
	}
	c := &Cluster{net: network, options: o}
	var brokers, controllers []launcher.Spec
	for id := 1; id <= o.Nodes; id++ {
		s := c.spec(id, slices.Concat(o.Settings, o.BrokerSettings))
		if o.Racks {
			s.Settings = append(s.Settings, fmt.Sprint("broker.rack=rack-", id),
				"replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector")
		}
		brokers = append(brokers, s)
	}
	for i := range o.Controllers {
		s := c.spec(o.Nodes+SpareIDs+1+i, o.Settings)
		s.Role = launcher.ControllerOnly
		controllers = append(controllers, s)
	}
	voters := controllers
	if len(voters) == 0 {
		voters = brokers
	}
	launcher.Connect(voters)
	for _, s := range voters {
		c.peers = append(c.peers, s.AsPeer())
	}
	for _, s := range slices.Concat(brokers, controllers) {
		if !s.Bootstrap {
			s.Role, s.Peers = launcher.BrokerOnly, c.peers
		}
		if err := c.add(o, s); err != nil {
			return nil, errors.Join(fmt.Errorf("node %d: %w", s.ID, err), c.Close())
		}
	}
	return c, nil
}

// spec describes a node with a disk that can have faults.
func (c *Cluster) spec(id int, settings []string) launcher.Spec {
	return launcher.Spec{
		ID: id, Place: c.place(id), Port: clientPort, ClusterPort: peerPort, Settings: settings,
		DataDir: filepath.Join(DiskDir(c.options.Work, id), "data"), LogPath: NodeDir(c.options.Work, id) + ".log",
	}
}

// NodeDir returns the directory of a node's temporary files, below the cluster's.
func NodeDir(work string, id int) string { return filepath.Join(work, fmt.Sprint("node", id)) }

// DiskDir is where a node's disk is mounted.
func DiskDir(work string, id int) string { return filepath.Join(NodeDir(work, id), "disk") }

// place returns a node's network namespace.
func (c *Cluster) place(id int) launcher.Place {
	return launcher.Place{Host: c.net.Addr(id), Inside: c.net.Inside(id)}
}

// add prepares a node, and mounts its disk.
func (c *Cluster) add(o Options, s launcher.Spec) error {
	work := NodeDir(o.Work, s.ID)
	dir := DiskDir(o.Work, s.ID)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	server, err := o.Target.Prepare(s, work)
	if err != nil {
		return err
	}
	d, err := mount.Start(append(o.Disk, filepath.Join(work, "store"), dir), dir)
	if err != nil {
		return err
	}
	n := &Node{ID: s.ID, Log: s.LogPath, work: work, server: server, disk: d}
	if s.Role == launcher.ControllerOnly {
		c.Controllers = append(c.Controllers, n)
	} else {
		c.Nodes = append(c.Nodes, n)
	}
	return nil
}

// Members returns the brokers, and then the dedicated controllers.
func (c *Cluster) Members() []*Node { return slices.Concat(c.Nodes, c.Controllers) }

// Node returns one of the members by its id, or nil.
func (c *Cluster) Node(id int) *Node {
	for _, n := range c.Members() {
		if n.ID == id {
			return n
		}
	}
	return nil
}

// Others returns the ids of all members but one: first those of its own kind, in the order in which they follow it.
func (c *Cluster) Others(n *Node) []int {
	own, rest := c.Nodes, c.Controllers
	if slices.Contains(rest, n) {
		own, rest = rest, own
	}
	at := slices.Index(own, n)
	return IDs(slices.Concat(own[at+1:], own[:at], rest))
}

// IDs returns the ids of some nodes.
func IDs(nodes []*Node) (ids []int) {
	for _, n := range nodes {
		ids = append(ids, n.ID)
	}
	return ids
}

// Bootstrap is where clients find the cluster.
func (c *Cluster) Bootstrap() []string {
	var list []string
	for _, n := range c.Nodes {
		list = append(list, n.Client())
	}
	return list
}

// Start starts every node that does not run, and waits until all brokers accept clients.
func (c *Cluster) Start(ctx context.Context) error {
	var starting sync.WaitGroup
	failed := make([]error, len(c.Members()))
	for i, n := range c.Members() {
		starting.Go(func() { failed[i] = n.Start() })
	}
	starting.Wait()
	err := errors.Join(failed...)
	for _, n := range c.Nodes {
		if err == nil {
			err = n.awaitListening(ctx)
		}
	}
	return err
}

// awaitListening waits until the node accepts connections, or ctx ends.
func (n *Node) awaitListening(ctx context.Context) error {
	n.mu.Lock()
	p := n.server.Process()
	n.mu.Unlock()
	return p.AwaitListening(ctx, n.Client())
}

// Cut drops all packets on the links, until heal is called.
func (c *Cluster) Cut(links []nets.Link) (heal func() error, err error) {
	c.netMu.Lock()
	defer c.netMu.Unlock()
	mend, err := c.net.Cut(links)
	return func() error {
		c.netMu.Lock()
		defer c.netMu.Unlock()
		return mend()
	}, err
}

// BlockPeers drops all that is sent to a node's cluster port, until heal is called.
func (c *Cluster) BlockPeers(node int) (heal func() error, err error) {
	return c.net.Block(node, peerPort)
}

// Unplug returns all links of a node.
func (c *Cluster) Unplug(node int) []nets.Link { return c.net.Unplug(node) }

// Dropped counts the packets that cuts have dropped.
func (c *Cluster) Dropped() (int64, error) {
	c.netMu.Lock()
	defer c.netMu.Unlock()
	return c.net.Dropped()
}

// Close kills the nodes, and removes their disks and the network.
func (c *Cluster) Close() error {
	var endings []*Ending
	c.KillController()
	var err error
	for _, s := range c.standbys {
		err = errors.Join(err, s.stop())
	}
	for _, n := range c.Members() {
		e, failed := n.Signal(syscall.SIGKILL)
		err = errors.Join(err, failed)
		if failed == nil {
			endings = append(endings, e)
		}
	}
	for _, e := range endings {
		e.Wait(stopMax)
	}
	for _, n := range c.Members() {
		err = errors.Join(err, n.disk.Close())
	}
	return errors.Join(err, c.net.Close())
}

// StopAll shuts all nodes down cleanly at the same time. It returns an error for each that did not exit with code 0.
func (c *Cluster) StopAll() error {
	members := c.Members()
	endings := make([]*Ending, len(members))
	var err error
	for i, n := range members {
		var failed error
		if endings[i], failed = n.Signal(syscall.SIGTERM); failed != nil {
			return failed
		}
	}
	for i, e := range endings {
		if stopped := e.Wait(stopMax); e.WasRunning() && stopped != (Stopped{InTime: true}) {
			err = errors.Join(err, fmt.Errorf("node %d did not stop with exit code 0 within %s: %+v", members[i].ID, stopMax, stopped))
		}
	}
	return err
}
