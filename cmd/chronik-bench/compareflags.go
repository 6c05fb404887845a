package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/tools/bench"
	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/saved"
	"github.com/chronik/chronik/internal/tools/bench/warmup"
)

// compareFlags are the flags of the compare command.
type compareFlags struct {
	server, before, cache          string
	turns, losses                  int
	duration, warmUp, long, steady bench.Seconds
	settle, jitWarmUp, jitLimit    bench.Seconds
	only, systems                  []string
	report, json, table            string
	results, render                string
	flush, withLimits, strict      bool
}

// systemNames returns the names for --systems.
func systemNames() []string { return []string{"kafka", "chronik", "before"} }

// measures reports whether --systems includes a system.
func (f *compareFlags) measures(system string) bool {
	return len(f.systems) == 0 || slices.Contains(f.systems, system)
}

// add adds the flags to a command, in the order that --help shows them in.
func (f *compareFlags) add(c *cobra.Command) {
	sizes := comparison.DefaultSizes()
	f.duration, f.warmUp, f.long = bench.Seconds(sizes.Length), bench.Seconds(sizes.WarmUp), bench.Seconds(sizes.Long)
	f.settle, f.jitWarmUp, f.jitLimit = bench.Seconds(2*time.Second), bench.Seconds(warmup.DefaultMin), bench.Seconds(2*time.Minute)
	f.steady = bench.Seconds(sizes.Steady)
	names := comparison.Names(comparison.Scenarios(sizes))
	set := c.Flags()
	set.SortFlags = false
	set.IntVar(&f.turns, "turns", 2, "`number` of times that each system is measured")
	set.Var(&f.duration, "duration", "`time` to measure each load for; consuming ends when all records are read")
	set.Var(&f.warmUp, "warm-up", "`time` to run each load before measuring")
	set.Var(&f.jitWarmUp, "jit-warm-up", "minimum `time` to warm Kafka up in each scenario (0: no warm-up at all)")
	set.Var(&f.jitLimit, "jit-limit", "`time` after which a load's warm-up ends as not settled; a scenario's first has twice --jit-warm-up more")
	set.Var(&f.long, "long-duration", "`time` to measure the long run for")
	set.Var(&f.steady, "steady-duration", "`time` to measure the steady loads of one node for")
	set.Var(&f.settle, "settle", "`time` to wait after the start before idle memory is measured")
	set.StringSliceVar(&f.only, "only", nil, "comma-separated `names` of scenarios and loads to measure (default: all)")
	set.StringSliceVar(&f.systems, "systems", nil, "comma-separated `systems` to measure, out of kafka, chronik and before (default: all)")
	set.BoolVar(&f.flush, "flush", true, "repeat the main loads on Kafka with flush.messages=1, and on chronik with flush.ms")
	set.IntVar(&f.losses, "losses", sizes.Losses, "`number` of leaders that are lost in each way and turn, one after the other")
	set.BoolVar(&f.withLimits, "limits", true, "first measure the machine's memory, network and disk, for half a minute")
	set.StringVar(&f.server, "server", "", "chronik-server's `file` (default: the one beside chronik-bench)")
	set.StringVar(&f.before, "before", "", "`file` of another chronik-server, which gets a column of its own")
	set.StringVar(&f.results, "results", filepath.Join(".cache", "compare"), "`directory` that keeps the results, in a file for each scenario")
	set.StringVar(&f.render, "render", "", "measure nothing, but write the saved results into the manual of the checkout in this `directory`")
	set.StringVar(&f.cache, "cache", filepath.Join(".cache", "interop"), "`directory` that keeps Apache Kafka's jars")
	set.StringVar(&f.report, "report", "", "`file` for a self-contained HTML report with plots")
	set.StringVar(&f.json, "json", "", "`file` for all results, as JSON")
	set.StringVar(&f.table, "table", "", "`file` for the table, as Markdown")
	set.BoolVar(&f.strict, "strict", false, "also exit with 3 if chronik has missed a goal")
	must(errors.Join(completeWords(c, "only", names...), c.MarkFlagDirname("cache"), c.MarkFlagFilename("server"),
		completeWords(c, "systems", systemNames()...), c.MarkFlagFilename("before"), c.MarkFlagDirname("results"), c.MarkFlagDirname("render"),
		c.MarkFlagFilename("report", "html"), c.MarkFlagFilename("json", "json"), c.MarkFlagFilename("table", "md")))
}

