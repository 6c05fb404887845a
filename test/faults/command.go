//go:build linux

package faults

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/internal/tools/nodes/nets"
	"github.com/chronik/chronik/test/faults/cluster"
	"github.com/chronik/chronik/test/faults/mount"
	"github.com/chronik/chronik/test/faults/plan"
)

// options is the command line.
type options struct {
	target string
	server string
	cache  string
	work   string
	runs   int
	seed   uint64
	length time.Duration
	kinds  []plan.Kind
	keep   bool
}

// Run runs the fault tests, or serves a disk if it is started as a disk's process. It returns the exit code: 1 if a
// guarantee was violated, 2 if the test could not run.
func Run(ctx context.Context, args []string) int {
	if len(args) == 3 && args[0] == diskCommand {
		signal.Ignore(os.Interrupt, syscall.SIGTERM) // it exits when its input ends
		if err := mount.Serve(args[1], args[2], os.Stdin, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, "faults: disk:", err)
			return 2
		}
		return 0
	}
	o, err := parseOptions(args)
	var broken int
	if err == nil {
		broken, err = runAll(ctx, o)
	}
	switch {
	case err != nil:
		fmt.Fprintln(os.Stderr, "faults:", err)
		return 2
	case broken > 0:
		return 1
	default:
		return 0
	}
}

// diskCommand is the first argument of a disk's process.
const diskCommand = "disk"

func parseOptions(args []string) (options, error) {
	var o options
	set := flag.NewFlagSet("faults", flag.ExitOnError)
	var kinds string
	set.StringVar(&o.target, "target", "chronik", "chronik or kafka")
	set.StringVar(&o.server, "server", "bin/chronik-server", "the chronik-server to run; chronik is beside it")
	set.StringVar(&o.cache, "cache", ".cache/interop", "directory that keeps what is installed")
	set.StringVar(&o.work, "work", ".cache/faults", "directory for disks, logs and histories")
	set.IntVar(&o.runs, "runs", 1, "how many runs, with one seed after the other")
	set.Uint64Var(&o.seed, "seed", 1, "seed of the first run")
	set.DurationVar(&o.length, "length", time.Minute, "how long a run has load and faults")
	set.StringVar(&kinds, "faults", "", "kinds of faults, by comma (empty: all): "+kindNames())
	set.BoolVar(&o.keep, "keep", false, "keep the history and the logs of every run")
	_ = set.Parse(args) // or it exits
	o.kinds = plan.Kinds()
	if kinds != "" {
		o.kinds = nil
		for name := range strings.SplitSeq(kinds, ",") {
			if !slices.Contains(plan.Kinds(), plan.Kind(name)) {
				return o, fmt.Errorf("-faults: there is no %q; there are: %s", name, kindNames())
			}
			o.kinds = append(o.kinds, plan.Kind(name))
		}
	}
	if os.Geteuid() != 0 {
		return o, errors.New("only root may make networks and mount disks: run it as root")
	}
	return o, nil
}

func kindNames() string {
	var names []string
	for _, k := range plan.Kinds() {
		names = append(names, string(k))
	}
	return strings.Join(names, ",")
}

// stallKept is the time without an acknowledgement beyond which a run's files are kept. Overlapping faults rarely explain more.
const stallKept = 25 * time.Second

// runAll installs what is needed and runs the seeds in order. It returns how many violated a guarantee.
func runAll(ctx context.Context, o options) (broken int, err error) {
	e, err := prepare(ctx, o)
	if err != nil {
		return 0, err
	}
	o.kinds = slices.DeleteFunc(o.kinds, func(k plan.Kind) bool { return !applies(k, e.target) })
	if len(o.kinds) == 0 {
		return 0, fmt.Errorf("-faults: none of them applies to %s", e.target.Name())
	}
	rep := &report{out: os.Stdout, target: e.target}
	for n := range uint64(o.runs) {
		if ctx.Err() != nil {
			return rep.broken, ctx.Err()
		}
		p := plan.New(o.seed+n, o.length, o.kinds)
		if !e.target.ChangesMembers() {
			p.Controllers = 0
		}
		res, err := e.runWithRetries(ctx, p)
		if err != nil {
			return rep.broken, fmt.Errorf("seed %d: %w; see %s", o.seed+n, err, e.dir(o.seed+n))
		}
		rep.add(res)
		if err := e.clear(res.plan.Seed, o.keep || !res.ok() || res.checked.Stall > stallKept); err != nil {
			return rep.broken, err
		}
	}
	rep.summary()
	return rep.broken, nil
}

// applies reports whether a target has what a fault needs.
func applies(k plan.Kind, t cluster.Target) bool {
	return (t.ChangesMembers() || !k.ChangesMembers() && !k.HitsControllers()) && (t.RepairsDisks() || !k.DestroysData()) &&
		(t.HasStore() || !k.HitsStore())
}

// environment is what all runs share.
type environment struct {
	target cluster.Target
	work   string
	cli    string   // chronik, for backups
	disk   []string // the command that serves a disk
	java   []string // the command of the Java clients
	python []string // the command of the librdkafka clients
}

// prepare installs the clients and tools, and locates the programs.
func prepare(ctx context.Context, o options) (*environment, error) {
	p, err := install.NewPlace(o.cache)
	if err != nil {
		return nil, err
	}
	work, err := filepath.Abs(o.work)
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	if err := nets.Install(ctx, p); err != nil {
		return nil, err
	}
	tools, err := kafka.Install(ctx, p)
	if err != nil {
		return nil, err
	}
	clients, err := kafka.InstallStreams(ctx, p) // includes the Java client
	if err != nil {
		return nil, err
	}
	classes, err := clients.Compile(ctx, p, filepath.Join(filepath.Dir(p.Sources), "faults", "java"), "faults-classes")
	if err != nil {
		return nil, err
	}
	python, err := p.Python(ctx)
	if err != nil {
		return nil, err
	}
	e := &environment{work: work, disk: []string{self, "faults", diskCommand}, java: append(clients.Java("384m", classes), "Load"),
		python: []string{python, "-u", filepath.Join(filepath.Dir(p.Sources), "faults", "python", "load.py")}}
	server, err := filepath.Abs(o.server)
	if err != nil {
		return nil, err
	}
	e.cli = filepath.Join(filepath.Dir(server), "chronik")
	if !install.Exists(e.cli) {
		return nil, fmt.Errorf("there is no %s, which makes the backups: run make build", e.cli)
	}
	switch o.target {
	case "chronik":
		e.target = cluster.Chronik{Server: server}
	case "kafka":
		e.target = cluster.Kafka{Java: tools.Java("384m")}
	default:
		return nil, fmt.Errorf("-target: there is no %q; there are chronik and kafka", o.target)
	}
	return e, nil
}
