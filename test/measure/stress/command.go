package stress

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
	server     string
	bench      string
	target     string
	cache      string
	only       []string
	length     time.Duration
	gib        float64
	share      float64
	dropCaches bool

	// The comparison of tiered storage.
	tiering    bool
	columns    []string
	turns      int
	partitions int
	table      string
	storeDir   string
}

// Run goes through the scenarios, and returns the exit code.
func Run(ctx context.Context, args []string) int {
	o, err := parseOptions(args)
	if errors.Is(err, flag.ErrHelp) {
		return 0
	}
	switch {
	case err != nil:
	case o.tiering:
		err = compareTiering(ctx, o, os.Stdout)
	default:
		err = run(ctx, o, os.Stdout)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "stress:", err)
		return 1
	}
	return 0
}

const examples = `
Examples:
  # everything, with 20 seconds each and 10 GiB for the cold consumer (30 GiB of disk)
  go run ./test stress -server bin/chronik-server

  # two scenarios, quickly and small: a tenth of the partitions and so on
  go run ./test stress -only partitions,cold -seconds 3 -gib 0.2 -share 0.1

  # the same of Apache Kafka, which is installed where it is missing
  go run ./test stress -target kafka -only partitions

  # tiered storage beside Kafka's, with 10 GiB (45 GiB of disk); and one cell of it, small
  go run ./test stress -tiering -table .cache/tiering.md
  go run ./test stress -tiering -only read -columns directory -gib 0.5

Exit code: 0 all guarantees held, whatever the figures are; 1 one did not, or a
scenario could not be carried out.
`

func parseOptions(args []string) (options, error) {
	var o options
	var only, chosen string
	var seconds float64
	set := flag.NewFlagSet("stress", flag.ContinueOnError)
	set.StringVar(&o.server, "server", "bin/chronik-server", "the chronik-server to put under stress")
	set.StringVar(&o.bench, "bench", "bin/chronik-bench", "the chronik-bench that is the cold consumer")
	set.StringVar(&o.target, "target", "chronik", "whose nodes: chronik or kafka")
	set.StringVar(&o.cache, "cache", ".cache/interop", "directory that keeps what is installed")
	set.StringVar(&only, "only", "", "scenarios, by comma (empty: all)")
	set.Float64Var(&seconds, "seconds", 20, "how long each load is measured")
	set.Float64Var(&o.gib, "gib", 10, "how much the cold consumer reads, in GiB; three times that on the disk")
	set.Float64Var(&o.share, "share", 1, "of the partitions, producers, connections and consumers: 0.1 is a tenth of each")
	set.BoolVar(&o.dropCaches, "drop-caches", true, "empty the machine's page cache before the cold consumer, where that is allowed")
	set.BoolVar(&o.tiering, "tiering", false, "compare tiered storage instead: Kafka and chronik on a directory, and chronik on MinIO")
	set.StringVar(&chosen, "columns", "", "with -tiering: kafka, directory, minio and far (MinIO + 50 ms), by comma (empty: all)")
	set.IntVar(&o.turns, "turns", 3, "with -tiering: how often producers are measured with tiering on and off")
	set.IntVar(&o.partitions, "partitions", 6, "with -tiering: of the topic")
	set.StringVar(&o.storeDir, "store-dir", "", "with -tiering: the folder for the store's files (empty: beside the nodes' logs, on their disk)")
	set.StringVar(&o.table, "table", "", "with -tiering: a file for the table, in Markdown")
	set.Usage = func() {
		out := set.Output()
		fmt.Fprintln(out, "stress puts three nodes under stress, one scenario after the other:")
		fmt.Fprintln(out)
		for _, s := range scenarios() {
			fmt.Fprintf(out, "  %-12s %s\n", s.name, s.what)
		}
		fmt.Fprint(out, "\nWith -tiering the scenarios are:\n\n")
		for _, p := range parts() {
			fmt.Fprintf(out, "  %-12s %s\n", p.name, p.what)
		}
		fmt.Fprintln(out, "\nFlags:")
		set.PrintDefaults()
		fmt.Fprint(out, examples)
	}
	if err := set.Parse(args); err != nil {
		return o, err
	}
	o.length = time.Duration(seconds * float64(time.Second))
	if only != "" {
		o.only = strings.Split(only, ",")
	}
	if chosen != "" {
		o.columns = strings.Split(chosen, ",")
	}
	return o, o.check()
}

func (o *options) check() error {
	var names []string
	for _, s := range scenarios() {
		names = append(names, s.name)
	}
	if o.tiering {
		names = nil
		for _, p := range parts() {
			names = append(names, p.name)
		}
	}
	for _, name := range o.columns {
		if !slices.ContainsFunc(columns(), func(c column) bool { return c.name == name }) {
			return fmt.Errorf("-columns %s: it is one of kafka, directory, minio, far", name)
		}
	}
	for _, name := range o.only {
		if !slices.Contains(names, name) {
			return fmt.Errorf("-only %s: it is one of %s", name, strings.Join(names, ", "))
		}
	}
	switch {
	case o.target != "chronik" && o.target != "kafka":
		return fmt.Errorf("-target %s: it is chronik or kafka", o.target)
	case o.length < time.Second:
		return fmt.Errorf("-seconds %g: it is 1 or more", o.length.Seconds())
	case o.gib <= 0:
		return fmt.Errorf("-gib %g: there is something to read", o.gib)
	case o.turns < 1 || o.partitions < 1:
		return fmt.Errorf("-turns %d, -partitions %d: each is 1 or more", o.turns, o.partitions)
	case o.share <= 0:
		return fmt.Errorf("-share %g: it is more than 0", o.share)
	default:
		return nil
	}
}

// scaled multiplies n by -share, and returns at least 1.
func (o *options) scaled(n int) int { return max(1, int(float64(n)*o.share)) }

// run runs the selected scenarios in order. A failure does not stop later ones.
func run(ctx context.Context, o options, out io.Writer) error {
	fmt.Fprintf(out, "%s; load average %s\n", o.target, machine.Load())
	var failed []string
	for _, s := range scenarios() {
		if o.only != nil && !slices.Contains(o.only, s.name) {
			continue
		}
		err := runScenario(ctx, o, s, out)
		if ctx.Err() != nil {
			return errors.New("interrupted")
		}
		if err != nil {
			fmt.Fprintf(out, "  FAILED: %s\n", err)
			failed = append(failed, s.name)
		}
	}
	fmt.Fprintf(out, "load average %s\n", machine.Load())
	if failed != nil {
		return fmt.Errorf("failed: %s", strings.Join(failed, ", "))
	}
	return nil
}
