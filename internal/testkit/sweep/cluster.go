package sweep

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/inprocess"
)

const (
	dataDir = "/data"
	// patience bounds, in virtual time, how long anything may take.
	patience = 45 * time.Second
)

// cluster is one node or three. Node ids begin at 1, and index disks and processes from 0.
type cluster struct {
	network   *inprocess.Network
	clients   *inprocess.Host
	disks     []*vfs.Mem
	processes []*inprocess.Process
	log       io.Writer
	// emptied is set if a node is going to lose its whole disk. A voter with an empty disk is refused by default, since its volume
	// may not be mounted. So the nodes then run as with controller.quorum.voters and controller.quorum.auto.join.enable.
	emptied bool
	// store is nil unless all topics are tiered.
	store *memstore.Store

	mu    sync.Mutex
	exits []error // of nodes that have stopped by themselves
}

func newCluster(disks []*vfs.Mem, log io.Writer) *cluster {
	c := &cluster{network: inprocess.NewNetwork(100 * time.Microsecond), log: log, processes: make([]*inprocess.Process, len(disks))}
	c.clients = c.network.Attach(inprocess.ClientMachine)
	for _, disk := range disks {
		c.disks = append(c.disks, disk.Clone())
	}
	return c
}

func (c *cluster) ids() []int { return []int{1, 2, 3}[:len(c.disks)] }

// start starts nodes, and does not wait for them.
func (c *cluster) start(ids ...int) error {
	for _, id := range ids {
		settings := map[string]any{
			"log.dir": dataDir, "auto.create.topics.enable": false, "auto.leader.rebalance.enable": false,
			"transaction.state.log.num.partitions": 1, "replica.lag.time.max.ms": 3000,
			"log.roll.ms": segmentAge.Milliseconds(), "log.cleaner.backoff.ms": 600, "log.cleaner.min.cleanable.ratio": 0.01,
			"log.segment.delete.delay.ms": 100,
		}
		var store objstore.Store
		if c.store != nil {
			store = c.store
			maps.Copy(settings, tieredSettings())
		}
		config, err := inprocess.Configure(id, c.ids(), settings)
		if err != nil {
			return err
		}
		if c.emptied {
			config.Cluster.Bootstrap, config.Cluster.Agreement, config.Cluster.AutoJoin = false, true, true
		}
		logger := slog.New(slog.NewTextHandler(c.log, nil)).With("node", id)
		p, err := inprocess.NewProcess(c.network, broker.Options{Config: config, Logger: logger, FS: c.disks[id-1], Store: store})
		if err != nil {
			return err
		}
		c.processes[id-1] = p
		go p.Run(func(err error) {
			if err != nil && !p.Killed() {
				c.mu.Lock()
				defer c.mu.Unlock()
				c.exits = append(c.exits, fmt.Errorf("node %d has stopped: %w", id, err))
			}
		})
	}
	return nil
}

// exited returns the errors with which nodes have stopped.
func (c *cluster) exited() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return errors.Join(c.exits...)
}

// stop stops nodes gracefully.
func (c *cluster) stop(ids ...int) error {
	for _, id := range ids {
		c.processes[id-1].Stop()
	}
	for _, id := range ids {
		<-c.processes[id-1].Ended()
	}
	return c.exited()
}

// cutPower ends nodes at one moment. The seed decides what their disks keep of the writes that were not synced.
func (c *cluster) cutPower(seed uint64, ids ...int) (err error) {
	for _, id := range ids {
		c.processes[id-1].Kill(true)
	}
	for _, id := range ids {
		loss := []float64{1, 0.5}[seed%2]
		c.disks[id-1] = c.disks[id-1].CrashClone(rand.New(rand.NewPCG(seed, 0)), vfs.CrashOptions{NameLoss: loss, DataLoss: loss})
		err = errors.Join(err, vfs.WriteFileAtomically(c.disks[id-1], path.Join(dataDir, datadir.BootFile), []byte("an earlier boot")))
	}
	return err
}

// end ends all goroutines of the bubble.
func (c *cluster) end() {
	c.clients.Detach(false)
	for _, p := range c.processes {
		if p != nil {
			p.Kill(false)
			<-p.Ended()
		}
	}
	time.Sleep(time.Minute) // for goroutines that end with a timeout
}

// await repeats an attempt until it succeeds, a node has stopped, or patience is over.
func (c *cluster) await(what string, attempt func() error) error {
	deadline := time.Now().Add(patience)
	for pause := time.Millisecond; ; pause = min(2*pause, 200*time.Millisecond) {
		err := attempt()
		switch exited := c.exited(); {
		case exited != nil:
			return exited
		case err == nil:
			return nil
		case time.Now().After(deadline):
			return fmt.Errorf("cannot %s: %w", what, err)
		}
		time.Sleep(pause)
	}
}

// inSync returns an error unless every node serves, and sees all partitions with a leader and all replicas in sync. If leader is
// not 0, that node has to lead them.
func (c *cluster) inSync(leader int) error {
	for i, process := range c.processes {
		if !process.Serving() {
			return fmt.Errorf("node %d does not serve", i+1)
		}
		for t := range process.Broker.Image().Topics.All() {
			p := &t.Partitions[0]
			if p.Leader == model.NoNode || len(p.ISR) < len(c.disks) || len(p.Lost) > 0 || leader != 0 && int(p.Leader) != leader {
				return fmt.Errorf("node %d sees %s as %+v", i+1, t.Name, *p)
			}
		}
	}
	return nil
}

func (c *cluster) awaitInSync() error {
	return c.await("get all replicas in sync", func() error { return c.inSync(0) })
}

// lead makes a node the leader of all partitions.
func (c *cluster) lead(leader int) error {
	if c.inSync(leader) == nil {
		return nil
	}
	order := []int32{int32(leader)}
	for _, id := range slices.DeleteFunc(c.ids(), func(id int) bool { return id == leader }) {
		order = append(order, int32(id))
	}
	var assignments kadm.AlterPartitionAssignmentsReq
	for t := range c.processes[0].Broker.Image().Topics.All() {
		assignments.Assign(t.Name, 0, order)
	}
	return c.withClient(func(ctx context.Context, client *kgo.Client) error {
		admin := kadm.NewClient(client)
		return c.await(fmt.Sprintf("have node %d lead", leader), func() error {
			_, assigned := admin.AlterPartitionAssignments(ctx, assignments)
			_, elected := admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, nil)
			time.Sleep(20 * time.Millisecond)
			return errors.Join(assigned, elected, c.inSync(leader))
		})
	})
}

// withClient runs a function with a new client, and a context that ends after twice the patience.
func (c *cluster) withClient(use func(context.Context, *kgo.Client) error, options ...kgo.Opt) error {
	var seeds []string
	for _, id := range c.ids() {
		seeds = append(seeds, inprocess.ClientAddress(id))
	}
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(seeds...), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(50 * time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }),
		kgo.Dialer(func(ctx context.Context, _, address string) (net.Conn, error) { return c.clients.Dial(ctx, address) }),
	}, options...)...)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience)
	defer cancel()
	return use(ctx, client)
}
