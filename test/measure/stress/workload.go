package stress

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/nodes"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

// workload is one kind of stress.
type workload struct {
	name, what string
	layout     comparison.Layout
	// settings are the brokers', as name=value.
	settings []string
	// env applies only to chronik. A JVM has its limits on the command line.
	env []string
	// files returns how many open files a process needs for the workload.
	files func(o *Options) int
	// prepare, if not nil, runs before the nodes start.
	prepare func(*env) error
	run     func(*env) error
}

func workloads() []workload {
	return []workload{
		partitions(comparison.ThreeNodes, "RF 3"), partitions(comparison.OneNode, "RF 1 on one node"),
		producers(), connections(), cold(), catchUp(), slow(), slowDisk(), large(), overload(), encrypted(),
	}
}

// runWorkload runs a workload on its own cluster, and prints its table to out.
func runWorkload(ctx context.Context, o Options, shared *harness.Env, s workload, out io.Writer) error {
	if s.files != nil {
		if err := harness.AllowFiles(s.files(&o)); err != nil {
			return err
		}
	}
	prepared, err := o.newCluster(ctx, shared, s)
	if err != nil {
		return err
	}
	e := &env{Options: o, ctx: ctx, shared: shared, name: s.name}
	e.results = table.New(fmt.Sprintf("%s (%s): %s", s.name, o.Target, s.what))
	defer e.results.Print(out)
	return shared.Manage(ctx, prepared, func(c *harness.Cluster) error {
		e.cluster = c
		if s.prepare != nil {
			if err := s.prepare(e); err != nil {
				return err
			}
		}
		if err := c.Start(ctx, c.IDs()...); err != nil {
			return err
		}
		if err := c.AwaitBrokers(ctx); err != nil {
			return err
		}
		return errors.Join(s.run(e), e.end())
	})
}

// newCluster prepares the nodes, without starting them.
func (o *Options) newCluster(ctx context.Context, shared *harness.Env, s workload) (c *cluster.Cluster, err error) {
	if o.Target == "kafka" {
		tools, _, err := shared.InstallKafka(ctx)
		if err != nil {
			return nil, err
		}
		if s.layout == comparison.OneNode {
			return cluster.OneKafka(ctx, tools, nodes.KafkaSettings(s.settings...)...)
		}
		return cluster.Kafka(ctx, tools, nodes.KafkaSettings(s.settings...)...)
	}
	if s.layout == comparison.OneNode {
		c, err = cluster.OneChronik(shared.Server)
	} else {
		c, err = cluster.Chronik(shared.Server, s.env...)
	}
	if err == nil {
		nodes.ConfigureChronik(c, s.settings...)
	}
	return c, err
}
