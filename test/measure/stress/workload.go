package stress

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

// workload is one kind of stress.
type workload struct {
	name, what string
	// settings are the brokers', by Kafka's names.
	settings map[string]string
	// env applies only to chronik. A JVM has its limits on the command line.
	env []string
	// files returns how many open files a process needs for the workload.
	files func(o *Options) int
	// prepare, if not nil, runs before the nodes start.
	prepare func(*env) error
	run     func(*env) error
}

func workloads() []workload {
	return []workload{partitions(), producers(), connections(), cold(), catchUp(), slow(), slowDisk(), large(), overload(), encrypted()}
}

// runWorkload runs a workload on its own cluster, and prints its table to out.
func runWorkload(ctx context.Context, o Options, shared *harness.Env, s workload, out io.Writer) error {
	if s.files != nil {
		if err := allowFiles(s.files(&o)); err != nil {
			return err
		}
	}
	nodes, err := o.newCluster(ctx, shared, s)
	if err != nil {
		return err
	}
	e := &env{Options: o, ctx: ctx, shared: shared, name: s.name}
	e.results = table.New(fmt.Sprintf("%s (%s): %s", s.name, o.Target, s.what))
	defer e.results.Print(out)
	err = shared.Manage(ctx, nodes, func(c *harness.Cluster) error {
		e.cluster = c
		if s.prepare != nil {
			if err := s.prepare(e); err != nil {
				return err
			}
		}
		if err := e.open(); err != nil {
			return err
		}
		err := errors.Join(s.run(e), e.end())
		if e.violations != nil {
			err = errors.Join(err, errors.New(strings.Join(e.violations, "; ")))
		}
		return err
	})
	for _, g := range e.cgroups { // only an empty cgroup can be removed
		err = errors.Join(err, g.Remove())
	}
	return err
}

// newCluster prepares three nodes, without starting them.
func (o *Options) newCluster(ctx context.Context, shared *harness.Env, s workload) (*cluster.Cluster, error) {
	if o.Target == "chronik" {
		env := s.env
		for name, value := range s.settings {
			env = append(env, "CHRONIK_"+strings.ToUpper(strings.ReplaceAll(name, ".", "_"))+"="+value)
		}
		return cluster.Chronik(shared.Server, env...)
	}
	tools, _, err := shared.InstallKafka(ctx)
	if err != nil {
		return nil, err
	}
	properties := harness.PromptDeletion()
	for name, value := range s.settings {
		properties = append(properties, name+"="+value)
	}
	return cluster.Kafka(ctx, tools, properties...)
}
