// Command chronik is the command line for a cluster of chronik or of Apache Kafka.
//
// This package has only the tree of commands. Each is a package below internal/cli.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/chronik/chronik/internal/cli"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the program at once
	env := &cli.Env{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}
	os.Exit(env.Run(ctx, newRoot(env), os.Args[1:]))
}
