package failover

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/machine"
)

// options is the command line.
type options struct {
	server string
	target string
	client string
	cache  string
	kinds  []string
	trials int
	keep   bool
}

// Run measures what a command line says, and returns the exit code.
func Run(ctx context.Context, args []string) int {
	if err := measure(ctx, parseOptions(args), os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "failover:", err)
		return 1
	}
	return 0
}

func parseOptions(args []string) options {
	var o options
	set := flag.NewFlagSet("failover", flag.ExitOnError)
	var only string
	set.StringVar(&o.server, "server", "bin/chronik-server", "the chronik-server to measure")
	set.StringVar(&o.target, "target", "chronik", "what to measure: chronik or kafka")
	set.StringVar(&o.client, "client", "both", "the client to measure with: java, franz or both")
	set.StringVar(&o.cache, "cache", ".cache/interop", "directory that keeps what is installed")
	set.StringVar(&only, "kinds", "", "kinds of faults, by comma (empty: all): "+strings.Join(kindNames(), ", "))
	set.IntVar(&o.trials, "trials", 20, "how often each kind of fault is injected")
	set.BoolVar(&o.keep, "keep", false, "keep the nodes' directories and logs")
	_ = set.Parse(args) // or it exits
	if only != "" {
		o.kinds = strings.Split(only, ",")
	}
	return o
}

func kindNames() []string {
	var names []string
	for _, k := range kinds() {
		names = append(names, k.name)
	}
	return names
}

func (o options) check() error {
	for _, name := range o.kinds {
		if !slices.Contains(kindNames(), name) {
			return fmt.Errorf("-kinds: no kind %q; there are: %s", name, strings.Join(kindNames(), ", "))
		}
	}
	switch {
	case o.target == "kafka" && slices.Contains(o.kinds, "leader cut off"):
		return errors.New("-target kafka: its nodes have no networks of their own that could be cut; leave \"leader cut off\" " +
			"out of -kinds")
	case !slices.Contains([]string{"chronik", "kafka"}, o.target):
		return fmt.Errorf("-target %s: chronik or kafka", o.target)
	case !slices.Contains([]string{"java", "franz", "both"}, o.client):
		return fmt.Errorf("-client %s: java, franz or both", o.client)
	case o.trials < 1:
		return errors.New("-trials: at least 1")
	}
	return nil
}

// measure starts a cluster, runs the trials of each kind, and prints the results, even if the run fails midway.
func measure(ctx context.Context, o options, out io.Writer) (err error) {
	if err := o.check(); err != nil {
		return err
	}
	r, err := newRun(ctx, o, out)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.close(err != nil || o.keep)) }()
	began := time.Now()
	fmt.Fprintf(out, "%s, nodes in %s, load average %s\n", o.target, r.cluster.Dir, machine.Load())
	err = r.runTrials(ctx)
	table(out, r.series)
	fmt.Fprintf(out, "%d records acknowledged, %d read back and compared; %.0f s, load average %s\n",
		r.acknowledged, r.read, time.Since(began).Seconds(), machine.Load())
	return err
}
