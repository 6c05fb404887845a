package acceptance

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/checks"
)

// options is the command line.
type options struct {
	server string
	cache  string
	keep   bool
}

// Run runs all phases, and returns the exit code: 1 if a check failed, 2 if the checks could not run.
func Run(ctx context.Context, args []string) int {
	failed, err := run(ctx, parseOptions(args))
	if err != nil {
		fmt.Fprintln(os.Stderr, "acceptance:", err)
		return 2
	}
	if failed > 0 {
		return 1
	}
	return 0
}

func parseOptions(args []string) options {
	var o options
	set := flag.NewFlagSet("acceptance", flag.ExitOnError)
	set.StringVar(&o.server, "server", "bin/chronik-server", "the chronik-server to start")
	set.StringVar(&o.cache, "cache", ".cache/interop", "directory that keeps what is installed")
	set.BoolVar(&o.keep, "keep", false, "keep the nodes' directories and logs")
	_ = set.Parse(args) // or it exits
	return o
}

// acceptance is what the phases share.
type acceptance struct {
	tools   *kafka.Tools
	cluster *cluster.Cluster
	view    *cluster.View
	report  *checks.Report
}

// run runs the phases in order on one cluster, and returns the number of failed checks. If any failed, it keeps the nodes'
// directories.
func run(ctx context.Context, o options) (failed int, err error) {
	place, err := install.NewPlace(o.cache)
	if err != nil {
		return 0, err
	}
	a := &acceptance{report: checks.NewReport(os.Stdout)}
	if a.tools, err = kafka.Install(ctx, place); err != nil {
		return 0, err
	}
	// The checks need the per-request lines of level debug. The environment sets it, so that the command line stays a
	// user's.
	if a.cluster, err = cluster.Chronik(o.server, "CHRONIK_LOG_LEVEL=debug"); err != nil {
		return 0, err
	}
	defer func() {
		keep := o.keep || failed > 0
		if keep {
			fmt.Println("kept", a.cluster.Dir)
		}
		err = errors.Join(err, a.cluster.Close(keep))
	}()
	if a.view, err = cluster.NewView(a.cluster); err != nil {
		return 0, err
	}
	defer a.view.Close()
	began := time.Now()
	for _, step := range []struct {
		name string
		run  func(*phase)
	}{{"metadata", metadataPhase}, {"acks", acksPhase}, {"failover", failoverPhase}, {"afterwards", shutdownPhase}} {
		step.run(&phase{Suite: &checks.Suite{Ctx: ctx, Name: step.name, Report: a.report, Explain: a.cluster.UnexpectedExits}, acceptance: a})
	}
	return a.report.Summary(time.Since(began)), nil
}
