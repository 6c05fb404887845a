package many

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/machine"
)

// options is the command line.
type options struct {
	server             string
	topics, partitions int
	idle               time.Duration
	keep               bool
}

// Run measures three nodes, and returns the exit code.
func Run(ctx context.Context, args []string) int {
	if err := measure(ctx, parseOptions(args), os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "many:", err)
		return 1
	}
	return 0
}

func parseOptions(args []string) options {
	var o options
	set := flag.NewFlagSet("many", flag.ExitOnError)
	set.StringVar(&o.server, "server", "bin/chronik-server", "the chronik-server to measure")
	set.IntVar(&o.topics, "topics", 10, "how many topics are made")
	set.IntVar(&o.partitions, "partitions", 1000, "how many partitions each of them has")
	set.DurationVar(&o.idle, "idle", 20*time.Second, "how long the nodes are watched while nobody asks anything of them")
	set.BoolVar(&o.keep, "keep", false, "keep the nodes' directory and logs")
	_ = set.Parse(args) // or it exits
	return o
}

// checkFiles checks the limit of open files. A node needs one file per partition, and reserves a tenth of the limit for
// everything else.
func checkFiles(o options) error {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return err
	}
	if need := uint64(o.topics*o.partitions)*10/9 + 1; limit.Max < need {
		return fmt.Errorf("a node may have %d files open, and needs %d: raise the hard limit (ulimit -Hn), or take fewer partitions",
			limit.Max, need)
	}
	return nil
}

func measure(ctx context.Context, o options, out io.Writer) (err error) {
	began := time.Now()
	if err := checkFiles(o); err != nil {
		return err
	}
	fmt.Fprintf(out, "load average before: %s\n", machine.Load())
	s, err := newRun(o, out)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	for _, step := range []func(context.Context) error{
		s.start, s.measureMemory, s.create, s.measureMemory, s.idle, s.records,
		s.kill(anyNode), s.restart, s.kill(controllerNode), s.restart,
		s.stopCleanly, s.readBack, s.remove,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	fmt.Fprintf(out, "load average after: %s; %.0f s in all\n", machine.Load(), time.Since(began).Seconds())
	return nil
}
