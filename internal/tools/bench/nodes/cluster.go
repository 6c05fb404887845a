package nodes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/disk"
	"github.com/chronik/chronik/internal/tools/bench/warmup"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/process"
)

const (
	// retryTimeout is how long a record is retried. Kafka takes ten seconds to notice a dead node, and two busy cores take
	// as long to start three JVMs.
	retryTimeout = 3 * time.Minute
	// recordBytes is the size of the probe records, small enough to cost nothing.
	recordBytes = 100
	startTopic  = "start"
)

// nodes implements comparison.Cluster.
type nodes struct {
	*cluster.Cluster
	jvms    bool
	release func() error // gives this process all cores again; nil if it has them
	kills   int
	disk    disk.Device
	noDisk  error          // why disk is not known
	cgroups []*disk.Cgroup // of the nodes, once LimitDisk has made them
}

func newNodes(c *cluster.Cluster, jvms bool) *nodes {
	n := &nodes{Cluster: c, jvms: jvms}
	n.disk, n.noDisk = disk.Of(c.Dir)
	return n
}

// Bootstrap returns the addresses of all nodes.
func (n *nodes) Bootstrap() []string { return n.Addrs() }

// Start starts all nodes at once, creates a topic with a replica on each, and produces one record. It returns the time
// from the launch until that record was acknowledged, after waiting until every node is in the ISR.
func (n *nodes) Start(ctx context.Context) (time.Duration, error) {
	began := time.Now()
	if err := n.launch(); err != nil {
		return 0, err
	}
	route := n.route(startTopic)
	defer route.Close()
	if err := route.Create(ctx, n.IDs()...); err != nil {
		return 0, err
	}
	if err := route.Produce(ctx, client.Batch(1, recordBytes)); err != nil {
		return 0, err
	}
	took := time.Since(began)
	// The record may have been acknowledged before every node was up.
	for _, node := range n.Nodes {
		if err := node.AwaitListening(ctx); err != nil {
			return 0, err
		}
	}
	view, err := cluster.NewView(n.Cluster)
	if err != nil {
		return 0, err
	}
	defer view.Close()
	_, err = view.AwaitTopic(ctx, startTopic, n.IDs(), cluster.FullISR)
	return took, err
}

// launch starts the processes. A single node gets a core of its own.
func (n *nodes) launch() (err error) {
	if len(n.Nodes) == 1 {
		n.release, err = onOwnCore(n.Nodes[0].Start)
		return err
	}
	for _, node := range n.Nodes {
		err = errors.Join(err, node.Start())
	}
	return err
}

// Usage returns the nodes' total CPU time, the memory of the largest, and the writes of their disk.
func (n *nodes) Usage() (u comparison.Usage, err error) {
	if err := n.UnexpectedExits(); err != nil {
		return u, err
	}
	var pids []int
	for _, node := range n.Nodes {
		pids = append(pids, node.PID())
		ticks, err := process.Ticks(node.PID())
		if err != nil {
			return u, err
		}
		bytes, err := process.ResidentBytes(node.PID())
		if err != nil {
			return u, err
		}
		u.CPU += time.Duration(ticks * float64(time.Second) / process.TicksPerSecond)
		u.ResidentBytes = max(u.ResidentBytes, int64(bytes))
	}
	if n.jvms {
		if u.Compiled, err = warmup.JVMs(pids...)(); err != nil {
			return u, err
		}
	}
	if n.noDisk == nil {
		u.DiskCounted = true
		u.DiskWrites, err = n.disk.Writes()
	}
	return u, err
}

// LimitDisk limits each node to the given number of disk write operations per second (IOPS); 0 lifts the limit. The
// first call moves each node's process into its own cgroup, which Close removes.
func (n *nodes) LimitDisk(writes int) error {
	if n.noDisk != nil {
		return n.noDisk
	}
	for _, node := range n.Nodes[len(n.cgroups):] {
		g, err := n.disk.NewCgroup(node.PID())
		if err != nil {
			return fmt.Errorf("make a cgroup: %w", err)
		}
		n.cgroups = append(n.cgroups, g)
	}
	for _, g := range n.cgroups {
		if err := g.Limit(writes); err != nil {
			return err
		}
	}
	return nil
}

// Close kills the nodes, and removes their cgroups and data. A clean shutdown would only write files that are removed anyway.
func (n *nodes) Close() (err error) {
	for _, node := range n.Nodes {
		err = errors.Join(err, node.Kill())
	}
	for _, g := range n.cgroups {
		err = errors.Join(err, g.Remove())
	}
	if n.release != nil {
		err = errors.Join(err, n.release())
	}
	return errors.Join(err, n.removeData(), n.Cluster.Close(false))
}

func (n *nodes) route(topic string) client.Route {
	return client.Route{Addrs: n.Addrs(), Topic: topic, TryMax: retryTimeout}
}
