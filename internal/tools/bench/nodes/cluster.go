package nodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/bench/comparison"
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

// Measured is a cluster under measurement. It implements comparison.Cluster.
type Measured struct {
	*cluster.Cluster
	Keep bool // Close leaves the logs and data

	release func() error // gives this process all cores again; nil if it has them
	kills   int
	disk    device
	noDisk  error     // why disk is not known
	cgroups []*cgroup // of the nodes, once LimitDisk has made them
}

// Of returns a cluster, running or not, as one to measure.
func Of(c *cluster.Cluster) *Measured {
	n := &Measured{Cluster: c}
	n.disk, n.noDisk = deviceOf(c.Dir)
	return n
}

// Bootstrap returns the addresses of all nodes.
func (n *Measured) Bootstrap() []string { return n.Addrs() }

// Start starts all nodes at once, creates a topic with a replica on each, and produces one record. It returns the time
// from the launch until that record was acknowledged, after waiting until every node is in the ISR.
func (n *Measured) Start(ctx context.Context) (time.Duration, error) {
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
func (n *Measured) launch() (err error) {
	if len(n.Nodes) == 1 {
		n.release, err = onOwnCore(n.Nodes[0].Start)
		return err
	}
	for _, node := range n.Nodes {
		err = errors.Join(err, node.Start())
	}
	return err
}

// Usage returns what the running nodes have used since their start, and the writes of their disk.
func (n *Measured) Usage() (comparison.Usage, error) {
	if err := n.UnexpectedExits(); err != nil {
		return comparison.Usage{}, err
	}
	u := comparison.Usage{NodeCPU: make([]time.Duration, len(n.Nodes)), DiskCounted: n.noDisk == nil}
	for i, node := range n.Nodes {
		if !node.Running() {
			continue
		}
		ticks, ticksErr := process.Ticks(node.PID())
		bytes, err := process.ResidentBytes(node.PID())
		if err := cmp.Or(ticksErr, err); err != nil {
			return comparison.Usage{}, err
		}
		u.NodeCPU[i] = time.Duration(ticks * float64(time.Second) / process.TicksPerSecond)
		u.CPU += u.NodeCPU[i]
		u.ResidentBytes = max(u.ResidentBytes, int64(bytes))
	}
	var err error
	if u.Compiled, err = warmup.JVMs(n.JVMs()...)(); err != nil || !u.DiskCounted {
		return u, err
	}
	writes, err := n.disk.writes()
	u.DiskWrites = float64(writes)
	return u, err
}

// JVMs returns the process ids of the running nodes that are JVMs, which all have a heap size on their command line.
func (n *Measured) JVMs() (pids []int) {
	for _, node := range n.Running() {
		if strings.Contains(node.CommandLine(), " -Xmx") {
			pids = append(pids, node.PID())
		}
	}
	return pids
}

// LimitDisk is LimitDiskOf for all nodes.
func (n *Measured) LimitDisk(writes int) error { return n.LimitDiskOf(writes, n.IDs()...) }

// LimitDiskOf limits each of some nodes to the given number of disk write operations per second (IOPS); 0 lifts the limit. The
// first call moves every node's process into its own cgroup, which Close removes.
func (n *Measured) LimitDiskOf(writes int, ids ...int) error {
	if n.noDisk != nil {
		return n.noDisk
	}
	for _, node := range n.Nodes[len(n.cgroups):] {
		g, err := n.disk.newCgroup(node.PID())
		if err != nil {
			return fmt.Errorf("make a cgroup: %w", err)
		}
		n.cgroups = append(n.cgroups, g)
	}
	for _, id := range ids {
		if err := n.cgroups[id-1].limit(writes); err != nil {
			return err
		}
	}
	return nil
}

// Close kills the nodes, and removes their cgroups and data. A clean shutdown would only write files that are removed anyway.
func (n *Measured) Close() (err error) {
	for _, node := range n.Nodes {
		err = errors.Join(err, node.Kill())
	}
	for _, g := range n.cgroups {
		err = errors.Join(err, g.remove())
	}
	if n.release != nil {
		err = errors.Join(err, n.release())
	}
	if !n.Keep {
		err = errors.Join(err, n.removeData())
	}
	return errors.Join(err, n.Cluster.Close(n.Keep))
}

func (n *Measured) route(topic string) client.Route {
	return client.Route{Addrs: n.Addrs(), Topic: topic, TryMax: retryTimeout}
}
