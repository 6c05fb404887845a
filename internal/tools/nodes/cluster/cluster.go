package cluster

import (
	"context"
	"errors"
	"os"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes"
)

// Size is the number of nodes in a cluster: the fewest that tolerate one failure.
const Size = 3

// Cluster is a set of nodes with a temporary directory.
type Cluster struct {
	Nodes []*Node // Nodes[i] has id i+1
	// Controllers are the dedicated controllers, if any. Their ids follow those of Nodes.
	Controllers []*Node
	Dir         string
}

// Place is where a node runs: its host address, and the command prefix (such as nsenter) that runs a program there.
type Place struct {
	Host   string
	Inside []string
}

// localhost places every node in the caller's network namespace.
func localhost(int) Place { return Place{Host: "localhost"} }

// newCluster creates a temporary directory, and calls prepare for each node of a new cluster on free ports.
func newCluster(name string, size int, place func(id int) Place, prepare func(Spec) (*Node, error)) (_ *Cluster, err error) {
	dir, err := os.MkdirTemp("", name+"-cluster-")
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil { // the caller gets no cluster to close
			err = errors.Join(err, os.RemoveAll(dir))
		}
	}()
	specs, err := NewSpecs(size, dir)
	if err != nil {
		return nil, err
	}
	securePorts, err := freePorts(size)
	if err != nil {
		return nil, err
	}
	for i := range specs {
		specs[i].Place = place(specs[i].ID)
	}
	Connect(specs)
	c := &Cluster{Dir: dir}
	for i, s := range specs {
		n, err := prepare(s)
		if err != nil {
			return nil, err
		}
		n.SecureAddr = s.addr(securePorts[i])
		c.Nodes = append(c.Nodes, n)
	}
	return c, nil
}

func freePorts(count int) ([]int, error) {
	var free []int
	for range count {
		port, err := nodes.FreePort()
		if err != nil {
			return nil, err
		}
		free = append(free, port)
	}
	return free, nil
}

// Start starts the nodes in the order of ids and waits until all of them listen.
func (c *Cluster) Start(ctx context.Context, ids ...int) error {
	for _, id := range ids {
		if err := c.Node(id).Start(); err != nil {
			return err
		}
	}
	for _, id := range ids {
		if err := c.Node(id).AwaitListening(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Node returns the node with the given id.
func (c *Cluster) Node(id int) *Node { return c.All()[id-1] }

// IDs returns the ids of Nodes.
func (c *Cluster) IDs() []int { return idsOf(c.Nodes) }

func idsOf(some []*Node) []int {
	var ids []int
	for _, n := range some {
		ids = append(ids, n.ID)
	}
	return ids
}

// Running returns the nodes that are running.
func (c *Cluster) Running() []*Node {
	var running []*Node
	for _, n := range c.Nodes {
		if n.Running() {
			running = append(running, n)
		}
	}
	return running
}

// UnexpectedExits returns an error for each node that has exited unexpectedly, or nil.
func (c *Cluster) UnexpectedExits() error {
	var gone []error
	for _, n := range c.All() {
		gone = append(gone, n.UnexpectedExit())
	}
	return errors.Join(gone...)
}

// Bootstrap returns the addresses of all nodes as a bootstrap.servers value.
func (c *Cluster) Bootstrap() string { return strings.Join(c.Addrs(), ",") }

// Addrs returns the plaintext addresses of all nodes.
func (c *Cluster) Addrs() []string {
	var all []string
	for _, n := range c.Nodes {
		all = append(all, n.Addr)
	}
	return all
}

// SecureAddrs returns the TLS addresses of all nodes.
func (c *Cluster) SecureAddrs() []string {
	var all []string
	for _, n := range c.Nodes {
		all = append(all, n.SecureAddr)
	}
	return all
}

// Close kills the running nodes, and removes the directory unless keep is set.
func (c *Cluster) Close(keep bool) error {
	var failures []error
	for _, n := range c.All() {
		failures = append(failures, n.Kill())
	}
	if !keep {
		failures = append(failures, os.RemoveAll(c.Dir))
	}
	return errors.Join(failures...)
}
