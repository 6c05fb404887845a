package membership

import (
	"context"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

const (
	session   = 1500 * time.Millisecond
	heartbeat = 200 * time.Millisecond
)

// cluster is three nodes wired as package broker wires them, without clients and replication. It runs inside
// synctest.Test.
type cluster struct {
	t  *testing.T
	w  *network
	fs map[model.NodeID]*vfs.Mem
}

// node is one run of a node.
type node struct {
	c           *cluster
	id          model.NodeID
	incarnation model.Incarnation
	disk        *storage.Disk
	quorum      *quorum.Quorum
	router      *Router
	member      *Member
	active      *ActiveController
	set         *partition.Set
	registered  bool         // the publisher's
	slow        atomic.Int64 // how long an image takes to be carried out, in nanoseconds
	behind      atomic.Int64 // how long an image takes to reach the active controller, in nanoseconds
	lapsed      atomic.Int32 // how often the lease has lapsed
	older       atomic.Bool  // as a controller, it does not know Heartbeat.Fitness

	stop  func() // ends what runs; what is durable stays
	begin func() // begins Member.Run
	left  chan error
	// ran is what Member.Run has returned.
	ran chan error
}

// inCluster runs a test with nodes 1 to 3, which serve.
func inCluster(t *testing.T, test func(*testing.T, *cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, w: newNetwork(), fs: make(map[model.NodeID]*vfs.Mem)}
		for id := model.NodeID(1); id <= 3; id++ {
			c.fs[id] = vfs.NewMem()
			c.start(id)
		}
		defer func() {
			for _, n := range c.running() {
				n.stop()
			}
			<-time.After(time.Minute) // what is under way ends by itself
			c.w.close()
		}()
		for _, n := range c.running() {
			c.join(n)
		}
		test(t, c)
	})
}

// start begins a run of a node, which is not registered.
func (c *cluster) start(id model.NodeID) *node {
	c.t.Helper()
	fs, logger := c.fs[id], slog.New(slog.NewTextHandler(c.t.Output(), nil)).With("on", id)
	require.NoError(c.t, vfs.MkdirAllSynced(fs, "data"))
	n := &node{c: c, id: id, incarnation: model.NewUUID(), left: make(chan error, 1), ran: make(chan error, 1)}
	n.disk = storage.NewDisk(storage.DiskOptions{FS: fs, Dir: "data", Logger: logger, Failed: func(err error) { c.t.Error(err) }})
	l := line{c.w, id}
	var err error
	if n.quorum, err = quorum.New(quorum.Options{
		Node: id, Voters: []model.NodeID{1, 2, 3}, FS: fs, Dir: "data", Disk: n.disk, Logger: logger,
		Transport: raft{l}, Publish: n.publish, Follow: n.follow,
		Lead: func(term uint64) { n.active.Lead(term) }, LeaderChanged: func() { n.member.LeaderChanged() },
		Env: func() controller.Env {
			return controller.Env{}
		},
	}); err != nil {
		c.t.Fatal(err)
	}
	decided := func(ctx context.Context, result any) error { return n.active.Decided(ctx, result) }
	n.router = NewRouter(n.quorum, l, decided, slog.New(slog.DiscardHandler))
	n.active = NewActiveController(ActiveControllerOptions{
		Node: id, Timing: controller.Timing{Session: session, First: session, Retry: 500 * time.Millisecond},
		Quorum: n.quorum, Network: l, Logger: logger,
		Ask: func(from model.NodeID, q controller.Question) { n.member.Ask(from, q) },
	})
	n.member = New(Options{
		Node: id, Heartbeat: heartbeat, Session: session, Quorum: n.quorum, Router: n.router, Network: l, Controller: n.active,
		Others: func() iter.Seq[model.NodeID] {
			return slices.Values(slices.DeleteFunc([]model.NodeID{1, 2, 3}, func(other model.NodeID) bool { return other == id }))
		},
		Partitions: n, Lapsed: func() { n.lapsed.Add(1) }, Logger: logger,
	})
	n.set = partition.NewSet(partition.Options{
		Node: id, FS: fs, Dir: "data", Disk: n.disk, Directories: []partition.Directory{{Path: "data", Disk: n.disk}}, Logger: logger,
		LagMax: time.Minute, Controller: n.member, Lease: n.member,
		Maintenance: partition.Maintenance{RetentionInterval: time.Hour},
	})
	require.NoError(c.t, n.set.Load())
	n.run()
	c.w.mu.Lock()
	c.w.nodes[id] = n
	c.w.mu.Unlock()
	return n
}

