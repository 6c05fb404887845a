// As in go.mod, whose godebug lines go install ignores.
//go:debug x509negativeserial=1

// Command chronik is the command-line client for chronik and Apache Kafka clusters.
//
// This package only assembles the command tree. Each command is implemented in a package below internal/tools/cli.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/chronik/chronik/internal/tools/cli"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal kills the program immediately
	env := &cli.Env{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}
	os.Exit(env.Run(ctx, newRoot(env), os.Args[1:]))
}
