package guard

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/machine"
)

const examples = `
Examples:
  go run ./test guard -base main                                  all benchmarks of what has changed since main
  go run ./test guard -base HEAD -bench 'Produce|Commit' -runs 10 before a commit, some of them
  go run ./test guard -base HEAD~3 -packages ./internal/log/storage   one package against three commits ago

Exit status: 0 no regression, 1 a benchmark is slower or allocates more, 2 the comparison failed.
`

// errRegression means that a benchmark is slower or allocates more. It gives exit code 1.
var errRegression = errors.New("a benchmark is slower or allocates more")

// options is the command line.
type options struct {
	base     string
	packages string
	bench    *regexp.Regexp
	runs     int
	length   string // the value of -test.benchtime
	same     bool
}

// Run compares, and returns the exit code.
func Run(ctx context.Context, args []string) int {
	o, err := parseOptions(flag.NewFlagSet("guard", flag.ExitOnError), args)
	if err == nil {
		err = run(ctx, o, os.Stdout)
	}
	if err == nil {
		return 0
	}
	fmt.Fprintln(os.Stderr, "guard:", err)
	if errors.Is(err, errRegression) {
		return 1
	}
	return 2
}

func parseOptions(set *flag.FlagSet, args []string) (options, error) {
	var o options
	set.StringVar(&o.base, "base", "", "the `commit` to compare with")
	set.StringVar(&o.packages, "packages", "./internal/...", "the `packages` whose benchmarks are run")
	bench := set.String("bench", ".", "a `regexp` of benchmarks, as go test takes it")
	set.IntVar(&o.runs, "runs", 6, "how often each benchmark is run in each tree")
	set.StringVar(&o.length, "benchtime", "100ms", "duration of each run, or its iterations (100x)")
	set.BoolVar(&o.same, "same", false, "also run packages that have not changed, to see the noise")
	usage := set.Usage
	set.Usage = func() {
		usage()
		fmt.Fprint(set.Output(), examples)
	}
	if err := set.Parse(args); err != nil {
		return o, err
	}
	if o.base == "" {
		return o, errors.New("-base: give a commit to compare with, such as main or HEAD")
	}
	if o.runs < runsMin {
		return o, fmt.Errorf("-runs %d: fewer than %d tell nothing", o.runs, runsMin)
	}
	var err error
	if o.bench, err = regexp.Compile(*bench); err != nil {
		return o, fmt.Errorf("-bench: %w", err)
	}
	return o, nil
}

// run compares the benchmarks, and returns errRegression if one is worse.
func run(ctx context.Context, o options, out io.Writer) (err error) {
	dir, err := os.MkdirTemp("", "guard-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	began := time.Now()
	base, remove, err := checkOut(ctx, o.base, filepath.Join(dir, "base"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, remove()) }()
	pairs, err := build(ctx, o, base, dir, out)
	if err != nil {
		return err
	}
	if len(pairs) == 0 {
		return nil
	}
	fmt.Fprintf(out, "built in %s; load average %s\n", time.Since(began).Round(time.Second), machine.Load())
	before, after, err := measure(ctx, o, pairs, out)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "load average afterwards %s\n\n", machine.Load())
	found := compare(before, after)
	if len(found) == 0 {
		return errors.New("no benchmark is in both: nothing was compared")
	}
	write(out, found, o.runs)
	for _, c := range found {
		if c.grown() {
			return errRegression
		}
	}
	return nil
}
