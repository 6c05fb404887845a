package interop

import (
	"context"
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// Run runs the suites of a command line. It returns the exit code: 1 where a check has failed, 2 where
// nothing could be checked.
func Run(ctx context.Context, args []string) int {
	failed, err := run(ctx, parseOptions(args))
	if err != nil {
		fmt.Fprintln(os.Stderr, "interop:", err)
		return 2
	}
	if failed > 0 {
		return 1
	}
	return 0
}

func parseOptions(args []string) harness.Options {
	var o harness.Options
	set := flag.NewFlagSet("interop", flag.ExitOnError)
	set.StringVar(&o.Server, "server", "bin/chronik-server", "the chronik-server to start")
	set.StringVar(&o.Cache, "cache", ".cache/interop", "directory that keeps what is installed")
	set.BoolVar(&o.Keep, "keep", false, "keep the nodes' directories and logs")
	var suite string
	set.StringVar(&o.Broker, "broker", "", "host:port of a running broker (empty: start -server)")
	set.StringVar(&o.DataDir, "data-dir", "", "data directory of a stopped broker, for -suite dump-log")
	set.StringVar(&suite, "suite", "", "suites to run, by comma (empty: all): "+strings.Join(suiteNames(), ", "))
	set.StringVar(&o.Dashboards, "dashboards", "",
		"directory with Grafana's files in jmx/, strimzi/ or reporter/, whose expressions -suite dashboards runs")
	set.BoolVar(&o.Long, "long", false, "the long form of the suites that have one: transactions, streams, connect, security, authorizer, tiering, tenants")
	set.BoolVar(&o.CI, "ci", false, "leave out the suites that run nightly, and take the short form of the others")
	set.IntVar(&o.Kafka, "kafka", 0, "run the same suites against so many nodes of Apache Kafka, one or three, to see that they are fair")
	_ = set.Parse(args) // or it exits
	if suite != "" {
		o.Suites = strings.Split(suite, ",")
	}
	return o
}

// run installs, starts, checks and reports; it returns how many checks failed.
func run(ctx context.Context, o harness.Options) (failed int, err error) {
	list, err := chosen(o)
	if err != nil {
		return 0, err
	}
	place, err := install.NewPlace(o.Cache)
	if err != nil {
		return 0, err
	}
	started := time.Now()
	rep := checks.NewReport(os.Stdout)
	t := &toolchain.Tools{Place: place}
	list = installAll(ctx, t, rep, list)
	fmt.Printf("installed in %.0f s\n", time.Since(started).Seconds())

	runner{options: o, tools: t, report: rep}.runStages(ctx, list)
	return rep.Summary(time.Since(started)), nil
}

// installAll prepares the tools of each suite in order and returns the suites whose
// tools are there; the others count as failed.
func installAll(ctx context.Context, t *toolchain.Tools, rep *checks.Report, list []suite) []suite {
	var ready []suite
	for _, s := range list {
		if err := s.install(ctx, t); err != nil {
			rep.Add(checks.Result{Suite: s.name, Check: "install", Err: err})
			continue
		}
		ready = append(ready, s)
	}
	return ready
}
