package profile

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/machine"
)

const examples = `
Examples:
  go run ./test profile -shape callers                      128 synchronous senders, for 10 s
  go run ./test profile -shape large -seconds 30 -out large what 1 KiB records cost, kept in ./large
  go run ./test profile -shape partitions -rate 0 -counts   throughput, latency and costs, without profiles
  go run ./test profile -pgo default.pgo                    for the compiler, all shapes, 10 s each
  go run ./test profile -recovery                           how long a node takes to serve after kill -9, four loads
  go tool pprof -http=: large/node*.cpu.pprof               looked at in a browser afterwards
`

// options is the command line.
type options struct {
	server string
	shape  shape
	length time.Duration
	dir    string
	pgo    string // if set, write a profile for the compiler to this file instead of a report
	// countsOnly ends the run after its first phase.
	countsOnly bool
	// recoveries, if set, are the loads after which recovery is measured instead.
	recoveries []shape
}

// Run profiles three nodes, and returns the exit code.
func Run(ctx context.Context, args []string) int {
	o, err := parseOptions(flag.NewFlagSet("profile", flag.ExitOnError), args)
	if err != nil {
		fmt.Fprintln(os.Stderr, "profile:", err)
		return 2
	}
	do := run
	if o.pgo != "" {
		do = profileForCompiler
	}
	if o.recoveries != nil {
		do = measureRecoveries
	}
	if err := do(ctx, o, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "profile:", err)
		return 1
	}
	return 0
}

func parseOptions(set *flag.FlagSet, args []string) (options, error) {
	var o options
	set.StringVar(&o.server, "server", "bin/chronik-server", "the `chronik-server` to profile")
	name := set.String("shape", "callers", "what the load is like, a `name`:\n"+shapeLines())
	seconds := set.Int("seconds", 10, "how long costs are counted, and profiles taken afterwards; waits and system calls take a "+
		"third of it each")
	set.StringVar(&o.dir, "out", "", "the `directory` where profiles are kept (default: .cache/profile/SHAPE)")
	set.StringVar(&o.pgo, "pgo", "", "the `file` for a profile of all shapes, from which Go's compiler builds a faster program")
	set.BoolVar(&o.countsOnly, "counts", false, "count costs only: take no profiles, and count no system calls")
	recovery := set.Bool("recovery", false, "take no profiles, but kill a node after the load, and time its start; "+
		"without -shape for four loads")
	var c changes
	c.add(set)
	usage := set.Usage
	set.Usage = func() {
		usage()
		fmt.Fprint(set.Output(), examples)
	}
	if err := set.Parse(args); err != nil {
		return o, err
	}
	var known bool
	if o.shape, known = shapeNamed(*name); !known {
		return o, fmt.Errorf("-shape %s: there is no such shape; there are\n%s", *name, shapeLines())
	}
	if err := c.apply(&o.shape); err != nil {
		return o, err
	}
	if o.pgo != "" && (len(c) > 0 || o.countsOnly) {
		return o, errors.New("-pgo profiles all shapes as they are: leave out -rate, -partitions, -set, -follow and -counts")
	}
	if *recovery {
		if err := o.chooseRecoveries(set, seconds, len(c) > 0); err != nil {
			return o, err
		}
	}
	if *seconds < 1 {
		return o, fmt.Errorf("-seconds %d: it is 1 or more", *seconds)
	}
	o.length = time.Duration(*seconds) * time.Second
	if o.dir == "" {
		o.dir = filepath.Join(".cache", "profile", o.shape.name)
	}
	return o, nil
}

// chooseRecoveries sets the loads of -recovery, and its default for -seconds. changed says that flags vary the shape.
func (o *options) chooseRecoveries(set *flag.FlagSet, seconds *int, changed bool) error {
	given := map[string]bool{}
	set.Visit(func(f *flag.Flag) { given[f.Name] = true })
	if !given["seconds"] {
		*seconds = recoverySeconds
	}
	switch {
	case o.pgo != "" || o.countsOnly || given["out"]:
		return errors.New("-recovery takes no profiles and no counts: leave out -pgo, -counts and -out")
	case given["shape"]:
		o.recoveries = []shape{o.shape}
	case changed:
		return errors.New("-recovery runs its four loads as they are: name the one to vary with -shape")
	default:
		o.recoveries = recoveryShapes()
	}
	return nil
}

// run profiles a cluster under load, and prints and saves the report.
func run(ctx context.Context, o options, out io.Writer) (err error) {
	if err := os.MkdirAll(o.dir, 0o755); err != nil {
		return err
	}
	kept, err := os.Create(filepath.Join(o.dir, "report.txt"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, kept.Close()) }()
	out = io.MultiWriter(out, kept)
	fmt.Fprintf(out, "shape %s: %s; load average %s\n", o.shape.name, o.shape, machine.Load())
	found, err := profileCluster(ctx, o)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "load average afterwards %s\n\n", machine.Load())
	found.write(out)
	if o.countsOnly {
		return nil
	}
	return printTops(ctx, o.dir, out)
}
