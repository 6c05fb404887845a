package firststart

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/node/adopt/inventory"
	"github.com/chronik/chronik/internal/node/adopt/plan"
	"github.com/chronik/chronik/internal/node/adopt/txnrecovery"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Options are the arguments of Run.
type Options struct {
	// Registration is the command with which this node will register with the controller.
	Registration controller.RegisterBroker
	// Peers are the other nodes that the configuration names. If this node is one of the initial voters, Voters lists
	// the peers and this node, sorted. Otherwise Voters is nil.
	Peers, Voters []model.NodeID
	// Absent lists the brokers that the founder does not wait for (adopt.absent.brokers).
	Absent []model.NodeID
	// Network is nil on a single node.
	Network    membership.Network
	Quorum     *quorum.Quorum
	Partitions *partition.Set
	// Waiting is called repeatedly while Run waits for other nodes.
	Waiting func()
}

// Node is the state of the adoption on one node. Handle may be called concurrently with all other methods.
type Node struct {
	fs        vfs.FS
	dir       string
	logger    *slog.Logger
	clusterID string
	// inventory is this node's inventory, and encodedInventory the content of its file. Both are nil once the node has
	// applied the plan. Handle uses neither, so they need no lock.
	inventory        *inventory.Inventory
	encodedInventory []byte

	mu struct {
		sync.Mutex
		stored storedPlan
		// submissions has the inventories received so far. It is nil unless this node is the founder and has no plan
		// yet.
		submissions map[model.NodeID]*submission
		// blocked says why the founder has made no plan yet.
		blocked string
	}
}

// storedPlan is the plan in a node's data directory. The zero value means that there is none.
type storedPlan struct {
	plan    *plan.Plan
	encoded []byte // the content of the file
	chosen  bool   // a majority of the voters is known to have stored the plan
}

// Open reads the inventory and the plan in a data directory. It returns nil if the directory was not adopted.
func Open(fsys vfs.FS, dataDir string, logger *slog.Logger) (*Node, error) {
	n := &Node{fs: fsys, dir: dataDir, logger: logger}
	s := &n.mu.stored
	var err error
	if n.inventory, n.encodedInventory, err = read[inventory.Inventory](n, inventory.File); err != nil {
		return nil, err
	}
	if s.plan, s.encoded, err = read[plan.Plan](n, inventory.PlanFile); err != nil {
		return nil, err
	}
	switch {
	case n.inventory != nil:
		n.clusterID = n.inventory.ClusterID
	case s.plan != nil: // the inventory is removed only after the plan is chosen
		n.clusterID = s.plan.ClusterID
		s.chosen = true
	default:
		return nil, nil
	}
	return n, nil
}

func read[T any](n *Node, name inventory.Name) (v *T, encoded []byte, err error) {
	if encoded, err = name.Read(n.fs, n.dir); err != nil || encoded == nil {
		return nil, nil, err
	}
	if v, err = inventory.Decode[T](encoded); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", name.Path(n.dir), err)
	}
	return v, encoded, nil
}

// ClusterID returns the id of the Kafka cluster, which the adopted cluster keeps.
func (n *Node) ClusterID() string { return n.clusterID }

// Completed reports whether the first start is over: this node has applied the plan, and some node has registered with
// the new cluster. It must not be called concurrently with Run.
func (n *Node) Completed() bool { return n.inventory == nil && len(n.stored().plan.Image) == 0 }

func (n *Node) stored() storedPlan {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.mu.stored
}

// storePlan writes a plan durably. Only then does the plan appear in this node's status, where peers count it as a
// vote.
func (n *Node) storePlan(p *plan.Plan, chosen bool) error {
	encoded, err := inventory.Encode(p)
	if err == nil {
		err = inventory.PlanFile.Write(n.fs, n.dir, encoded)
	}
	if err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mu.stored = storedPlan{p, encoded, chosen}
	n.mu.submissions = nil
	return nil
}

// Run agrees on the plan with the other nodes, applies it, and initializes the metadata quorum. Afterwards the node may
// register. The disks, the quorum and the network must be running. Run does nothing on a node that has registered
// before.
func (n *Node) Run(ctx context.Context, o Options) error {
	if n.inventory != nil {
		if err := n.agreeOnPlan(ctx, &o); err != nil {
			return err
		}
		if err := n.applyPlan(&o); err != nil {
			return err
		}
	}
	return n.initQuorum(ctx, &o)
}

