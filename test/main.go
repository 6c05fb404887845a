package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/chronik/chronik/test/console"
	"github.com/chronik/chronik/test/faults"
	"github.com/chronik/chronik/test/interop"
	"github.com/chronik/chronik/test/measure/catchup"
	"github.com/chronik/chronik/test/measure/failover"
	"github.com/chronik/chronik/test/measure/figures"
	"github.com/chronik/chronik/test/measure/guard"
	"github.com/chronik/chronik/test/measure/many"
	"github.com/chronik/chronik/test/measure/metadata"
	"github.com/chronik/chronik/test/measure/mirroring"
	"github.com/chronik/chronik/test/measure/operator"
	"github.com/chronik/chronik/test/measure/profile"
	"github.com/chronik/chronik/test/measure/stress"
)

// program is a subcommand.
type program struct {
	name string
	what string
	// run takes the arguments after the name, and returns the exit code. The first signal cancels the context.
	run func(ctx context.Context, args []string) int
}

func programs() []program {
	return []program{
		{"interop", "runs Kafka's tools and other clients against chronik", interop.Run},
		{"acceptance", "goes through what three nodes must do, step by step", interop.RunAcceptance},
		{"console", "clicks through the console in a browser; takes its screenshots and figures", console.Run},
		{"faults", "injects faults into clusters of real processes, and checks their guarantees", faults.Run},
		{"stress", "puts three nodes under extreme loads, and verifies their records", stress.Run},
		{"failover", "measures how long clients wait when a node dies, is paused or restarts", failover.Run},
		{"catchup", "measures how fast a returning follower catches up, and the latency meanwhile", catchup.Run},
		{"mirroring", "measures a mirror beside MirrorMaker 2, from the same Kafka", mirroring.Run},
		{"figures", "measures start, idle memory and CPU, connections and commits", figures.Run},
		{"figures-schemas", "measures the schema registry, and the validation of records", figures.RunSchemas},
		{"figures-many", "measures three nodes with 10,000 partitions, three replicas each", many.Run},
		{"metadata", "measures the metadata of 1,000,000 partitions, in its own process", metadata.Run},
		{"operator", "measures the commands of chronik, and topic grep over 10 million records", operator.Run},
		{"profile", "loads three nodes, and says what a batch costs them and where", profile.Run},
		{"guard", "compares the benchmarks with those of another commit", guard.Run},
	}
}

const examples = `
Examples:
  make build                                       # they start bin/chronik-server
  go run ./test interop -suite kcat                # one suite of clients
  go run ./test failover -trials 3 -client franz   # a few figures, quickly
  go run ./test interop --help                     # the flags of one of them

make has targets for them, which build first.
`

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// run runs the subcommand that args names, and returns its exit code.
func run(ctx context.Context, args []string, out, stderr io.Writer) int {
	if len(args) == 0 || args[0] == "--help" || args[0] == "-help" || args[0] == "-h" || args[0] == "help" {
		usage(out)
		return 0
	}
	for _, p := range programs() {
		if p.name == args[0] {
			return p.run(ctx, args[1:])
		}
	}
	fmt.Fprintf(stderr, "test: there is no %q; there are:\n\n", args[0])
	list(stderr)
	return 2
}

func usage(out io.Writer) {
	fmt.Fprint(out, "Drives whole brokers from outside.\n\nUsage:\n  go run ./test NAME [flags]\n\nNames:\n")
	list(out)
	fmt.Fprint(out, examples)
}

func list(out io.Writer) {
	for _, p := range programs() {
		fmt.Fprintf(out, "  %-12s  %s\n", p.name, p.what)
	}
}
