// Package harness is what the measuring scenarios share: the lifetime of a cluster, topics, and metrics. Loads, warm-ups and
// resource use are those of chronik-bench compare, which it applies to a scenario's cluster. It knows a node only from outside.
package harness

import (
	"context"
	"fmt"
	"io"

	"github.com/chronik/chronik/internal/tools/bench/warmup"
	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
)

// Units of size.
const (
	KiB = 1 << 10
	MiB = 1 << 20
	GiB = 1 << 30
)

// Env is what every scenario gets: the common flags, and the outputs.
type Env struct {
	Server string // the path of chronik-server
	Cache  string // the directory for installed programs
	Keep   bool   // keep the nodes' directories even after a success

	WarmUp warmup.Rule // when a JVM counts as warm

	Heading  string    // the command line, commit and machine; already written to Out
	Out      io.Writer // for results, in Markdown
	Progress io.Writer
}

// Logf prints a line of progress.
func (e *Env) Logf(format string, args ...any) { fmt.Fprintf(e.Progress, format+"\n", args...) }

// InstallKafka installs Apache Kafka, unless the cache has it.
func (e *Env) InstallKafka(ctx context.Context) (*kafka.Tools, *install.Place, error) {
	place, err := install.NewPlace(e.Cache)
	if err != nil {
		return nil, nil, err
	}
	tools, err := kafka.Install(ctx, place)
	return tools, place, err
}

// Steps runs steps in order, until one fails.
func Steps(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}
