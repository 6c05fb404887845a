package figures

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/machine"
)

// options is the command line.
type options struct {
	server      string
	runs        int
	idle        time.Duration
	commits     time.Duration
	connections int
	// schemas and validated are the sizes for RunSchemas.
	schemas, validated int
	// flags are added to the server's.
	flags []string
}

// Run takes the figures, and returns the exit code.
func Run(ctx context.Context, args []string) int {
	return runAll(ctx, args, starts, idleUsage, connections, commits, clusterStarts, clusterIdleUsage, clusterFailover)
}

// RunSchemas takes the figures of the schema registry and of validation, and returns the exit code.
func RunSchemas(ctx context.Context, args []string) int {
	return runAll(ctx, args, registry, validation)
}

// measurement takes some figures.
type measurement func(context.Context, options) ([]series, error)

func runAll(ctx context.Context, args []string, all ...measurement) int {
	if err := run(ctx, parseOptions(args), os.Stdout, all); err != nil {
		fmt.Fprintln(os.Stderr, "figures:", err)
		return 1
	}
	return 0
}

func parseOptions(args []string) options {
	var o options
	set := flag.NewFlagSet("figures", flag.ExitOnError)
	set.StringVar(&o.server, "server", "bin/chronik-server", "the chronik-server to measure")
	set.IntVar(&o.runs, "runs", 5, "how often each figure is taken")
	set.DurationVar(&o.idle, "idle", 10*time.Second, "how long brokers are watched while nobody asks anything of them")
	set.DurationVar(&o.commits, "commits", 5*time.Second, "how long offsets are committed for")
	set.IntVar(&o.connections, "connections", 10_000, "idle connections")
	set.IntVar(&o.schemas, "schemas", 100_000, "figures-schemas: how many schemas the registry holds")
	set.IntVar(&o.validated, "validated", 2_000_000, "figures-schemas: how many records are written at each level of validation")
	_ = set.Parse(args) // or it exits
	return o
}

// run measures each figure on new brokers, so that none affects another.
func run(ctx context.Context, o options, out io.Writer, all []measurement) error {
	started := time.Now()
	fmt.Fprintf(out, "load average before: %s\n", machine.Load())
	for _, take := range all {
		taken, err := take(ctx, o)
		if err != nil {
			return err
		}
		for _, s := range taken {
			fmt.Fprintln(out, s)
		}
	}
	fmt.Fprintf(out, "load average after: %s; %d runs each, %.0f s in all\n", machine.Load(), o.runs, time.Since(started).Seconds())
	return nil
}
