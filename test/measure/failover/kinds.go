package failover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

const (
	// pauseLength is how long a node stays paused or cut off.
	pauseLength = 5 * time.Second
	// deadLength is how long a killed node stays down. It is longer than chronik's sessions and leases, so that all
	// consequences of the death occur.
	deadLength = 2500 * time.Millisecond
)

// kind is a kind of fault.
type kind struct {
	name string
	// leads means that the affected node leads the partitions, and controls that it is the active controller.
	leads, controls bool
	// writes means that the time until a topic can be created is measured too.
	writes bool
	// silent means that connections stay open without responses, so that a client may wait for its request timeout.
	silent bool
	// graceful means that no node fails, so the time until the ISR is full again is not reported.
	graceful bool
	// cuts means that the nodes need their own network namespaces, which requires root.
	cuts bool
	// partitions is the topic's minimum number of partitions. Each client writes to only one.
	partitions int
	// replicas is the replication factor. 0 means a replica on each node.
	replicas int
	// reordered means that the leader is not the preferred replica.
	reordered bool
	// inject causes the fault. heal undoes it, and returns once the node is on its way back.
	inject func(context.Context, *trial, *cluster.Node) error
	heal   func(ctx context.Context, r *run, injected time.Time, n *cluster.Node) error
	goal   string // of the longest gap, or of the creation of a topic if the node does not lead
}

func kinds() []kind {
	return []kind{
		// The baseline: the gaps that the machine causes by itself.
		{name: "nothing", leads: true, graceful: true, inject: func(context.Context, *trial, *cluster.Node) error { return nil },
			heal: func(ctx context.Context, _ *run, injected time.Time, _ *cluster.Node) error {
				return retry.Sleep(ctx, deadLength-time.Since(injected))
			}},
		{name: "leader killed", leads: true, inject: kill, heal: start, goal: "median ≤ 500, all ≤ 1000"},
		{name: "controller killed", controls: true, writes: true, inject: kill, heal: start, goal: "≤ 1000"},
		{name: "both killed", leads: true, controls: true, writes: true, inject: kill, heal: start, goal: "≤ 2000"},
		{name: "leader paused", leads: true, silent: true, inject: pause, heal: resume, goal: "≤ 3000"},
		// Clients reach it, the other nodes do not.
		{name: "leader cut off", leads: true, cuts: true, inject: cut, heal: reconnect, goal: "≤ 3000"},
		{name: "leader restarted", leads: true, graceful: true, inject: restart, heal: noHeal, goal: "≤ 100"},
		{name: "both restarted", leads: true, controls: true, graceful: true, inject: restart, heal: noHeal, goal: "≤ 100"},
		// When a node returns, many partitions move back to it at once.
		{name: "leaders handed back", leads: true, graceful: true, partitions: 50, reordered: true,
			inject: electPreferred, heal: noHeal, goal: "≤ 100"},
		{name: "partitions moved", leads: true, graceful: true, partitions: 10, replicas: 2, inject: moveAway, heal: noHeal, goal: "≤ 100"},
	}
}

func kill(_ context.Context, _ *trial, n *cluster.Node) error { return n.Kill() }

func start(ctx context.Context, _ *run, injected time.Time, n *cluster.Node) error {
	return errors.Join(retry.Sleep(ctx, deadLength-time.Since(injected)), n.Start())
}

func pause(_ context.Context, _ *trial, n *cluster.Node) error { return n.Pause() }

func resume(ctx context.Context, _ *run, injected time.Time, n *cluster.Node) error {
	return errors.Join(retry.Sleep(ctx, pauseLength-time.Since(injected)), n.Resume())
}

func cut(_ context.Context, t *trial, n *cluster.Node) (err error) {
	t.uncut, err = t.cluster.CutOff(n.ID)
	return err
}

func reconnect(ctx context.Context, r *run, injected time.Time, _ *cluster.Node) error {
	return errors.Join(retry.Sleep(ctx, pauseLength-time.Since(injected)), r.uncut())
}

func restart(_ context.Context, _ *trial, n *cluster.Node) error {
	if _, err := n.Stop(); err != nil {
		return err
	}
	return n.Start()
}

func noHeal(context.Context, *run, time.Time, *cluster.Node) error { return nil }

// electPreferred triggers a preferred leader election.
func electPreferred(ctx context.Context, t *trial, _ *cluster.Node) error {
	elected, err := t.cluster.Admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, t.partitionSet())
	for _, p := range elected[t.topic] {
		if p.Err != nil {
			err = errors.Join(err, fmt.Errorf("partition %d: %w: %s", p.Partition, p.Err, p.ErrMessage))
		}
	}
	return err
}

// moveAway reassigns the node's replicas to the node that has none, and waits until that is done.
func moveAway(ctx context.Context, t *trial, n *cluster.Node) error {
	goes := slices.Index(t.order, n.ID)
	replicas := append([]int{t.order[len(t.order)-1]}, slices.Delete(slices.Clone(t.order[:t.replicas()]), goes, goes+1)...)
	if err := t.cluster.Reassign(ctx, t.topic, t.partitions(), replicas); err != nil {
		return err
	}
	for {
		moving, err := t.cluster.Admin.ListPartitionReassignments(ctx, t.partitionSet())
		if err != nil || len(moving) == 0 {
			return err
		}
		if err := retry.Sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
}

// partitionSet returns all partitions of the trial's topic.
func (t *trial) partitionSet() kadm.TopicsSet {
	set := kadm.TopicsSet{}
	for p := range int32(t.partitions()) {
		set.Add(t.topic, p)
	}
	return set
}
