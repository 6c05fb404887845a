// Command chronik-sim runs simulated clusters from seeds and reports violated invariants.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
)

// Exit codes.
const (
	exitOK     = 0 // no violation, or all requested mistakes were found
	exitFailed = 1 // a violation, or a planted mistake was not found
	exitUsage  = 2 // bad arguments, or the command could not run
)

func main() {
	if len(os.Args) == 2 && os.Args[1] == workerArgument {
		work(os.Stdin, os.Stdout)
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

// run runs the command and returns its exit code. If ctx ends, it reports the results so far.
func run(ctx context.Context, args []string, out, log io.Writer) int {
	o, err := parse(args, log)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return exitOK
	case err != nil:
		_, _ = fmt.Fprintf(log, "chronik-sim: %v\n", err)
		return exitUsage
	}
	passed := true
	switch {
	case o.listPlants:
		err = listPlants(out)
	case len(o.sought) > 0:
		passed, err = withMistakes(ctx, o, out, log)
	case o.replays:
		passed, err = replay(o, out)
	default:
		passed, err = runSeeds(ctx, o, out, log)
	}
	switch {
	case err != nil:
		_, _ = fmt.Fprintf(log, "chronik-sim: %v\n", err)
		return exitUsage
	case !passed:
		return exitFailed
	}
	return exitOK
}