// appendConcurrency is how many logs get their markers at a time. Each append mostly waits for fsync.
const appendConcurrency = 16

// applyPlan does this node's part of the chosen plan: it sets stray logs aside, and appends the missing transaction
// markers. It then removes the inventory, which marks this work as done.
func (n *Node) applyPlan(o *Options) error {
	p := n.stored().plan
	for _, warning := range p.Warnings {
		n.logger.Warn("The adoption needs attention", "detail", warning)
	}
	m := p.Members[o.Registration.Node]
	if m == nil {
		n.logger.Warn("The cluster was adopted without this node, which joins it now; " +
			"its replicas count once they have caught up")
		m = new(plan.Member)
	}
	for _, stray := range m.Strays {
		if err := o.Partitions.Dirs.SetAside(stray.Name, stray.Topic, "Kafka had deleted the topic, or moved the replica"); err != nil {
			return err
		}
	}
	var g errgroup.Group
	g.SetLimit(appendConcurrency)
	for _, a := range m.Appends {
		g.Go(func() error { return n.appendMarkers(o.Partitions, &a) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	if err := inventory.File.Remove(n.fs, n.dir); err != nil {
		return err
	}
	n.logger.Info("This node has taken over from Kafka", "cluster", p.ClusterID, "logs", len(n.inventory.Replicas)-len(m.Strays))
	n.inventory = nil
	n.encodedInventory = nil
	return nil
}

func (n *Node) appendMarkers(partitions *partition.Set, a *plan.Append) error {
	err := partitions.Dirs.ChangeLog(a.Name, a.Topic, func(l *storage.Log) error { return txnrecovery.Append(l, a.Epoch, a.Markers, a.End) })
	if err != nil {
		return fmt.Errorf("complete the transactions of %s: %w", a.Name, err)
	}
	for _, m := range a.Markers {
		n.logger.Info("Wrote a transaction marker that Kafka had skipped",
			"partition", a.Name, "transactional_id", m.ID, "first_offset", m.Offset, "outcome", m.Outcome())
	}
	return nil
}

// quorumPollInterval is how often initQuorum checks whether the image has become durable.
const quorumPollInterval = 5 * time.Millisecond

// initQuorum initializes the metadata log with the plan's image, if this node is one of the plan's voters and has no
// metadata yet. Other nodes get the metadata from the quorum's leader.
func (n *Node) initQuorum(ctx context.Context, o *Options) error {
	p := n.stored().plan
	self := o.Registration.Node
	initialized := func() bool { return len(o.Quorum.Members().Voters) > 0 }
	m := p.Members[self]
	canInitialize := m != nil && m.Directory == o.Registration.Directory && slices.Contains(p.Voters, self) && len(p.Image) > 0
	canRunAlone := canInitialize && len(p.Voters) <= 1
	switch {
	case initialized():
		return nil
	case o.Network == nil && !canRunAlone:
		return fmt.Errorf("data directory %s has no metadata of a single node, and was adopted with the voters %v: "+
			"give it the configuration that it had then, or restore its metadata log", n.dir, p.Voters)
	case !canInitialize:
		return nil
	}
	image, err := meta.DecodeSnapshot(p.Image)
	if err == nil {
		err = o.Quorum.Begin(ctx, p.Quorum(), image)
	}
	if err != nil && !errors.Is(err, quorum.ErrBegun) {
		return fmt.Errorf("initialize the quorum with Kafka's metadata: %w", err)
	}
	for !initialized() {
		if err := retry.Sleep(ctx, quorumPollInterval); err != nil {
			return err
		}
	}
	if len(p.Voters) == 1 {
		return o.Quorum.Campaign(ctx)
	}
	return nil
}

// Registered must be called after the node has registered. It removes the metadata image from the stored plan, because
// the image contains credentials that may be revoked later. A majority of the voters has the image by now.
func (n *Node) Registered() error {
	p := *n.stored().plan
	if len(p.Image) == 0 {
		return nil
	}
	p.Image = nil
	return n.storePlan(&p, true)
}
