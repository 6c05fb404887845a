package mirroring

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/machine"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/install"
)

// options is the command line.
type options struct {
	server, cache, table, only string
	gib, seconds               float64
	nodes, recordBytes, wide   int
}

// Run measures, and returns the exit code.
func Run(ctx context.Context, args []string) int {
	var o options
	set := flag.NewFlagSet("mirroring", flag.ExitOnError)
	set.StringVar(&o.server, "server", "bin/chronik-server", "the chronik-server to measure")
	set.StringVar(&o.cache, "cache", ".cache/interop", "directory that keeps what is installed")
	set.StringVar(&o.table, "table", "", "a file for the table, in Markdown")
	set.StringVar(&o.only, "only", "", "mirrormaker or chronik (empty: both)")
	set.Float64Var(&o.gib, "gib", 1.5, "the backlog, in GiB; the disk needs four times that")
	set.Float64Var(&o.seconds, "seconds", 10, "how long the lag is measured, after half as long to warm up")
	set.IntVar(&o.nodes, "nodes", cluster.Size, "of each target, and its replication factor: 1 or 3")
	set.IntVar(&o.recordBytes, "record-bytes", 1024, "the size of a record's value, at least 8")
	set.IntVar(&o.wide, "partitions", 1000, "how many are promoted")
	_ = set.Parse(args) // or it exits
	if !slices.Contains([]string{"", "mirrormaker", "chronik"}, o.only) || o.nodes != 1 && o.nodes != cluster.Size ||
		o.recordBytes < stampBytes || o.gib <= 0 || o.seconds <= 0 || o.wide < 1 {
		fmt.Fprintln(os.Stderr, "mirroring: a flag has a value that it does not take")
		set.Usage()
		return 2
	}
	if err := compare(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, "mirroring:", err)
		return 1
	}
	return 0
}

// figures are a copier's results; zero if they were not measured.
type figures struct {
	near, far  backlogFigures
	lag, pause time.Duration
}

func compare(ctx context.Context, o options) (err error) {
	fmt.Printf("load average %s\n", machine.Load())
	place, err := install.NewPlace(o.cache)
	if err != nil {
		return err
	}
	s, err := startSource(ctx, o, place)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	var theirs, ours figures
	if o.only != "chronik" {
		err = s.measure(ctx, mirrorMaker{s}, &theirs)
	}
	if o.only != "mirrormaker" && ctx.Err() == nil {
		err = errors.Join(err, s.measure(ctx, mirror{s}, &ours), s.measurePromotion(ctx, &ours))
	}
	table := markdown(o, &theirs, &ours)
	fmt.Printf("\nload average %s\n\n%s", machine.Load(), table)
	if o.table != "" {
		err = errors.Join(err, os.WriteFile(o.table, []byte(table), 0o644))
	}
	return err
}

func markdown(o options, theirs, ours *figures) string {
	var b strings.Builder
	b.WriteString("| | MirrorMaker 2 | chronik | ratio | goal |\n|---|---:|---:|---:|---|\n")
	row := func(name, goal string, decimals int, value func(*figures) float64) {
		cell := func(v float64, decimals int) string {
			if v > 0 && v < 1e12 { // neither missing nor a quotient of what is
				return fmt.Sprintf("%.*f", decimals, v)
			}
			return ""
		}
		x, y := value(theirs), value(ours)
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s |\n", name, cell(x, decimals), cell(y, decimals), cell(y/x, 2), goal)
	}
	row("throughput, MB/s", "ratio ≥ 3", 0, func(f *figures) float64 { return f.near.rate / 1e6 })
	row("CPU, s per GB", "ratio ≤ 0.1", 2, func(f *figures) float64 { return f.near.cpu })
	row("throughput with 50 ms, MB/s", "", 0, func(f *figures) float64 { return f.far.rate / 1e6 })
	row("the same, % of that without", "≥ 70", 0, func(f *figures) float64 { return 100 * f.far.rate / f.near.rate })
	row(fmt.Sprintf("lag p99 at %d records/s, ms", liveRate), "≤ 100", 1, func(f *figures) float64 { return f.lag.Seconds() * 1000 })
	row(fmt.Sprintf("pause at a promotion of %d partitions, s", o.wide), "≤ 2", 2, func(f *figures) float64 { return f.pause.Seconds() })
	return b.String()
}
