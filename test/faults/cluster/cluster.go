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

// Cluster is three nodes.
type Cluster struct {
	Nodes []*Node // node 1 first

	netMu sync.Mutex
	net   *nets.Network

	standby *Standby // nil until it is started

	options    Options
	peers      []string       // all nodes, as id@host:port
	controller *launcher.Node // nil unless a dedicated controller is started
}

// Options say what to run, and where.
type Options struct {
	Target Target
	Nodes  int
	// Work is the directory for logs and disks. It is created if necessary.
	Work string
	// Disk is the command that serves a disk; its store and its directory are appended.
	Disk []string
	// Settings are added to those of each node, as name=value.
	Settings []string
	// Racks puts each node into a rack of its own, so that commits need two racks (ADR 43).
	Racks bool
}

// Each node has its own network namespace, so all use the same ports.
const (
	clientPort = 9092
	peerPort   = 9192
)

// stopMax is how long a node may take to shut down cleanly.
const stopMax = 30 * time.Second

// New makes the networks and the disks, and starts nothing.
func New(o Options) (*Cluster, error) {
	network, err := nets.New(o.Nodes + 2) // for the standby, and for a dedicated controller
	if err != nil {
		return nil, err
	}
	c := &Cluster{net: network, options: o}
	var specs []launcher.Spec
	for id := 1; id <= o.Nodes; id++ {
		settings := slices.Clone(o.Settings)
		if o.Racks {
			settings = append(settings, fmt.Sprint("broker.rack=rack-", id),
				"replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector")
		}
		specs = append(specs, launcher.Spec{
			ID: id, Place: c.place(id), Port: clientPort, ClusterPort: peerPort, Settings: settings,
			DataDir: filepath.Join(DiskDir(o.Work, id), "data"), LogPath: NodeDir(o.Work, id) + ".log",
		})
	}
	launcher.Connect(specs)
	for _, s := range specs {
		c.peers = append(c.peers, s.AsPeer())
		if err := c.add(o, s); err != nil {
			return nil, errors.Join(fmt.Errorf("node %d: %w", s.ID, err), c.Close())
		}
	}
	return c, nil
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
	c.Nodes = append(c.Nodes, &Node{ID: s.ID, Log: s.LogPath, work: work, server: server, disk: d})
	return nil
}

// Node returns a node by its number.
func (c *Cluster) Node(id int) *Node { return c.Nodes[id-1] }

// Bootstrap is where clients find the cluster.
func (c *Cluster) Bootstrap() []string {
	var list []string
	for _, n := range c.Nodes {
		list = append(list, n.Client())
	}
	return list
}

// Start starts every node that does not run, and waits until all accept clients.
func (c *Cluster) Start(ctx context.Context) error {
	var starting sync.WaitGroup
	failed := make([]error, len(c.Nodes))
	for i, n := range c.Nodes {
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
	err := c.standby.stop()
	for _, n := range c.Nodes {
		e, failed := n.Signal(syscall.SIGKILL)
		err = errors.Join(err, failed)
		if failed == nil {
			endings = append(endings, e)
		}
	}
	for _, e := range endings {
		e.Wait(stopMax)
	}
	for _, n := range c.Nodes {
		err = errors.Join(err, n.disk.Close())
	}
	return errors.Join(err, c.net.Close())
}

// StopAll shuts all nodes down cleanly at the same time. It returns an error for each that did not exit with code 0.
func (c *Cluster) StopAll() error {
	endings := make([]*Ending, len(c.Nodes))
	var err error
	for i, n := range c.Nodes {
		var failed error
		if endings[i], failed = n.Signal(syscall.SIGTERM); failed != nil {
			return failed
		}
	}
	for i, e := range endings {
		if stopped := e.Wait(stopMax); e.WasRunning() && stopped != (Stopped{InTime: true}) {
			err = errors.Join(err, fmt.Errorf("node %d did not stop with exit code 0 within %s: %+v", i+1, stopMax, stopped))
		}
	}
	return err
}
