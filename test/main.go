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
	"github.com/chronik/chronik/test/fixture"
	"github.com/chronik/chronik/test/interop"
	"github.com/chronik/chronik/test/matrix"
	"github.com/chronik/chronik/test/measure"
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
		{"console", "clicks through the console in a browser; takes its screenshots and figures", console.Run},
		{"faults", "injects faults into clusters of real processes, and checks their guarantees", faults.Run},
		{"fixture", "has a release store data of every kind, which every later build must open", fixture.Run},
		{"matrix", "takes each client library through a cluster's ordinary events", matrix.Run},
		{"measure", "measures a scenario, and prints its figures as Markdown tables", measure.Run},
	}
}

const examples = `
Examples:
  make build                                       # they start bin/chronik-server
  go run ./test interop -suite kcat                # one suite of clients
  go run ./test measure failover -trials 3         # a few figures, quickly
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
	if measure.IsScenario(args[0]) {
		return measure.Run(ctx, args)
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
		fmt.Fprintf(out, "  %-15s  %s\n", p.name, p.what)
	}
	fmt.Fprint(out, "\nScenarios of measure (the word measure may be left out):\n")
	measure.List(out)
}
