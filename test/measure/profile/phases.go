package profile

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/measure/harness"
)

// warmUp is how long the load runs before anything is measured.
const warmUp = 2 * time.Second

// readyInterval is the time between two questions whether a node is in sync.
const readyInterval = 25 * time.Millisecond

// memProfileRate makes Go sample allocations every 32 KiB instead of every 512 KiB, because a node allocates little.
const memProfileRate = "GODEBUG=memprofilerate=32768"

// kinds are the profiles that are taken, in the order in which they are shown.
func kinds() []string { return []string{"cpu", "allocs", "block", "mutex"} }

// profileCluster runs a cluster under load, and goes through the phases. The load is started anew after the first, so that
// the clients' figures are of that phase alone.
func profileCluster(ctx context.Context, o Options) (*results, error) {
	f := &results{shape: o.shape.Shape}
	err := withCluster(ctx, o, []string{memProfileRate}, func(nodes []*cluster.Node, t *traffic) (err error) {
		f.clients, err = t.during(ctx, func() error { return f.count(ctx, t.nodes, o.length) })
		if err != nil || o.CountsOnly {
			return err
		}
		_, err = t.during(ctx, func() error {
			if err := profiles(ctx, o, nodes); err != nil {
				return err
			}
			return f.calls.take(ctx, nodes, o.third())
		})
		return err
	})
	return f, err
}

// withCluster starts a cluster, prepares the shape's topic, and calls do.
func withCluster(ctx context.Context, o Options, env []string, do func([]*cluster.Node, *traffic) error) error {
	return o.env.WithChronik(ctx, env, func(c *harness.Cluster) error {
		for _, n := range c.Nodes {
			if err := harness.AwaitInSync(ctx, n, time.Minute, readyInterval); err != nil {
				return err
			}
		}
		t := &traffic{nodes: c, shape: o.shape.Shape}
		if err := t.prepare(ctx); err != nil {
			return err
		}
		return do(c.Nodes, t)
	})
}

// count is the first phase: it reads the nodes' counters before and after the given time, and watches their resource use.
func (f *results) count(ctx context.Context, c *harness.Cluster, length time.Duration) (err error) {
	f.nodes, err = countDuring(ctx, c.Nodes, func() (err error) {
		f.used, err = c.Idle(ctx, length)
		return err
	})
	for i, node := range f.nodes {
		node[cpuSeconds] = f.used.NodeCPU[i].Seconds()
	}
	return err
}

// profiles takes and saves the profiles. The runtime reports allocations as of the last garbage collection, so one is forced
// before and after.
func profiles(ctx context.Context, o Options, nodes []*cluster.Node) error {
	const collected = "heap?gc=1"
	for _, pages := range []map[string]string{
		{"allocs-before": collected},
		{"cpu": seconds("profile", o.length)},
		{"allocs-after": collected},
		{"block": seconds("block", o.third()), "mutex": seconds("mutex", o.third())},
	} {
		if err := profile(ctx, o, nodes, pages); err != nil {
			return err
		}
	}
	for _, n := range nodes {
		file := func(kind string) string { return profileFile(o.Dir, strconv.Itoa(n.ID), kind) }
		if err := subtract(file("allocs-before"), file("allocs-after"), file("allocs")); err != nil {
			return err
		}
	}
	return nil
}

// third returns the duration of the shorter phases.
func (o *Options) third() time.Duration { return max(time.Second, o.length/3) }

func seconds(page string, length time.Duration) string {
	return fmt.Sprintf("%s?seconds=%d", page, int(length.Seconds()))
}

// profile fetches pprof pages from all nodes concurrently. pages maps the name to save under to the page.
func profile(ctx context.Context, o Options, nodes []*cluster.Node, pages map[string]string) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, n := range nodes {
		for name, page := range pages {
			g.Go(func() error {
				body, err := harness.AdminPage(ctx, n, "/debug/pprof/"+page)
				if err != nil {
					return fmt.Errorf("take a profile (%s) of node %d: %w", name, n.ID, err)
				}
				return os.WriteFile(profileFile(o.Dir, strconv.Itoa(n.ID), name), body, 0o644)
			})
		}
	}
	return g.Wait()
}

// countDuring returns the increase of each node's counters while do runs.
func countDuring(ctx context.Context, nodes []*cluster.Node, do func() error) ([]counters, error) {
	before, err := countAll(ctx, nodes)
	if err != nil {
		return nil, err
	}
	if err := do(); err != nil {
		return nil, err
	}
	after, err := countAll(ctx, nodes)
	if err != nil {
		return nil, err
	}
	for i := range after {
		after[i] = after[i].since(before[i])
	}
	return after, nil
}

func countAll(ctx context.Context, nodes []*cluster.Node) ([]counters, error) {
	all := make([]counters, len(nodes))
	g, ctx := errgroup.WithContext(ctx)
	for i, n := range nodes {
		g.Go(func() (err error) {
			all[i], err = countNode(ctx, n)
			return err
		})
	}
	return all, g.Wait()
}
