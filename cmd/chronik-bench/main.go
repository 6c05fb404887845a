// As in go.mod, whose godebug lines go install ignores.
//go:debug x509negativeserial=1

// Command chronik-bench measures any Kafka cluster through the Kafka protocol. Its subcommands compare chronik with Apache
// Kafka (compare), measure consumer groups and share groups (groups), and measure the machine (limits).
//
// It converts flags to options, runs internal/tools/bench or one of its packages, and writes the result. Progress goes to
// standard error and the result to standard output. Its only goroutine waits for signals.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/platform/printable"
)

// Exit codes, as --help explains them.
const (
	exitOK      = 0
	exitFailed  = 1
	exitUsage   = 2
	exitNotHeld = 3
)

// gcPercent lets the heap grow to five times the live data. A consumer allocates a gigabyte a second. With Go's default of
// 100, garbage collection and page faults took a quarter of the client's CPU time, and limited it to 1.5 million records of
// 1 KiB a second. With 400 it reaches 1.8 million.
const gcPercent = 400

func main() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}
	os.Exit(run(context.Background(), os.Args[1:], os.Stdout, os.Stderr))
}

// run is main, with its environment as parameters. stderr must be safe for concurrent use, as a file is.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	return execute(ctx, newCommand(), args, stdout, stderr)
}

// execute runs a command and returns the exit code.
func execute(ctx context.Context, cmd *cobra.Command, args []string, stdout, stderr io.Writer) int {
	cmd.SetArgs(args)
	cmd.SetOut(stdout)
	cmd.SetErr(stderr)
	err := cmd.ExecuteContext(ctx)
	if err == nil {
		return exitOK
	}
	fmt.Fprintf(stderr, "chronik-bench: %s\n", printable.Lines(err.Error())) //nolint:errcheck // there is nowhere else to report it
	if _, ok := errors.AsType[*usageError](err); ok {
		fmt.Fprintf(stderr, "See chronik-bench --help.\n") //nolint:errcheck // as above
		return exitUsage
	}
	if _, ok := errors.AsType[*checkFailedError](err); ok {
		return exitNotHeld
	}
	return exitFailed
}

// usageError is an invalid command line.
type usageError struct{ err error }

func (e *usageError) Error() string { return e.err.Error() }
func (e *usageError) Unwrap() error { return e.err }

// checkFailedError means that the measurement succeeded, but its result violates a requirement.
type checkFailedError struct{ err error }

func (e *checkFailedError) Error() string { return e.err.Error() }
func (e *checkFailedError) Unwrap() error { return e.err }