// parse validates the flags and converts them to options. Systems and Load are left unset.
func (f *compareFlags) parse() (comparison.Options, error) {
	o := comparison.Options{
		Title: "chronik and Apache Kafka", Turns: f.turns, Settle: f.settle.Duration(), Flush: f.flush,
		JITWarmUp: f.jitWarmUp.Duration(), JITLimit: f.jitLimit.Duration(), Save: saved.Dir(f.results).Save,
	}
	switch {
	case f.turns < 1:
		return o, fmt.Errorf("--turns %d: must be at least 1", f.turns)
	case f.losses < 1:
		return o, fmt.Errorf("--losses %d: must be at least 1; --only without %s leaves them out", f.losses, comparison.Failover)
	case f.duration <= 0:
		return o, fmt.Errorf("--duration %s: must be greater than 0", &f.duration)
	case f.warmUp < 0:
		return o, fmt.Errorf("--warm-up %s: must not be negative", &f.warmUp)
	case f.jitWarmUp < 0:
		return o, fmt.Errorf("--jit-warm-up %s: must not be negative", &f.jitWarmUp)
	case f.jitLimit < 0:
		return o, fmt.Errorf("--jit-limit %s: must not be negative", &f.jitLimit)
	case f.long <= 0:
		return o, fmt.Errorf("--long-duration %s: must be greater than 0", &f.long)
	case f.steady <= 0:
		return o, fmt.Errorf("--steady-duration %s: must be greater than 0", &f.steady)
	case slices.Contains(f.systems, "before") && f.before == "":
		return o, errors.New("--systems before: give its chronik-server by --before")
	case f.settle < 0:
		return o, fmt.Errorf("--settle %s: must not be negative", &f.settle)
	}
	for _, name := range f.systems {
		if !slices.Contains(systemNames(), name) {
			return o, fmt.Errorf("--systems: %q is none of kafka, chronik and before", name)
		}
	}
	sizes := comparison.Sizes{
		WarmUp: f.warmUp.Duration(), Length: f.duration.Duration(), Long: f.long.Duration(), Steady: f.steady.Duration(), Losses: f.losses,
	}
	var err error
	if o.Scenarios, err = comparison.Choose(comparison.Scenarios(sizes), f.only); err != nil {
		return o, fmt.Errorf("--only: %w", err)
	}
	return o, errors.Join(bench.CheckFile("report", f.report), bench.CheckFile("json", f.json), bench.CheckFile("table", f.table))
}

// findServer returns the absolute path of a flag's chronik-server, because the nodes may run in another working directory.
func findServer(flag, given string) (string, error) {
	path := given
	if path == "" {
		own, err := os.Executable()
		if err != nil {
			return "", fmt.Errorf("--server is needed: %w", err)
		}
		path = filepath.Join(filepath.Dir(own), "chronik-server")
	}
	info, err := os.Stat(path)
	switch {
	case err == nil && info.Mode().IsRegular():
		return filepath.Abs(path)
	case given == "":
		return "", fmt.Errorf("there is no chronik-server beside chronik-bench, in %s: build both with \"go build -o bin/ "+
			"./cmd/...\" and run bin/chronik-bench, "+
			"or give the file by --server", filepath.Dir(path))
	default:
		return "", fmt.Errorf("--%s %s: there is no such program; \"go build -o bin/ ./cmd/chronik-server\" makes one", flag, given)
	}
}
