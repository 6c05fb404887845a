package founding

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
	"github.com/chronik/chronik/internal/node/adopt/settle"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Options is what Run needs.
type Options struct {
	// Registration is this node's.
	Registration controller.RegisterBroker
	// Peers are the other nodes in the configuration. Voters are those and this node, sorted, if it is one of the first
	// voters, and nil otherwise.
	Peers, Voters []model.NodeID
	// Absent are the brokers that the founder does not wait for.
	Absent []model.NodeID
	// Network is nil on a single node.
	Network    membership.Network
	Quorum     *quorum.Quorum
	Partitions *partition.Set
	// Waiting is called repeatedly while Run waits for other nodes.
	Waiting func()
}

// Node is the adoption's state on one node. Handle may be called concurrently with everything.
type Node struct {
	fs        vfs.FS
	dir       string
	logger    *slog.Logger
	clusterID string
	// inventory is nil once this node has done its part. Handle does not use it, nor encoded, which is its file.
	inventory *inventory.Inventory
	encoded   []byte

	mu struct {
		sync.Mutex
		stored storedPlan
		// offers is nil unless this node is the founder, and has no plan yet.
		offers map[model.NodeID]*offered
		// blocked says why the founder has made no plan yet.
		blocked string
	}
}

// storedPlan is the plan in a node's directory; the zero value is none.
type storedPlan struct {
	plan    *plan.Plan
	encoded []byte
	chosen  bool
}

// Open reads the adoption's files in a data directory. It returns nil if the directory was never Kafka's.
func Open(fsys vfs.FS, dataDir string, logger *slog.Logger) (*Node, error) {
	n := &Node{fs: fsys, dir: dataDir, logger: logger}
	s := &n.mu.stored
	var err error
	if n.inventory, n.encoded, err = read[inventory.Inventory](n, inventory.File); err != nil {
		return nil, err
	}
	if s.plan, s.encoded, err = read[plan.Plan](n, inventory.PlanFile); err != nil {
		return nil, err
	}
	switch {
	case n.inventory != nil:
		n.clusterID = n.inventory.ClusterID
	case s.plan != nil:
		n.clusterID, s.chosen = s.plan.ClusterID, true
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

// ClusterID returns Kafka's.
func (n *Node) ClusterID() string { return n.clusterID }

// Founded reports whether this node has done its part, and some node has registered with the new cluster. It must not be
// called while Run runs.
func (n *Node) Founded() bool { return n.inventory == nil && len(n.stored().plan.Image) == 0 }

func (n *Node) stored() storedPlan {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.mu.stored
}

// store makes a plan durable, and then tells other nodes of it.
func (n *Node) store(p *plan.Plan, chosen bool) error {
	encoded, err := inventory.Encode(p)
	if err == nil {
		err = inventory.PlanFile.Write(n.fs, n.dir, encoded)
	}
	if err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mu.stored, n.mu.offers = storedPlan{p, encoded, chosen}, nil
	return nil
}

// Run returns once this node may register. The disks, the quorum and the network must be running. It does nothing on a
// node that has registered before.
func (n *Node) Run(ctx context.Context, o Options) error {
	if n.inventory != nil {
		if err := n.agree(ctx, &o); err != nil {
			return err
		}
		if err := n.carryOut(&o); err != nil {
			return err
		}
	}
	return n.begin(ctx, &o)
}

// logsAtOnce is how many logs get their markers at the same time. Each waits for syncs.
const logsAtOnce = 16

// carryOut does this node's part of the chosen plan.
func (n *Node) carryOut(o *Options) error {
	p := n.stored().plan
	for _, warning := range p.Warnings {
		n.logger.Warn("The adoption needs attention", "detail", warning)
	}
	m := p.Members[o.Registration.Node]
	if m == nil {
		n.logger.Warn("The cluster was adopted without this node, which joins it now; its replicas count once they have caught up")
		m = new(plan.Member)
	}
	for _, stray := range m.Strays {
		if err := o.Partitions.SetAside(stray.Name, stray.Topic, "Kafka had deleted the topic, or moved the replica"); err != nil {
			return err
		}
	}
	var g errgroup.Group
	g.SetLimit(logsAtOnce)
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
	n.inventory, n.encoded = nil, nil
	return nil
}

func (n *Node) appendMarkers(partitions *partition.Set, a *plan.Append) error {
	err := partitions.ChangeLog(a.Name, a.Topic, func(l *storage.Log) error { return settle.Append(l, a.Epoch, a.Markers, a.End) })
	if err != nil {
		return fmt.Errorf("complete the transactions of %s: %w", a.Name, err)
	}
	for _, m := range a.Markers {
		n.logger.Info("Wrote a transaction marker that Kafka had skipped",
			"partition", a.Name, "transactional_id", m.ID, "first_offset", m.Offset, "outcome", m.Outcome())
	}
	return nil
}

// beginPoll is how often begin looks whether the image is durable.
const beginPoll = 5 * time.Millisecond

// begin gives a voter without metadata the plan's image.
func (n *Node) begin(ctx context.Context, o *Options) error {
	p, self := n.stored().plan, o.Registration.Node
	begun := func() bool { return len(o.Quorum.Members().Voters) > 0 }
	m := p.Members[self]
	begins := m != nil && m.Directory == o.Registration.Directory && slices.Contains(p.Voters, self) && len(p.Image) > 0
	switch {
	case begun():
		return nil
	case o.Network == nil && (!begins || len(p.Voters) > 1):
		return fmt.Errorf("data directory %s has no metadata of a single node, and was adopted with the voters %v: "+
			"give it the configuration that it had then, or restore its metadata log", n.dir, p.Voters)
	case !begins:
		return nil
	}
	image, err := meta.DecodeSnapshot(p.Image)
	if err == nil {
		err = o.Quorum.Begin(ctx, p.Quorum(), image)
	}
	if err != nil && !errors.Is(err, quorum.ErrBegun) {
		return fmt.Errorf("begin with Kafka's metadata: %w", err)
	}
	for !begun() {
		if err := retry.Sleep(ctx, beginPoll); err != nil {
			return err
		}
	}
	if len(p.Voters) == 1 {
		return o.Quorum.Campaign(ctx)
	}
	return nil
}

// Registered drops the plan's image, which has keys that may be revoked later. A majority of the voters has it by now.
func (n *Node) Registered() error {
	p := *n.stored().plan
	if len(p.Image) == 0 {
		return nil
	}
	p.Image = nil
	return n.store(&p, true)
}