// run begins everything but the membership, and makes stop.
func (n *node) run() {
	var running, disk sync.WaitGroup
	ctx, cancel := context.WithCancel(context.Background())
	diskCtx, stopDisk := context.WithCancel(context.Background())
	disk.Go(func() { _ = n.disk.Run(diskCtx) })
	running.Go(func() { _ = n.set.Run(ctx) })
	running.Go(func() { n.left <- n.quorum.Run(ctx) })
	n.stop = sync.OnceFunc(func() {
		n.c.w.mu.Lock()
		if n.c.w.nodes[n.id] == n {
			delete(n.c.w.nodes, n.id)
		}
		n.c.w.mu.Unlock()
		cancel()
		n.active.Lead(0) // it watches no more
		running.Wait()
		_ = n.set.Close()
		_ = n.quorum.Close()
		stopDisk()
		disk.Wait()
	})
	n.begin = func() {
		running.Go(func() { n.ran <- n.member.Run(ctx) })
	}
}

// join registers a run, and waits until it serves.
func (c *cluster) join(n *node) {
	c.t.Helper()
	require.NoError(c.t, n.member.Register(context.Background(), n.registration()))
	n.begin()
	<-n.member.Unfenced()
}

func (n *node) registration() controller.RegisterBroker {
	return controller.RegisterBroker{
		Node: n.id, Incarnation: n.incarnation, Directory: model.DirectoryID{byte(n.id)}, Fenced: true,
		Supports:  meta.Supported,
		Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Host: "memory", Port: 9092, Protocol: "PLAINTEXT"}},
	}
}

// follow passes an image to the active controller.
func (n *node) follow(delta meta.Delta, image *meta.Image) {
	if delay := time.Duration(n.behind.Load()); delay > 0 {
		<-time.After(delay)
	}
	n.active.Apply(delta, image)
}

// publish is what package broker does with an image.
func (n *node) publish(delta meta.Delta, image *meta.Image) {
	<-time.After(time.Duration(n.slow.Load()))
	if !n.registered {
		if self := image.Brokers.ByID(n.id); self == nil || self.Incarnation != n.incarnation {
			return
		}
		n.registered = true
		delta = meta.Diff(nil, image)
	}
	n.set.Apply(delta, image)
	n.member.Applied(image)
}

// Find implements Partitions.
func (n *node) Find(topic model.TopicID, number model.Partition) *partition.Partition {
	return n.set.Find(topic, number)
}

// message is what package broker does with one.
func (n *node) message(from model.NodeID, kind peer.Kind, body []byte) {
	var err error
	switch kind {
	case KindQuestion:
		err = n.member.HandleQuestion(from, body)
	case KindAnswer:
		err = n.member.HandleAnswer(from, body)
	default:
		err = errNoSuchKind
	}
	if err != nil {
		n.c.t.Errorf("message of kind %d: %v", kind, err)
	}
}

func (n *node) request(ctx context.Context, from model.NodeID, kind peer.Kind, body []byte) ([]byte, error) {
	switch kind {
	case KindCommand:
		return n.router.HandleCommand(ctx, body)
	case KindHeartbeat:
		if beat, err := decode[controller.Heartbeat](body); err == nil && n.older.Load() {
			beat.Fitness = nil
			body = encode(beat)
		}
		return n.member.HandleHeartbeat(ctx, body)
	case KindConfirmedIndex:
		return n.router.HandleConfirmedIndex(ctx)
	case KindBacking:
		return n.member.HandleBacking(from, body)
	case KindIndex:
		return n.router.HandleIndex(), nil
	case KindQuorum:
		return n.router.HandleDescribeQuorum(), nil
	case KindRegistration:
		return n.router.HandleRegistrationCheck(from, body)
	}
	return nil, errNoSuchKind
}

// none holds no partition.
type none struct{}

func (none) Find(model.TopicID, model.Partition) *partition.Partition { return nil }
