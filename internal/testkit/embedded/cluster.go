package embedded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/inprocess"
)

// waitMax bounds every wait.
const waitMax = time.Minute

var (
	errStopped    = errors.New("the cluster has been stopped")
	errNoMajority = errors.New("no majority of the nodes runs and reaches each other; restart nodes, or heal the network")
)

// Cluster is a cluster of one or more nodes. Its methods are safe for concurrent use.
type Cluster struct {
	options   Options
	directory string // "" if the data is in memory
	network   *inprocess.Network
	nodes     []*node // by id - 1
	registry  *registry
	running   context.Context // ends with Stop
	cancel    context.CancelFunc

	mu         sync.Mutex // guards each node's process, port and side
	goroutines sync.WaitGroup
}

// node is a machine whose files and port outlast its processes.
type node struct {
	id      int
	config  *config.Config
	fs      vfs.FS
	port    *port
	process *inprocess.Process // the last one that was started
	side    bool               // whether the current Partition names it
}

// New checks the options, and takes the ports and the directory. Unless it fails, Stop must be called.
func New(o Options) (_ *Cluster, err error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	c := &Cluster{options: o, network: inprocess.NewNetwork(0)}
	c.running, c.cancel = context.WithCancel(context.Background())
	if c.registry, err = newRegistry(c.httpURL); err != nil {
		return nil, err
	}
	if o.OnDisk {
		if c.directory, err = os.MkdirTemp("", "chroniktest"); err != nil {
			err = fmt.Errorf("create a temporary directory for the data: %w", err)
		}
	}
	for id := 1; id <= o.Nodes && err == nil; id++ {
		err = c.addNode(id)
	}
	c.goroutines.Go(c.registry.serve)
	if err != nil {
		return nil, errors.Join(err, c.Stop())
	}
	return c, nil
}

func (c *Cluster) ids() (ids []int) {
	for i := range c.options.Nodes {
		ids = append(ids, i+1)
	}
	return ids
}

func (c *Cluster) addNode(id int) (err error) {
	n, root := &node{id: id, fs: vfs.NewMem()}, string(filepath.Separator)
	if c.options.OnDisk {
		n.fs, root = vfs.OS(), c.directory
	}
	n.port, err = reservePort(c.network.Attach(inprocess.ClientMachine), inprocess.ClientAddress(id))
	if err != nil {
		return err
	}
	c.nodes = append(c.nodes, n)
	settings := map[string]any{
		"log.dir": filepath.Join(root, fmt.Sprint("node", id)), "advertised.listeners": "PLAINTEXT://" + n.port.address,
		"http.addr": anyLoopbackPort,
	}
	if c.options.Nodes == 1 {
		settings["node.id"] = nil // 1 is the default; beside a user's zookeeper.connect, an id would suggest other nodes
	}
	maps.Copy(settings, c.options.Settings)
	if n.config, err = inprocess.Configure(id, c.ids(), settings); err != nil {
		return err
	}
	return checkMembership(n.config)
}

// Start starts the nodes, and returns when all serve clients.
func (c *Cluster) Start() error {
	for _, w := range c.nodes[0].config.Warnings {
		c.options.Logger.Warn("look at the configuration", "detail", w)
	}
	if len(c.nodes) > 1 {
		c.network.OpenTogether(len(c.nodes))
	}
	if err := c.start(c.running, c.nodes, c.ids()); err != nil {
		return err
	}
	problem := errors.New("the nodes do not know each other")
	return c.await(c.running, func() error { return unless(c.allKnow(c.hasAllNodes), problem) })
}

// Addrs returns host:port of each node, in the order of their ids. A node keeps its address when it restarts.
func (c *Cluster) Addrs() []string {
	addresses := make([]string, len(c.nodes))
	for i, n := range c.nodes {
		addresses[i] = n.port.address
	}
	return addresses
}

// Kill ends nodes at once, as kill -9 does.
func (c *Cluster) Kill(ids ...int) error {
	nodes, err := c.find(ids)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.options.Logger.Warn("The test kills nodes", "nodes", ids)
	kill(nodes)
	return nil
}

// kill ends the nodes' processes, and waits until they have let go of their files.
func kill(nodes []*node) {
	for _, n := range nodes {
		n.port.refuse()
		if n.process != nil {
			n.process.Kill(false)
		}
	}
	for _, n := range nodes {
		if n.process != nil {
			<-n.process.Ended()
		}
	}
}

// Restart starts nodes on the files that they had, and kills them first if they are running. It waits until they serve
// clients, except for those that Partition has cut off from the majority.
func (c *Cluster) Restart(ctx context.Context, ids ...int) error {
	nodes, err := c.find(ids)
	if err != nil {
		return err
	}
	c.options.Logger.Warn("The test restarts nodes", "nodes", ids)
	return c.start(ctx, nodes, ids)
}

