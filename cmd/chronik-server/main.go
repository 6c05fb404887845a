// As in go.mod, whose godebug lines go install ignores.
//go:debug x509negativeserial=1

// Command chronik-server runs one chronik broker.
//
// It turns the command line into a configuration, builds a broker from it and runs that until a signal arrives. It exits
// with 0 after a clean shutdown, 1 if the broker failed or could not start (one sentence on standard error says why),
// and 2 for a usage error. Under systemd, an invalid setting gives 78 instead of 1. Its own goroutines only wait for
// signals and announce readiness; all others belong to the broker.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/chronik/chronik/internal/platform/logging"
	"github.com/chronik/chronik/internal/platform/tuning"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Exit codes.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2
	// exitSettings is EX_CONFIG of sysexits.h. The systemd unit does not restart the node after it.
	exitSettings = 78
)

func main() {
	os.Exit(run(context.Background(), os.Args[1:], os.Stdout, os.Stderr, process{tune: tuning.CoarsenTimers, build: brokerOn(vfs.OS())}))
}

// run is main with its environment passed as arguments, for tests. It returns the exit code.
func run(ctx context.Context, args []string, stdout, stderr io.Writer, p process) int {
	cmd := newRootCommand(p)
	cmd.SetArgs(args)
	cmd.SetOut(escaping(stdout))
	cmd.SetErr(stderr)
	err := cmd.ExecuteContext(ctx)
	if err == nil {
		return exitOK
	}
	queue := logging.NewQueue(stderr, nil) // a node that has failed must exit, even if nobody reads why
	defer queue.Flush()
	fmt.Fprintf(escaping(queue), "chronik-server: %v\n", err) //nolint:errcheck // nobody is left to be told
	if _, ok := errors.AsType[*usageError](err); ok {
		fmt.Fprintf(queue, "See chronik-server --help.\n") //nolint:errcheck // as above
		return exitUsage
	}
	if errors.As(err, new(serviceSettingsError)) {
		return exitSettings
	}
	return exitFailed
}

// usageError is an error in the command line, as opposed to a failure to start.
type usageError struct{ err error }

func (e *usageError) Error() string { return e.err.Error() }
func (e *usageError) Unwrap() error { return e.err }

// serviceSettingsError is an invalid setting of a node that systemd has started.
type serviceSettingsError struct{ error }
