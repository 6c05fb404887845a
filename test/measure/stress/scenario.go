package stress

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
)

// scenario is one kind of stress.
type scenario struct {
	name, what string
	// settings are the brokers', by Kafka's names.
	settings map[string]string
	// env applies only to chronik. A JVM has its limits on the command line.
	env []string
	// files returns how many open files a process needs for the scenario.
	files func(o *options) int
	// prepare, if not nil, runs before the nodes start.
	prepare func(*env) error
	run     func(*env) error
}

func scenarios() []scenario {
	return []scenario{partitions(), producers(), connections(), cold(), catchUp(), slow(), slowDisk(), large(), overload(), encrypted()}
}

// runScenario runs a scenario on its own cluster. It keeps the directory if the scenario fails.
func runScenario(ctx context.Context, o options, s scenario, out io.Writer) (err error) {
	fmt.Fprintf(out, "\n%s: %s\n", s.name, s.what)
	if s.files != nil {
		if err := allowFiles(s.files(&o)); err != nil {
			return err
		}
	}
	c, err := o.newCluster(ctx, s)
	if err != nil {
		return err
	}
	e := &env{options: o, ctx: ctx, out: out, progress: os.Stderr, name: s.name, cluster: c}
	defer func() {
		keep := err != nil && ctx.Err() == nil
		if keep {
			err = fmt.Errorf("%w\n  logs and data are kept in %s", err, c.Dir)
		}
		err = errors.Join(err, c.Close(keep))
		for _, g := range e.cgroups {
			err = errors.Join(err, g.Remove())
		}
	}()
	if s.prepare != nil {
		if err := s.prepare(e); err != nil {
			return err
		}
	}
	if err := e.open(); err != nil {
		return err
	}
	defer e.close()
	if err := errors.Join(s.run(e), e.end()); err != nil {
		return err
	}
	if e.violations != nil {
		return errors.New(strings.Join(e.violations, "; "))
	}
	return nil
}

// newCluster prepares three nodes, without starting them.
func (o *options) newCluster(ctx context.Context, s scenario) (*cluster.Cluster, error) {
	if o.target == "chronik" {
		env := s.env
		for name, value := range s.settings {
			env = append(env, "CHRONIK_"+strings.ToUpper(strings.ReplaceAll(name, ".", "_"))+"="+value)
		}
		return cluster.Chronik(o.server, env...)
	}
	place, err := install.NewPlace(o.cache)
	if err != nil {
		return nil, err
	}
	tools, err := kafka.Install(ctx, place)
	if err != nil {
		return nil, err
	}
	var properties []string
	for name, value := range s.settings {
		properties = append(properties, name+"="+value)
	}
	return cluster.Kafka(ctx, tools, properties...)
}