// start launches the nodes, which have these ids, and waits for them.
func (c *Cluster) start(ctx context.Context, nodes []*node, ids []int) error {
	outcomes := make(chan error, len(nodes))
	awaited, err := c.launch(nodes, c.cutOff(), outcomes)
	ctx, cancel := context.WithTimeout(ctx, waitMax)
	defer cancel()
	for began := time.Now(); awaited > 0 && err == nil; awaited-- {
		select {
		case err = <-outcomes:
		case <-ctx.Done():
			err = waited(began, fmt.Errorf("not all of the nodes %v serve clients; they need to reach a majority of the nodes, "+
				"so restart enough of them together", ids))
		}
	}
	return err
}

// launch replaces the nodes' processes. Each node that is not cut off sends the outcome of its start; awaited is their number.
func (c *Cluster) launch(nodes, cutOff []*node, outcomes chan<- error) (awaited int, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running.Err() != nil {
		return 0, errStopped
	}
	kill(nodes)
	for _, n := range nodes {
		var p *inprocess.Process
		logger := slog.New(untilKilled{c.options.Logger.Handler(), func() bool { return p != nil && p.Killed() }}).With("on", n.id)
		p, err = inprocess.NewProcess(c.network, broker.Options{Config: n.config, Logger: logger, FS: n.fs})
		if err != nil {
			return 0, err
		}
		n.process = p
		started := func(error) {}
		if !slices.Contains(cutOff, n) {
			started = func(err error) { outcomes <- err }
			awaited++
		}
		c.goroutines.Go(func() { c.run(n, p, started) })
	}
	return awaited, nil
}

// run runs a process, and calls started when it serves clients or has failed to.
func (c *Cluster) run(n *node, p *inprocess.Process, started func(error)) {
	fail := func(err error) error {
		if err != nil && !p.Killed() {
			c.options.Logger.Error("A node has failed", "error", err)
			c.options.Failed(err)
		}
		return err
	}
	var exit error
	c.goroutines.Go(func() {
		p.Run(func(err error) {
			if err != nil {
				exit = fail(fmt.Errorf("node %d has stopped: %w", n.id, err))
			}
		})
	})
	select {
	case <-p.Broker.Ready():
		started(fail(c.admitClients(n, p)))
	case <-p.Ended():
		started(cmp.Or(exit, errStopped))
	}
}

// admitClients opens a node's port, unless the process has been killed meanwhile.
func (c *Cluster) admitClients(n *node, p *inprocess.Process) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.Killed() {
		return nil
	}
	return n.port.listen()
}

// Partition cuts the network between these nodes and all others, in place of an earlier partition. Without nodes it heals the network.
func (c *Cluster) Partition(ids ...int) error {
	named, err := c.find(ids)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(ids) == 0 {
		c.options.Logger.Warn("The test heals the network")
	} else {
		c.options.Logger.Warn("The test cuts nodes off from the others", "nodes", ids)
	}
	for _, n := range c.nodes {
		n.side = slices.Contains(named, n)
	}
	for _, from := range c.nodes {
		for _, to := range c.nodes {
			c.network.SetCut(from.id, to.id, from.side != to.side)
		}
	}
	return nil
}

// cutOff returns the nodes whose side of the partition is no majority.
func (c *Cluster) cutOff() []*node {
	c.mu.Lock()
	defer c.mu.Unlock()
	size := map[bool]int{}
	for _, n := range c.nodes {
		size[n.side]++
	}
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return 2*size[n.side] > len(c.nodes) })
}

// find returns the nodes with these ids.
func (c *Cluster) find(ids []int) ([]*node, error) {
	var nodes []*node
	for i, id := range ids {
		if id < 1 || id > len(c.nodes) {
			return nil, fmt.Errorf("there is no node %d; the ids are 1 to %d", id, len(c.nodes))
		}
		if slices.Contains(ids[:i], id) {
			return nil, fmt.Errorf("node %d is named twice", id)
		}
		nodes = append(nodes, c.nodes[id-1])
	}
	return nodes, nil
}

// Stop kills the nodes, ends the calls that wait, and leaves no goroutine, port or file.
func (c *Cluster) Stop() error {
	c.cancel()
	c.registry.close()
	c.mu.Lock()
	kill(c.nodes)
	for _, n := range c.nodes {
		n.port.release()
	}
	c.mu.Unlock()
	c.goroutines.Wait() // without the lock, which admitClients takes
	return os.RemoveAll(c.directory)
}
