package large

import (
	"context"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/stats"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
	"github.com/chronik/chronik/test/measure/waits"
)

const (
	// recoveryTimeout is how long the cluster may take to reach an expected state.
	recoveryTimeout = 2 * time.Minute
	pollInterval    = 100 * time.Millisecond
	// watchTime is how long an undisturbed cluster is measured.
	watchTime = 5 * time.Second
)

// The columns of the results.
const (
	tookColumn    = "takes, s"
	cpuColumn     = "nodes' CPU, % of a core"
	eagerColumn   = "eager client's longest wait, ms"
	defaultColumn = "default client's longest wait, ms"
)

// run is one cluster on its way through the phases.
type run struct {
	*Options
	env       *harness.Env
	nodes     *harness.Cluster
	producers *waits.Producers

	results, timeline *table.Table
}

// Run measures, and prints the results.
func (o *Options) Run(ctx context.Context, env *harness.Env) error {
	nodes, err := cluster.ChronikRacks(env.Server, o.Nodes)
	if err != nil {
		return err
	}
	title := fmt.Sprintf("%d nodes in three racks, %s partitions × 3", o.Nodes, table.Number(float64(o.Partitions)))
	r := &run{
		Options: o, env: env,
		results:  table.New(title, tookColumn, cpuColumn, eagerColumn, defaultColumn),
		timeline: table.New("Milliseconds after the kill"),
	}
	defer r.timeline.Print(env.Out)
	defer r.results.Print(env.Out)
	env.Logf("starting %s", title)
	return env.With(ctx, nodes, func(c *harness.Cluster) error {
		r.nodes = c
		return harness.Steps(ctx, r.create, r.idle, r.underLoad)
	})
}

func (r *run) create(ctx context.Context) error {
	for _, n := range r.nodes.Nodes {
		if err := n.AwaitReady(ctx); err != nil {
			return err
		}
	}
	r.env.Logf("creating the topics")
	return waits.CreateTopics(ctx, r.nodes, r.Partitions/2)
}

func (r *run) idle(ctx context.Context) error {
	if !r.wants(idlePhase) {
		return nil
	}
	r.env.Logf("watching the idle nodes")
	if err := retry.Sleep(ctx, watchTime); err != nil { // the new replicas write their replica state files
		return err
	}
	return r.watchCPU(ctx, "idle")
}

func (r *run) watchCPU(ctx context.Context, row string) error {
	used, err := r.nodes.Idle(ctx, watchTime)
	if err == nil {
		r.results.Row(row).Add(cpuColumn, 100*used.CPU.Seconds()/used.Took.Seconds())
	}
	return err
}

func (r *run) underLoad(ctx context.Context) (err error) {
	r.env.Logf("starting the load")
	if r.producers, err = waits.Start(ctx, r.nodes, r.Partitions/2, float64(r.Rate)/2); err != nil {
		return err
	}
	defer r.producers.Close()
	if err := r.producers.Settle(ctx); err != nil {
		return err
	}
	row := fmt.Sprintf("%d records/s, no fault", r.Rate)
	if err := r.measure(ctx, row, func() error { return r.watchCPU(ctx, row) }); err != nil {
		return err
	}
	for _, p := range phases() {
		for trial := 0; trial < r.Trials && r.wants(p.name); trial++ {
			if err := p.do(r, ctx); err != nil {
				return fmt.Errorf("phase %s: %w", p.name, err)
			}
		}
	}
	r.env.Logf("reading back")
	records, err := r.producers.ReadBack(ctx)
	if err != nil {
		return err
	}
	r.results.Notef("Both clients are franz-go. The eager one retries after %d ms, so its wait is almost all due to the brokers.",
		waits.Backoff.Milliseconds())
	r.results.Notef("All %s acknowledged records were read back, each once and in order.", table.Number(float64(records)))
	return nil
}

// measure runs a step, and adds the producers' longest waits to a row.
func (r *run) measure(ctx context.Context, row string, step func() error) error {
	r.env.Logf("%s %s", time.Now().Format(time.TimeOnly+".000"), row)
	longest, err := r.producers.During(ctx, step)
	if err == nil {
		r.results.Row(row).Add(eagerColumn, stats.Milliseconds(longest.Eager)).Add(defaultColumn, stats.Milliseconds(longest.Default))
	}
	return err
}

// timed is measure, and also adds the step's duration.
func (r *run) timed(ctx context.Context, row string, step func() error) error {
	return r.measure(ctx, row, func() error {
		began := time.Now()
		if err := step(); err != nil {
			return err
		}
		r.results.Row(row).Add(tookColumn, time.Since(began).Seconds())
		return nil
	})
}

// awaitInSync waits until a node reports a leader and a full ISR for all partitions, and returns them.
func (r *run) awaitInSync(ctx context.Context, node int) (all []cluster.Partition, err error) {
	err = cluster.Await(ctx, recoveryTimeout, pollInterval, func(ctx context.Context) error {
		all = nil
		for _, topic := range waits.Topics() {
			partitions, err := r.nodes.View.Topic(ctx, node, topic)
			if err != nil {
				return err
			}
			if err := cluster.FullISR(partitions); err != nil {
				return fmt.Errorf("topic %s: %w", topic, err)
			}
			all = append(all, partitions...)
		}
		return nil
	})
	return all, err
}

// start starts stopped nodes, and waits until each reports that it is in the ISR of all its partitions.
func (r *run) start(ctx context.Context, ids ...int) error {
	if err := r.nodes.Start(ctx, ids...); err != nil {
		return err
	}
	for _, id := range ids {
		if err := harness.AwaitInSync(ctx, r.nodes.Node(id), recoveryTimeout, pollInterval); err != nil {
			return fmt.Errorf("node %d is not ready: %w", id, err)
		}
	}
	return nil
}
